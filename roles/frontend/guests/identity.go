package guests

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"eucad/api/imds"
	"eucad/api/sts"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// IdentityCertificatePath is where anybody can get the certificate that verifies instance identity documents.
const IdentityCertificatePath = "/_eucad/instance-identity.pem"

// identityKey is loaded on first use.
type identityKey struct {
	mu     sync.Mutex
	signer *imds.Signer
}

// IdentitySigner returns the key of identity documents.
func (g *Guests) IdentitySigner(ctx context.Context) (*imds.Signer, error) {
	k := &g.identityKey
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.signer != nil {
		return k.signer, nil
	}
	secret, err := g.db.SecretSetting(ctx, store.IdentityKeySetting, g.firstIdentityKey)
	if err == nil {
		k.signer, err = imds.ParseSigner(secret)
	}
	if err != nil {
		return nil, fmt.Errorf("load the key for identity documents: %w", err)
	}
	return k.signer, nil
}

// firstIdentityKey keeps the key that this host had as a node of an older release, because verifiers may trust it.
func (g *Guests) firstIdentityKey() ([]byte, error) {
	name := filepath.Join(g.cfg.Dir, "node", "identity.pem")
	secret, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return imds.NewSigner(time.Now())
	}
	if err == nil {
		_, err = imds.ParseSigner(secret)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w; restore the file, or delete it to get a new key", name, err)
	}
	return secret, nil
}

// SignIdentity signs the identity document of an instance that runs on a node or is migrating to it. The document is
// built from the store, so a node cannot choose what is signed.
func (g *Guests) SignIdentity(ctx context.Context, node, instance string) (imds.SignedDocument, error) {
	var i cloud.Instance
	err := g.db.Read(ctx, func(rx store.Rx) (err error) {
		var ok bool
		i, ok, err = ec2.Instances.Find(ctx, rx, instance)
		if err == nil && (!ok || !i.Holds() || i.Node != node && i.Next() != node) {
			err = peer.Errorf(http.StatusForbidden, peer.WrongRole, "%.40q does not run on %s", instance, node)
		}
		return err
	})
	if err != nil {
		return imds.SignedDocument{}, err
	}
	signer, err := g.IdentitySigner(ctx)
	if err != nil {
		slog.Error("cannot sign an identity document", "instance", instance, "err", err)
		return imds.SignedDocument{}, err
	}
	return signer.Sign(plan.IdentityMetadata(g.cfg.Site, i))
}

// ServeIdentityCertificate serves IdentityCertificatePath.
func (g *Guests) ServeIdentityCertificate(w http.ResponseWriter, r *http.Request) {
	signer, err := g.IdentitySigner(r.Context())
	if err != nil { // the caller is anonymous, and must neither learn the cause nor fill the log
		slog.Debug("no certificate for identity documents", "err", err)
		http.Error(w, "unavailable", http.StatusServiceUnavailable)
		return
	}
	pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: signer.Cert.Raw})
}

// InstanceRoles returns new credentials for those instances of a node whose held ones are not current.
// A node gets nothing for an instance that neither runs on it nor is migrating to it.
func (g *Guests) InstanceRoles(ctx context.Context, node string, held plan.HeldRoles) (plan.Roles, error) {
	roles := plan.Roles{}
	err := g.db.Read(ctx, func(rx store.Rx) error {
		for id, version := range held {
			i, ok, err := ec2.Instances.Find(ctx, rx, id)
			if ok && i.Profile != nil && i.Holds() && (i.Node == node || i.Next() == node) {
				roles[id], err = sts.InstanceRole(ctx, g.db, rx, g.cfg.Region, &i, version)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil { // one damaged row must not let the credentials of the node's other instances expire
				slog.Error("cannot issue the credentials of an instance", "instance", id, "err", err)
			}
			if err != nil || roles[id] == nil {
				delete(roles, id)
			}
		}
		return nil
	})
	return roles, err
}
