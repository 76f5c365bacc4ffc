package hosts

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/roles/frontend/member"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Group is the front ends that share a database; see roles/frontend/lead.
type Group interface {
	// AwaitLease reports whether this front end is certain that no other has taken over. If a heartbeat is late, it waits
	// until one succeeds, or until the term or ctx ends.
	AwaitLease(ctx context.Context) bool

	// Members returns the registered front ends, by name.
	Members() []admin.FrontEnd

	// APIs returns where guests reach the members' APIs.
	APIs() []netip.AddrPort

	// Changed signals that a member has come, gone or moved.
	Changed() <-chan struct{}

	// Handover asks this front end to hand the lead over to the named one. It returns at once.
	Handover(name string)

	// Unregister deletes a front end's registration.
	Unregister(ctx context.Context, name string) error
}

// frontEnds implements admin.FrontEnds.
type frontEnds struct{ *Hosts }

// FrontEnds returns the cloud's front ends.
func (hs *Hosts) FrontEnds() admin.FrontEnds { return frontEnds{hs} }

var errOneFrontEnd = cloud.Faultf("UnsupportedOperation",
	"This cloud keeps its state in SQLite and has only one front end; see docs/install/high-availability.md.")

// List leaves out a removed front end that has started again, and registered again.
func (e frontEnds) List() []admin.FrontEnd {
	if e.Group == nil {
		return []admin.FrontEnd{{Name: e.Name, Address: e.Config.PeerListen, Version: e.Version, Leader: true,
			Alive: true, LastSeen: time.Now().UTC()}}
	}
	var denied []string
	if e.Peers != nil {
		denied = e.Peers.deny.Entries()
	}
	return slices.DeleteFunc(e.Group.Members(), func(m admin.FrontEnd) bool {
		return slices.Contains(denied, frontEndIdentity(m.Name))
	})
}

func frontEndIdentity(name string) string {
	return peer.Identity{Role: peer.FrontEnd, Name: name}.String()
}

func (e frontEnds) find(name string) (admin.FrontEnd, error) {
	for _, m := range e.List() {
		if m.Name == name {
			return m, nil
		}
	}
	return admin.FrontEnd{}, cloud.Faultf(cloud.NoSuchEntity, "There is no front end %s; see eucad frontend list.",
		cloud.Clip(name))
}

func (e frontEnds) Handover(name string) (admin.FrontEnd, error) {
	if e.Group == nil {
		return admin.FrontEnd{}, errOneFrontEnd
	}
	if name == "" {
		all := e.List()
		n := slices.IndexFunc(all, admin.FrontEnd.CanTakeOver)
		if n < 0 {
			return admin.FrontEnd{}, cloud.Faultf("IncorrectState", "No standby can take over; see eucad frontend list.")
		}
		name = all[n].Name
	}
	to, err := e.find(name)
	switch {
	case err != nil || to.Leader:
		return to, err
	case !to.Alive:
		return to, cloud.Faultf("IncorrectState", "The front end %s is down, or cannot reach the database.", name)
	case to.Problem != "":
		return to, cloud.Faultf("IncorrectState", "The front end %s cannot lead: %s", name, to.Problem)
	}
	e.Group.Handover(name)
	return to, nil
}

// Remove denies the identity first, so that a failure in between leaves no front end that is forgotten but admitted.
func (e frontEnds) Remove(ctx context.Context, name string) error {
	if e.Group == nil {
		return errOneFrontEnd
	}
	m, err := e.find(name)
	if err != nil {
		return err
	}
	if m.Alive || m.Leader {
		return cloud.Faultf("IncorrectState", "The front end %s is running. Stop eucad on it first.", name)
	}
	id := frontEndIdentity(name)
	err = e.DB.Write(ctx, func(tx store.Tx) error {
		if err := ec2.FreeHost(ctx, tx, id); err != nil {
			return err
		}
		return ec2.DenyHosts(ctx, tx, id)
	})
	if err != nil {
		return err
	}
	if p := e.Peers; p != nil {
		if err := p.readDenied(ctx); err != nil {
			return err
		}
		if err := p.newKeys(ctx); err != nil { // it knows the old gossip keys
			return err
		}
	}
	return e.Group.Unregister(ctx, name)
}

// welcomeFrontEnds returns the front ends that hosts try in turn, the leader first.
func (hs *Hosts) welcomeFrontEnds() (all []plan.FrontEnd) {
	if hs.Group == nil {
		return nil
	}
	for _, m := range hs.FrontEnds().List() {
		at := len(all)
		if m.Leader {
			at = 0
		}
		if m.Address != "" {
			all = slices.Insert(all, at, plan.FrontEnd{Name: m.Name, Address: m.Address})
		}
	}
	return all
}

// OtherAPIs returns the addresses beside Site.API at which guests may call the API.
func (hs *Hosts) OtherAPIs() []netip.AddrPort {
	if hs.Group == nil {
		return nil
	}
	return hs.Group.APIs()
}

// followGroup sends hosts the front ends and their API addresses whenever they change, until ctx ends.
func (hs *Hosts) followGroup(ctx context.Context) error {
	for sent := hs.OtherAPIs(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-hs.Group.Changed():
		}
		if hs.Peers != nil {
			hs.Peers.changed.broadcast()
		}
		now := hs.OtherAPIs()
		if slices.Equal(now, sent) {
			continue
		}
		// Plans change only with the store's revision, and the addresses are in the plans of zones.
		err := hs.DB.Write(ctx, func(tx store.Tx) error {
			zones, err := ec2.Clusters.All(ctx, tx)
			for _, k := range zones {
				err = errors.Join(err, ec2.Clusters.Put(ctx, tx, k))
			}
			return err
		})
		if err == nil {
			sent = now
		} else if ctx.Err() == nil {
			slog.Warn("guests cannot reach the API of a new front end until a host or the leader changes", "err", err)
		}
	}
}

// WhileLeading refuses requests once another front end may have taken over: h could answer from an outdated cache.
func (hs *Hosts) WhileLeading(h http.Handler) http.Handler {
	if hs.Group == nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !hs.Group.AwaitLease(r.Context()) {
			panic(http.ErrAbortHandler) // the caller then does what it does when the leader is gone
		}
		h.ServeHTTP(w, r)
	})
}

// checkFrontEndsCanJoin returns why this cloud cannot have a further front end.
func (hs *Hosts) checkFrontEndsCanJoin() error {
	switch {
	case hs.Term == nil:
		return cloud.Faultf("UnsupportedOperation", "A second front end needs PostgreSQL, but this cloud's store is in "+
			"SQLite: run eucad database migrate first.")
	case hs.Config.Objects == "":
		return cloud.Faultf("UnsupportedOperation", "A second front end could not read the objects, snapshots and "+
			"images on this one's disk: restart this front end with --objects s3://BUCKET/PREFIX first.")
	}
	return nil
}

// keys gives the cloud's keys to a front end that joins. Only such callers may reach it.
func (p *Peers) keys(ctx context.Context, _ struct{}) (member.Keys, error) {
	if err := p.checkFrontEndsCanJoin(); err != nil { // the token may be older than the settings
		return member.Keys{}, peer.Conflictf("%s", err)
	}
	// A caller that gives up waiting asks again, and the copying goes on where it stopped.
	if err := p.Disks.ShareFiles(ctx); err != nil {
		return member.Keys{}, peer.Conflictf("the leader cannot share its files with another front end: %s", err)
	}
	slog.Info("sending the cloud's keys to a front end", "node", peer.Caller(ctx).Name)
	return member.ReadKeys(p.Config)
}

// sharedMeshAddr returns the mesh address that the front end of a head's host has, or the zero Addr. A --role all
// host thus keeps its address when it is migrated to a database and back.
func sharedMeshAddr(ctx context.Context, tx store.Tx, id peer.Identity) (netip.Addr, error) {
	if id.Role != peer.Cluster {
		return netip.Addr{}, nil
	}
	front := peer.Identity{Role: peer.FrontEnd, Name: id.Name}.String()
	// With two names or more, it joined with the same key.
	if names, err := ec2.HostsNamed(ctx, tx.Rx, id.Name); err != nil || len(names) < 2 {
		return netip.Addr{}, err
	}
	text, err := tx.Setting(ctx, meshSetting+front)
	if err != nil || text == "" {
		return netip.Addr{}, err
	}
	return netip.ParseAddr(text)
}
