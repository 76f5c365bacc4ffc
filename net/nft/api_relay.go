package nft

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// toAPIRelay returns a rule for TCP packets to the APIRelay, if there is one.
func (r *Router) toAPIRelay(then ...part) []Rule {
	if !r.APIRelay.IsValid() {
		return nil
	}
	match := []part{v4, within(ipDst, netip.PrefixFrom(r.APIRelay, 32)), protocol(unix.IPPROTO_TCP)}
	return []Rule{rule(append(match, then...)...)}
}
