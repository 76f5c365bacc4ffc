// Package traffic shows and edits the protocol and the ports of a rule, in a security group or a network ACL.
package traffic

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// A Match is the traffic that a rule matches, as security groups have it. For ICMP, From and To are the type and
// the code.
type Match struct {
	Protocol string
	From, To int64
}

// all stands for every ICMP type or code, and for the ports of a protocol that has none.
const all = -1

// These are the presets that forms refer to.
var (
	SSH   = Match{"tcp", 22, 22}
	Ping  = Match{"icmp", 8, all}
	Ping6 = Match{"icmpv6", 128, all}
	All   = Match{"-1", all, all}
)

var presets = []struct {
	name string
	Match
}{
	{"SSH", SSH},
	{"HTTP", Match{"tcp", 80, 80}},
	{"HTTPS", Match{"tcp", 443, 443}},
	{"RDP", Match{"tcp", 3389, 3389}},
	{"Ping", Ping},
	{"Ping (IPv6)", Ping6},
	{"All traffic", All},
}

// otherProtocol is the choice for a protocol that is entered as a number.
const otherProtocol = "other"

var protocolNames = map[string]string{"tcp": "TCP", "udp": "UDP", "icmp": "ICMP", "icmpv6": "ICMPv6"}

func hasPorts(protocol string) bool { return protocol == "tcp" || protocol == "udp" }
func isICMP(protocol string) bool   { return protocol == "icmp" || protocol == "icmpv6" }

// Of returns the Match of a rule's members.
func Of(protocol *string, from, to *int64) Match {
	if from == nil || to == nil {
		return Match{query.Val(protocol), all, all}
	}
	return Match{query.Val(protocol), *from, *to}
}

// preset returns the name of the preset that t is, or "".
func (t Match) preset() string {
	for _, p := range presets {
		if p.Match == t {
			return p.name
		}
	}
	return ""
}

// ports returns the ports, or the ICMP type and code, as parsePorts reads them.
func (t Match) ports() string {
	switch {
	case t.From == all:
		return "all"
	case isICMP(t.Protocol) && t.To != all:
		return fmt.Sprintf("%d/%d", t.From, t.To)
	case isICMP(t.Protocol), t.From == t.To:
		return strconv.FormatInt(t.From, 10)
	}
	return fmt.Sprintf("%d-%d", t.From, t.To)
}

// parsePorts reads "22" or "8000-8080", or for ICMP "3" or "3/4", or "all". The API checks the ranges.
func parsePorts(protocol, text string) (t Match, ok bool) {
	separator, everything := "-", Match{protocol, 0, 65535}
	if isICMP(protocol) {
		separator, everything = "/", Match{protocol, all, all}
	}
	if strings.EqualFold(text, "all") {
		return everything, true
	}
	first, second, two := strings.Cut(text, separator)
	from, err := strconv.ParseUint(strings.TrimSpace(first), 10, 31)
	t = Match{protocol, int64(from), int64(from)}
	if isICMP(protocol) {
		t.To = all
	}
	if !two || err != nil {
		return t, err == nil
	}
	to, err := strconv.ParseUint(strings.TrimSpace(second), 10, 31)
	t.To = int64(to)
	return t, err == nil
}

// String describes t without the name of a preset.
func (t Match) String() string {
	switch name := protocolNames[t.Protocol]; {
	case t.Protocol == "-1":
		return "All traffic"
	case name == "":
		return "Protocol " + t.Protocol
	case t.From == all:
		return "All " + name
	case isICMP(t.Protocol):
		return name + " type " + t.ports()
	default:
		return name + " " + t.ports()
	}
}

// Value shows t by the name of its preset, if it has one.
func (t Match) Value() ui.Value {
	if name := t.preset(); name != "" && name != t.String() {
		return ui.Value{Text: name, Note: t.String()}
	}
	return ui.Text(t.String())
}

// Summary names the traffic that a group's permissions allow.
func Summary(permissions []wire.IpPermission) ui.Value {
	var names []string
	for _, p := range permissions {
		name := Of(p.IpProtocol, p.FromPort, p.ToPort).Value().Text
		if len(p.IpRanges)+len(p.Ipv6Ranges)+len(p.PrefixListIds) == 0 {
			name += " from groups"
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return ui.Text(cmp.Or(strings.Join(names, ", "), "Nothing"))
}

// Fields returns the fields that choose traffic, with t as their default.
func Fields(r *page.Request, t Match) []ui.Field {
	kind := ui.Field{Name: "Traffic", Label: "Traffic", Type: ui.Select, Value: cmp.Or(t.preset(), t.Protocol)}
	if t.preset() == "" && protocolNames[t.Protocol] == "" {
		kind.Value = otherProtocol
	}
	for _, p := range presets {
		label := p.name
		if hasPorts(p.Protocol) {
			label += " (" + p.String() + ")"
		}
		kind.Options = append(kind.Options, ui.Option{Value: p.name, Label: label})
	}
	for _, protocol := range []string{"tcp", "udp", "icmp", "icmpv6"} {
		kind.Options = append(kind.Options, ui.Option{Value: protocol, Label: "Custom " + protocolNames[protocol]})
	}
	kind.Options = append(kind.Options, ui.Option{Value: otherProtocol, Label: "Other protocol"})

	chosen := cmp.Or(r.Value("Traffic"), kind.Value)
	var more ui.Field
	switch {
	case hasPorts(chosen):
		more = ui.Field{Name: "Ports", Label: "Ports", Value: t.ports(), Causes: []string{"TCP/UDP port"},
			Help: "A port such as 8080, a range such as 8000-8999, or all."}
	case isICMP(chosen):
		more = ui.Field{Name: "Ports", Label: "ICMP type", Value: t.ports(), Causes: []string{"ICMP type", "ICMP code"},
			Help: "A type such as 3, a type and a code such as 3/4, or all."}
	case chosen == otherProtocol:
		more = ui.Field{Name: "Protocol", Label: "Protocol number", Value: t.Protocol, Help: "For example, 47 is GRE."}
	default:
		return []ui.Field{kind}
	}
	if more.Required = true; chosen != kind.Value {
		more.Value = ""
	}
	return []ui.Field{kind, more}
}

// Read returns what Fields has chosen.
func Read(r *page.Request) (Match, error) {
	chosen := r.Value("Traffic")
	for _, p := range presets {
		if p.name == chosen {
			return p.Match, nil
		}
	}
	if chosen == otherProtocol {
		if _, err := strconv.ParseUint(r.Value("Protocol"), 10, 8); err != nil {
			return Match{}, page.Invalid("Protocol", "Enter a number from 0 to 255.")
		}
		return Match{r.Value("Protocol"), all, all}, nil
	}
	t, ok := parsePorts(chosen, r.Value("Ports"))
	if !ok {
		return t, page.Invalid("Ports", "Enter one or two numbers as in the examples, or all.")
	}
	return t, nil
}
