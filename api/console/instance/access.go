package instance

import (
	"net/netip"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// accessWarning says why the user could not log in over SSH after a launch. It is nil if nothing is known to be wrong.
func (s spec) accessWarning(r *page.Request, hasPassword bool) ui.Component {
	n := ui.Notice{Tone: ui.Warning, Title: "You may have no way to log in to this instance"}
	if hasPassword {
		n.Title = "You may be able to log in only on the serial console"
	}
	if s.key == "" {
		n.Items = append(n.Items, ui.Text("It has no key pair."))
	}
	if d, err := s.destination(r); err == nil { // a user who cannot read the network can still launch
		if obstacle := s.obstacle(r, d); obstacle != "" {
			n.Items = append(n.Items, ui.Text(obstacle))
		}
	}
	if n.Items == nil {
		return nil
	}
	return n
}

// obstacle returns what keeps the user's packets from port 22, or "". It does not examine routes and network ACLs.
func (s spec) obstacle(r *page.Request, d destination) string {
	has4 := s.public == "true" || s.public == "" && query.Val(d.subnet.MapPublicIpOnLaunch)
	has6 := query.Val(d.subnet.AssignIpv6AddressOnCreation)
	allowed := slices.Concat(s.sshSources, d.admitted(r.UserAddress().Sources))
	usable := func(p netip.Prefix) bool { return p.Addr().Is4() && has4 || p.Addr().Is6() && has6 }
	switch {
	case !has4 && !has6:
		return "It gets no public address, so it can be reached only from within its VPC."
	case len(allowed) == 0:
		return "None of its security groups allows SSH from your address."
	case slices.ContainsFunc(allowed, usable):
		return ""
	case has4:
		return "SSH is allowed only over IPv6, but the subnet assigns no IPv6 address. Allow your IPv4 address too."
	}
	return "SSH is allowed only over IPv4, but the instance gets no public IPv4 address."
}

// admitted returns the ranges from which the chosen groups allow SSH, and which may contain the user.
func (d destination) admitted(user []netip.Prefix) (ranges []netip.Prefix) {
	for _, g := range d.groups {
		for _, rule := range g.IpPermissions {
			if !slices.Contains(d.chosen, *g.GroupId) || !coversSSH(rule) {
				continue
			}
			if ranges = append(ranges, rangesOf(rule)...); len(rule.PrefixListIds) > 0 {
				ranges = append(ranges, user...)
			}
		}
	}
	return slices.DeleteFunc(ranges, func(p netip.Prefix) bool {
		return user != nil && p.Bits() > 0 && !slices.ContainsFunc(user, p.Overlaps)
	})
}
