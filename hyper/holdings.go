package hyper

import (
	"net/netip"
	"time"
)

// Holdings are what a host's plan has given to guests. A restored front end asks for them before it sends its own plan.
type Holdings struct {
	Guests    map[string]PlannedGuest // by instance
	Addresses []netip.Addr            // public ones

	// Silence is the time since the front end that sent the plan was last heard, or 0 if that is unknown.
	Silence time.Duration
}

// A PlannedGuest is the part of a Machine that a restored front end needs.
type PlannedGuest struct {
	Running bool
	Boot    uint64
	Meta    []byte
	Disks   []Disk // those on volume servers
}
