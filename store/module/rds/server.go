package rds

import (
	"net/netip"
	"slices"
	"time"
)

// Replication is the state of a database's servers.
type Replication struct {
	Servers []Server `json:",omitempty"`
	Primary string   `json:",omitempty"`
	Epoch   uint64   `json:",omitempty"` // grows with each change of Primary; the volumes record it too

	Standby string `json:",omitempty"` // the replica that acknowledges commits, or is to
	Sync    Sync   `json:",omitempty"`
	Term    uint64 `json:",omitempty"` // grows whenever Sync becomes Syncing

	// Doubted says that restored records had it InSync. It is Syncing until the primary has confirmed that.
	Doubted bool `json:",omitempty"`

	Synced time.Time `json:",omitzero"` // when it last became InSync

	FailingOver bool      `json:",omitempty"` // the new primary has yet to serve
	Rebuilt     time.Time `json:",omitzero"`  // when a broken replica was last replaced
}

// A Sync says what the standby has.
type Sync int

// The values of Sync.
const (
	Async   Sync = iota // the primary commits alone
	Syncing             // new commits wait for the standby, which may lack older ones
	InSync              // it has every acknowledged commit, so it may be promoted
)

// A Server is a service guest with a copy of the data.
type Server struct {
	ID     string
	Member string // its resource ID; "" if a cluster has none

	// A replica has no guest until the snapshot Seed is complete.
	Seed   string `json:",omitempty"`
	Guest  string `json:",omitempty"`
	Volume string `json:",omitempty"`

	// These are copied from its guest.
	Zone, VpcID     string     `json:",omitempty"`
	Address, Public netip.Addr `json:",omitzero"`
	Peer            netip.Addr `json:",omitzero"`
	SizeGiB         int64      `json:",omitempty"`
	Recreated       time.Time  `json:",omitzero"` // see cloud.Volume

	// It was started with these.
	Class   Class  `json:",omitzero"`
	Port    int    `json:",omitempty"`
	Reboots uint64 `json:",omitempty"`

	Serving      bool      `json:",omitempty"` // it has done so since its guest was started
	Acknowledges bool      `json:",omitempty"` // it is the standby, or may not know yet that it no longer is
	Started      time.Time `json:",omitzero"`
	Stopping     time.Time `json:",omitzero"`  // since when its engine is to stop, after which its guest does
	Retired      bool      `json:",omitempty"` // it never starts again
}

// Server returns the one with an ID, or nil.
func (r *Replication) Server(id string) *Server {
	if n := slices.IndexFunc(r.Servers, func(s Server) bool { return s.ID == id }); n >= 0 {
		return &r.Servers[n]
	}
	return nil
}

// ServersOf returns those of a member that are not retired. The primary is first.
func (r *Replication) ServersOf(member string) (all []*Server) {
	for n := range r.Servers {
		switch s := &r.Servers[n]; {
		case s.Member != member || s.Retired:
		case s.ID == r.Primary:
			all = slices.Insert(all, 0, s)
		default:
			all = append(all, s)
		}
	}
	return all
}

// Serving returns the server to which a member's endpoint leads, or nil.
func (r *Replication) Serving(member string) *Server {
	if all := r.ServersOf(member); len(all) > 0 && all[0].Address.IsValid() {
		return all[0]
	}
	return nil
}

// A Log describes the archive of a database's transaction log. A chain is a sequence of pieces without a gap, which
// continues the snapshots that were taken during it.
type Log struct {
	Chain string  `json:",omitempty"` // the current one
	Ended []Chain `json:",omitempty"`

	// Pieces are stored without a transaction, so these lag. Later pieces are found by listing.
	Pieces uint64    `json:",omitempty"` // of the current chain
	Until  time.Time `json:",omitzero"`  // see Chain
	Bytes  int64     `json:",omitempty"` // of all chains
	Growth int64     `json:",omitempty"` // bytes of log, before compression, since the last automated snapshot

	Trimmed time.Time `json:",omitzero"` // when the quota last cost it its oldest times
}

// A Chain is one that has ended.
type Chain struct {
	ID     string
	Pieces uint64
	Until  time.Time // it has all commits up to then
}
