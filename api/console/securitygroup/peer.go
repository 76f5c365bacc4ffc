package securitygroup

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// A peer is the source or the destination of a rule: a CIDR block, or the ID of a group or a prefix list.
type peer string

const (
	anywhere  peer = "0.0.0.0/0"
	anywhere6 peer = "::/0"
	otherPeer peer = "other" // the choice for one that is entered as text
)

type peerKind int

const (
	ipv4Peer peerKind = iota
	ipv6Peer
	groupPeer
	listPeer
)

func (p peer) kind() peerKind {
	switch s := string(p); {
	case strings.HasPrefix(s, "sg-"):
		return groupPeer
	case strings.HasPrefix(s, "pl-"):
		return listPeer
	case strings.Contains(s, ":"):
		return ipv6Peer
	}
	return ipv4Peer
}

func peerOf(rule *wire.SecurityGroupRule) peer {
	return peer(cmp.Or(query.Val(rule.CidrIpv4), query.Val(rule.CidrIpv6), query.Val(rule.PrefixListId),
		query.Val(query.Val(rule.ReferencedGroupInfo).GroupId)))
}

// hostPeer returns the block that has only one address.
func hostPeer(a netip.Addr) peer {
	a = a.Unmap()
	return peer(netip.PrefixFrom(a, a.BitLen()).String())
}

// value shows a peer of one of g's rules. A group of a peered VPC gets no link, because it may be another account's.
func (p peer) value(g *group) ui.Value {
	switch p {
	case anywhere, anywhere6:
		return ui.Value{Text: "Anywhere", Note: string(p)}
	case peer(g.id):
		return ui.Value{Text: "This group", Note: g.id}
	}
	if other := g.neighbors.Find(string(p)); other != nil {
		return ui.Named(other.ID, other.Value.name)
	}
	return ui.Mono(string(p))
}

func peerOptions(r *page.Request, g *group, withLists bool) []ui.Option {
	options := []ui.Option{{Value: string(anywhere), Label: "Anywhere (IPv4)"},
		{Value: string(anywhere6), Label: "Anywhere (IPv6)"}}
	for _, p := range r.UserAddress().Sources {
		options = append(options, ui.Option{Value: p.String(), Label: "My address (" + p.String() + ")"})
	}
	options = append(options, ui.Option{Value: string(otherPeer), Label: "Another address or range"})
	// The user can enter the ID of any other group or list.
	for _, other := range g.neighbors.Entries[:min(len(g.neighbors.Entries), lookup.MaxChoices)] {
		options = append(options, ui.Option{Value: other.ID, Label: "Group " + other.Value.name})
	}
	if !withLists {
		return options
	}
	out, _ := r.Call[wire.DescribeManagedPrefixListsOutput](
		&wire.DescribeManagedPrefixListsInput{MaxResults: new(int64(100))})
	for _, l := range out.PrefixLists {
		options = append(options,
			ui.Option{Value: query.Val(l.PrefixListId), Label: "Prefix list " + query.Val(l.PrefixListName)})
	}
	return options
}

// peerFields returns the fields that choose a peer, with p as their default. An existing rule keeps its kind of peer.
func peerFields(r *page.Request, g *group, label string, p peer, existing bool) []ui.Field {
	causes := []string{"CIDR block", "InvalidGroup", "InvalidPrefixList", "source or destination"}
	choice := ui.Field{Name: "Peer", Label: label, Type: ui.Select, Value: string(p),
		Options: peerOptions(r, g, !existing || p.kind() == listPeer)}
	text := ui.Field{Name: "PeerText", Label: "Address or range", Required: true, Causes: causes,
		Help: "For example 203.0.113.7, 10.0.0.0/16 or 2001:db8::/32. The ID of a group or a prefix list works too."}
	if existing {
		choice.Help = "To switch between IPv4, IPv6, groups and prefix lists, add a new rule and delete this one."
		choice.Options = slices.DeleteFunc(choice.Options, func(o ui.Option) bool {
			return peer(o.Value) != otherPeer && peer(o.Value).kind() != p.kind()
		})
	}
	if !slices.ContainsFunc(choice.Options, func(o ui.Option) bool { return o.Value == choice.Value }) {
		choice.Value, text.Value = string(otherPeer), string(p)
	}
	if peer(cmp.Or(r.Value("Peer"), choice.Value)) == otherPeer {
		return []ui.Field{choice, text}
	}
	choice.Causes = causes
	return []ui.Field{choice}
}

// readPeer returns what peerFields has chosen.
func readPeer(r *page.Request) (peer, error) {
	text := r.Value("Peer")
	if peer(text) == otherPeer {
		text = r.Value("PeerText")
	}
	if text == "" {
		return "", page.Invalid("PeerText", "Enter an address or a range.")
	}
	if a, err := netip.ParseAddr(text); err == nil {
		return hostPeer(a), nil
	}
	return peer(text), nil
}
