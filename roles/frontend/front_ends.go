package frontend

import (
	"context"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
)

// A Group is the front ends that share a database; see roles/lead.
type Group interface {
	// Members returns the registered front ends, by name.
	Members() []admin.FrontEnd

	// Handover asks this front end to hand the lead over to the named one. It returns at once.
	Handover(name string)

	// Unregister deletes a front end's registration.
	Unregister(ctx context.Context, name string) error
}

// frontEnds implements admin.FrontEnds.
type frontEnds struct{ f *FrontEnd }

var errOneFrontEnd = cloud.Faultf("UnsupportedOperation",
	"This cloud keeps its state in SQLite and has only one front end; see docs/front-ends.md.")

// List leaves out a removed front end that has started again, and registered again.
func (e frontEnds) List() []admin.FrontEnd {
	f := e.f
	if f.opt.Group == nil {
		return []admin.FrontEnd{{Name: f.opt.Name, Address: f.cfg.PeerListen, Version: f.opt.Version, Leader: true,
			Alive: true, LastSeen: time.Now().UTC()}}
	}
	var denied []string
	if f.peers != nil {
		denied = f.peers.deny.Entries()
	}
	return slices.DeleteFunc(f.opt.Group.Members(), func(m admin.FrontEnd) bool {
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
	if e.f.opt.Group == nil {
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
	e.f.opt.Group.Handover(name)
	return to, nil
}

// Remove denies the identity first, so that a failure in between leaves no front end that is forgotten but admitted.
func (e frontEnds) Remove(ctx context.Context, name string) error {
	f := e.f
	if f.opt.Group == nil {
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
	err = f.db.Write(ctx, func(tx store.Tx) error {
		if err := tx.FreeHost(ctx, id); err != nil {
			return err
		}
		return tx.DenyHosts(ctx, id)
	})
	if err != nil {
		return err
	}
	if p := f.peers; p != nil {
		if err := p.readDenied(ctx); err != nil {
			return err
		}
		if err := p.newKeys(ctx); err != nil { // it knows the old gossip keys
			return err
		}
	}
	return f.opt.Group.Unregister(ctx, name)
}
