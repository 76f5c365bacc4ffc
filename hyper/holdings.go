package hyper

import (
	"net/netip"
	"time"
)

// Holdings are what a host's plan has given to guests. A restored front end asks for them before it sends its own plan.
type Holdings struct {
	Disks     map[string][]Disk // on volume servers, by instance
	Addresses []netip.Addr      // public ones

	// Silence is the time since the front end that sent the plan was last heard, or 0 if that is unknown.
	Silence time.Duration
}
