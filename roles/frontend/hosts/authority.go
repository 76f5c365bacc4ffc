package hosts

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"eucad/api/admin"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// issuerSetting, followed by a host's name, holds the fingerprint of the new CA from which it has a certificate.
const issuerSetting = "host-ca "

// authorities replaces the cloud's CAs; see admin.Authorities. Whatever serves TLS follows their files.
type authorities struct {
	*Hosts
	mu sync.Mutex // one change at a time
}

// Authorities returns what replaces the CAs. A cloud needs one, which orders the changes.
func (hs *Hosts) Authorities() admin.Authorities { return &authorities{Hosts: hs} }

func (a *authorities) Load(ctx context.Context, kind authority.Kind) (authority.State, error) {
	if kind == authority.Guests {
		return a.guestCA(ctx)
	}
	s, err := kind.Load(a.Config.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = cloud.Faultf(cloud.NoSuchEntity, "This cloud has not needed the CA %q yet.", kind)
	}
	return s, err
}

func (a *authorities) Begin(ctx context.Context, kind authority.Kind, hosts []admin.Host) error {
	return a.change(ctx, kind, func(s authority.State) (authority.State, error) {
		if s.Replacing() {
			return s, cloud.Faultf("IncorrectState", "This CA is already being replaced: run eucad ca finish %s.", kind)
		}
		if err := a.checkCanFollow(ctx, hosts); err != nil {
			return s, err
		}
		return s.Begin(kind)
	})
}

func (a *authorities) Finish(ctx context.Context, kind authority.Kind, hosts []admin.Host, force bool) error {
	return a.change(ctx, kind, func(s authority.State) (authority.State, error) {
		if !s.Replacing() {
			return s, cloud.Faultf("IncorrectState", "This CA is not being replaced: run eucad ca replace %s first.", kind)
		}
		if force {
			return s.Finish(), nil
		}
		for _, front := range a.FrontEnds().List() {
			if front.Alive && front.Problem != "" { // it still serves clients
				return s, cloud.Faultf("IncorrectState", "The front end %s has failed, and may lack the new CA: %s. Repair "+
					"or stop it, or pass --force.", front.Name, front.Problem)
			}
		}
		waiting, err := a.Waiting(ctx, s, hosts)
		if len(waiting) > 0 {
			err = cloud.Faultf("IncorrectState", "These hosts have no certificate from the new CA yet: %s. If they are "+
				"down, pass --force: they get one when they return. Do the same if you have restored a backup since they "+
				"renewed theirs.", strings.Join(waiting, ", "))
		}
		return s.Finish(), err
	})
}

func (a *authorities) Waiting(ctx context.Context, s authority.State, hosts []admin.Host) (names []string, err error) {
	err = a.DB.Read(ctx, func(rx store.Rx) error {
		for _, h := range a.joined(hosts) {
			issuer, err := rx.Setting(ctx, issuerSetting+h.Name)
			if err != nil {
				return err
			}
			if s.Overlap && issuer != authority.Fingerprint(s.Cert) {
				names = append(names, h.Name)
			}
		}
		return nil
	})
	return names, err
}

// joined leaves out the node that shares this front end's certificate.
func (a *authorities) joined(hosts []admin.Host) []admin.Host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h admin.Host) bool {
		return h.Name == a.Name && len(a.OwnZones) > 0
	})
}

// checkCanFollow refuses a replacement that would cut off a front end or one of the hosts.
func (a *authorities) checkCanFollow(ctx context.Context, hosts []admin.Host) error {
	checkVersion := func(name, version string) error {
		if version == a.Version {
			return nil
		}
		return cloud.Faultf("IncorrectState", "%s runs eucad %s instead of %s, and may not follow a new CA: upgrade or "+
			"remove it first.", name, version, a.Version)
	}
	for _, front := range a.FrontEnds().List() {
		if err := checkVersion(front.Name, front.Version); err != nil {
			return err
		}
	}
	return a.DB.Read(ctx, func(rx store.Rx) error {
		for _, h := range a.joined(hosts) {
			known, err := ec2.HostsNamed(ctx, rx, h.Name)
			if err := errors.Join(err, checkVersion(h.Name, h.Version)); err != nil {
				return err
			}
			if len(known) == 0 {
				return cloud.Faultf("IncorrectState", "The store lacks the key of %s, which joined after the backup that "+
					"was restored: join it again with a new token first.", h.Name)
			}
		}
		return nil
	})
}

// change stores the next state of a CA. With PostgreSQL the commit decides, and every front end copies it to its file.
func (a *authorities) change(
	ctx context.Context, kind authority.Kind, next func(authority.State) (authority.State, error),
) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	ctx = context.WithoutCancel(ctx)
	s, err := a.Load(ctx, kind)
	if err != nil {
		return err
	}
	if s, err = next(s); err != nil {
		return err
	}
	if kind == authority.Guests {
		return a.DB.Write(ctx, func(tx store.Tx) error { return errors.Join(ec2.PutGuestCA(ctx, tx, s), tx.Audit(ctx)) })
	}
	err = a.DB.Write(ctx, func(tx store.Tx) error {
		if a.DB.Postgres() {
			if err := shareCA(ctx, tx, kind, s); err != nil {
				return err
			}
		}
		return tx.Audit(ctx)
	})
	if err != nil {
		return err
	}
	if err := kind.Save(a.Config.Dir, s); err != nil {
		return fmt.Errorf("save the CA: %w; fix that, restart eucad and run eucad ca list", err)
	}
	a.Log.NoteNewCA()
	if p := a.Peers; p != nil && kind == authority.Hosts {
		defer p.changed.broadcast()
		return p.creds.Renew(ctx, p.Authority.RenewOwn)
	}
	return nil
}

// shareCA gives the other front ends a new state, unless it would fork from the one that they have.
func shareCA(ctx context.Context, tx store.Tx, kind authority.Kind, s authority.State) error {
	text, err := tx.Setting(ctx, kind.Setting())
	if err != nil {
		return err
	}
	if stored, err := authority.Parse([]byte(text)); err == nil && !s.Supersedes(stored) {
		return errors.New("this front end could not save the last change of the CA: check its disk, and restart it")
	}
	return tx.PutSetting(ctx, kind.Setting(), string(s.Secret()))
}

// Holds reports whether a host joined with a key; see peer.Registry.
func (s trust) Holds(ctx context.Context, id peer.Identity, key string) (ok bool, err error) {
	err = s.db.Write(ctx, func(tx store.Tx) error {
		known, err := ec2.HostsNamed(ctx, tx.Rx, id.Name)
		if err == nil && slices.Contains(known, id.String()) {
			ok, err = ec2.ClaimHost(ctx, tx, id.String(), key)
		}
		return err
	})
	return ok, err
}

// NoteIssuer records that a host has a certificate of a new CA; see peer.Registry.
func (s trust) NoteIssuer(ctx context.Context, id peer.Identity, ca string) error {
	return s.db.Write(ctx, func(tx store.Tx) error { return tx.PutSetting(ctx, issuerSetting+id.Name, ca) })
}

// guestCA returns the guests' CA for the operator's commands.
func (hs *Hosts) guestCA(ctx context.Context) (ca authority.State, err error) {
	err = hs.DB.Read(ctx, func(rx store.Rx) (err error) {
		var ok bool
		if ca, ok, err = ec2.GuestCA(ctx, rx); err == nil && !ok {
			return cloud.Faultf(cloud.NoSuchEntity, "This cloud has not needed the CA %q yet.", authority.Guests)
		}
		return err
	})
	return ca, err
}
