package hosts

import (
	"context"
	"net/http"
	"time"

	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// trust keeps the authority's tokens and names in the store.
type trust struct {
	db  *store.DB
	own string // name of this host, when it is a node; else ""
}

func record(t cloud.JoinToken) peer.TokenRecord {
	return peer.TokenRecord{ID: t.ID, Hash: t.Hash, Role: peer.Role(t.Role), Zone: t.Zone, Created: t.Created,
		Expires: t.Expires, Used: t.Used, UsedBy: t.UsedBy, Revoked: t.Revoked, Node: t.Node}
}

func tokenRow(r peer.TokenRecord) cloud.JoinToken {
	return cloud.JoinToken{ID: r.ID, Hash: r.Hash, Role: string(r.Role), Zone: r.Zone, Created: r.Created,
		Expires: r.Expires, Used: r.Used, UsedBy: r.UsedBy, Revoked: r.Revoked, Node: r.Node}
}

// Add keeps a new token; see peer.TokenStore.
func (s trust) Add(ctx context.Context, r peer.TokenRecord) error {
	return s.db.Write(ctx, func(tx store.Tx) error {
		if err := ec2.JoinTokens.Put(ctx, tx, tokenRow(r)); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
}

// Find returns a token; see peer.TokenStore.
func (s trust) Find(ctx context.Context, id string) (r peer.TokenRecord, found bool, err error) {
	err = s.db.Read(ctx, func(rx store.Rx) error {
		t, ok, err := ec2.JoinTokens.Find(ctx, rx, id)
		r, found = record(t), ok
		return err
	})
	return r, found, err
}

// Use spends a token; see peer.TokenStore.
func (s trust) Use(ctx context.Context, id, by string, at time.Time) (used bool, err error) {
	err = s.change(ctx, id, func(t *cloud.JoinToken) {
		if used = t.Used.IsZero() && t.Revoked.IsZero(); used {
			t.Used, t.UsedBy = at.UTC(), by
		}
	})
	return used, err
}

// Revoke takes a token back; see peer.TokenStore.
func (s trust) Revoke(ctx context.Context, id string, at time.Time) error {
	return s.change(ctx, id, func(t *cloud.JoinToken) {
		if t.Revoked.IsZero() {
			t.Revoked = at.UTC()
		}
	})
}

func (s trust) change(ctx context.Context, id string, f func(*cloud.JoinToken)) error {
	return s.db.Write(ctx, func(tx store.Tx) error {
		t, ok, err := ec2.JoinTokens.Find(ctx, tx, id)
		if err == nil && !ok {
			err = cloud.Faultf(cloud.NoSuchEntity, "There is no token %s; see eucad token list.", id)
		}
		if err != nil {
			return err
		}
		f(&t)
		return ec2.JoinTokens.Put(ctx, tx, t)
	})
}

// Claim gives a name to a host; see peer.NameStore. Nodes and heads are known by
// their names alone, so no two have the same, whatever their zones and roles.
func (s trust) Claim(ctx context.Context, id peer.Identity, key string) (ok bool, err error) {
	if id.Name == s.own {
		return false, nameTaken(id.Name, "this front end")
	}
	err = s.db.Write(ctx, func(tx store.Tx) error {
		others, err := ec2.HostsNamed(ctx, tx.Rx, id.Name)
		if err != nil {
			return err
		}
		for _, o := range others {
			if o == id.String() {
				continue
			}
			if err := shareName(ctx, tx, id, o, key); err != nil {
				return err
			}
		}
		ok, err = ec2.ClaimHost(ctx, tx, id.String(), key)
		return err
	})
	return ok, err
}

// shareName returns an error unless id and other, which have one name, are the front end and the head of one host.
// Both halves of --role all use the same key.
func shareName(ctx context.Context, tx store.Tx, id peer.Identity, other, key string) error {
	o, _ := peer.ParseIdentity(other) // a malformed one has no role
	isHead := id.Role == peer.Cluster && o.Role == peer.FrontEnd
	if !isHead && (id.Role != peer.FrontEnd || o.Role != peer.Cluster) {
		return nameTaken(id.Name, other)
	}
	switch same, err := ec2.ClaimHost(ctx, tx, other, key); {
	case err != nil:
		return err
	case !same:
		return nameTaken(id.Name, other)
	case isHead: // a host that was restored from a backup has a new key
		return ec2.FreeHost(ctx, tx, id.String())
	}
	return nil
}

func nameTaken(name, by string) error {
	return peer.Errorf(http.StatusConflict, peer.NameTaken,
		"the name %s belongs to %s: rename this host (edit the file 'name' in its state directory), or remove "+
			"the other host", name, by)
}
