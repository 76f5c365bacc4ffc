package hosts

import (
	"context"
	"errors"
	"net/http"
	"time"

	"eucad/api/admin"
	"eucad/roles/frontend/rescue"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// revocationDelay batches the revocations that all hosts are sent while a cluster boots. The front end itself applies
// them at once, also to relayed calls.
const revocationDelay = 2 * time.Second

// CreateReusableTokens returns a token for each node, or none; see admin.Hosts.
func (p *Peers) CreateReusableTokens(
	ctx context.Context, zone string, names []string, life time.Duration,
) ([]admin.NodeToken, error) {
	out := make([]admin.NodeToken, len(names))
	err := p.DB.Write(ctx, func(tx store.Tx) error {
		for n, name := range names {
			id := peer.Identity{Role: peer.Node, Name: name, Zone: zone}
			t, r, err := p.Authority.NewReusableToken(name, zone, life)
			if err != nil {
				return cloud.Faultf("InvalidParameterValue", "%s.", err)
			}
			if other, err := p.otherHolder(ctx, tx.Rx, id); err != nil {
				return err
			} else if other != "" {
				return cloud.Faultf("InvalidParameterValue", "The name %s belongs to %s, which is not a plain node of zone "+
					"%s: correct --name or --zone, or remove that host first.", name, other, zone)
			}
			if err := ec2.JoinTokens.Put(ctx, tx, tokenRow(r)); err != nil {
				return err
			}
			out[n] = admin.NodeToken{Node: name, ID: t.ID, Token: t.String()}
		}
		return tx.Audit(ctx)
	})
	return out, err
}

// otherHolder returns the front end, head or node of another zone that has the name of id, or "".
func (p *Peers) otherHolder(ctx context.Context, rx store.Rx, id peer.Identity) (string, error) {
	if id.Name == p.Name {
		return "this front end", nil
	}
	holders, err := ec2.HostsNamed(ctx, rx, id.Name)
	for _, h := range holders {
		if h != id.String() {
			return h, nil
		}
	}
	return "", err
}

// Rejoin admits a node with a reusable token; see peer.Rejoiner.
func (p *Peers) Rejoin(ctx context.Context, token string, id peer.Identity, key string) error {
	ctx = context.WithoutCancel(ctx) // a committed revocation must also take effect
	err := p.DB.Write(ctx, func(tx store.Tx) error {
		t, _, err := ec2.JoinTokens.Find(ctx, tx, token)
		if err != nil {
			return err
		}
		if !t.Revoked.IsZero() { // since the authority has read it
			return peer.Errorf(http.StatusForbidden, peer.TokenRevoked, "token %s was revoked", token)
		}
		if err := p.replaceKey(ctx, tx, id, key); err != nil {
			return err
		}
		p.Rescuer.Renew(id.Name) // before the next transaction, which may be that of a copy
		t.Used, t.UsedBy = tx.Now(), id.String()+" "+key
		return ec2.JoinTokens.Put(ctx, tx, t)
	})
	if errors.Is(err, rescue.ErrLeaseHeld) {
		return peer.Errorf(http.StatusConflict, peer.LeaseHeld, "the previous %s may still be running: %s. After a "+
			"reboot, wait a minute; otherwise check the heads, and that no other host has this token", id.Name, err)
	}
	if err != nil {
		return err
	}
	if err = p.loadDenied(ctx); !p.revoking.Swap(true) {
		time.AfterFunc(revocationDelay, func() {
			p.revoking.Store(false)
			p.changed.broadcast()
		})
	}
	return err
}

// replaceKey gives id to the key, once no predecessor can be alive.
func (p *Peers) replaceKey(ctx context.Context, tx store.Tx, id peer.Identity, key string) error {
	if other, err := p.otherHolder(ctx, tx.Rx, id); err != nil {
		return err
	} else if other != "" {
		return nameTaken(id.Name, other)
	}
	holder, err := ec2.HostKey(ctx, tx.Rx, id.String())
	if err != nil || holder == key { // it did not get the answer, or has brought a newer token
		return err
	}
	if p.Sender.Subscribed(id.Name) { // the only sign of a node that cannot register, such as one without libvirt
		return rescue.ErrLeaseHeld
	}
	restored, err := tx.Restored(ctx) // the store may then lack the key of a live node
	if err == nil && (holder != "" || restored) {
		err = p.Rescuer.Replace(ctx, tx, id.Name)
	}
	if err != nil {
		return err
	}
	// A removal revokes the node's tokens, so this one is newer. The removed host's certificate stays revoked.
	return errors.Join(ec2.ReplaceHostKey(ctx, tx, id.String(), key), ec2.AdmitHost(ctx, tx, id.String()))
}
