package hyper

import "net/netip"

// Holdings are what a host's plan has given to guests. A restored front end asks for them before it sends its own plan.
type Holdings struct {
	Disks     map[string][]Disk // on volume servers, by instance
	Addresses []netip.Addr      // public ones
}
