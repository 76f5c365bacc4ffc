package hosts

import (
	"context"
	"log/slog"
	"net/netip"

	"eucad/roles/frontend/member"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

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
