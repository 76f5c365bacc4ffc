package securitygroup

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

// traffic is what a rule matches, as the API has it. For ICMP, from and to are the type and the code.
type traffic struct {
	protocol string
	from, to int64
}

// all stands for every ICMP type or code, and for the ports of a protocol that has none.
const all = -1

var ping, ping6 = traffic{"icmp", 8, all}, traffic{"icmpv6", 128, all}

var presets = []struct {
	name string
	traffic
}{
	{"SSH", traffic{"tcp", 22, 22}},
	{"HTTP", traffic{"tcp", 80, 80}},
	{"HTTPS", traffic{"tcp", 443, 443}},
	{"RDP", traffic{"tcp", 3389, 3389}},
	{"Ping", ping},
	{"Ping (IPv6)", ping6},
	{"All traffic", traffic{"-1", all, all}},
}

// otherProtocol is the choice for a protocol that is entered as a number.
const otherProtocol = "other"

var protocolNames = map[string]string{"tcp": "TCP", "udp": "UDP", "icmp": "ICMP", "icmpv6": "ICMPv6"}

func hasPorts(protocol string) bool { return protocol == "tcp" || protocol == "udp" }
func isICMP(protocol string) bool   { return protocol == "icmp" || protocol == "icmpv6" }

func trafficOf(protocol *string, from, to *int64) traffic {
	if from == nil || to == nil {
		return traffic{query.Val(protocol), all, all}
	}
	return traffic{query.Val(protocol), *from, *to}
}

// preset returns the name of the preset that t is, or "".
func (t traffic) preset() string {
	for _, p := range presets {
		if p.traffic == t {
			return p.name
		}
	}
	return ""
}

// ports returns the ports, or the ICMP type and code, as parsePorts reads them.
func (t traffic) ports() string {
	switch {
	case t.from == all:
		return "all"
	case isICMP(t.protocol) && t.to != all:
		return fmt.Sprintf("%d/%d", t.from, t.to)
	case isICMP(t.protocol), t.from == t.to:
		return strconv.FormatInt(t.from, 10)
	}
	return fmt.Sprintf("%d-%d", t.from, t.to)
}

// parsePorts reads "22" or "8000-8080", or for ICMP "3" or "3/4", or "all". The API checks the ranges.
func parsePorts(protocol, text string) (t traffic, ok bool) {
	separator, everything := "-", traffic{protocol, 0, 65535}
	if isICMP(protocol) {
		separator, everything = "/", traffic{protocol, all, all}
	}
	if strings.EqualFold(text, "all") {
		return everything, true
	}
	first, second, two := strings.Cut(text, separator)
	from, err := strconv.ParseUint(strings.TrimSpace(first), 10, 31)
	t = traffic{protocol, int64(from), int64(from)}
	if isICMP(protocol) {
		t.to = all
	}
	if !two || err != nil {
		return t, err == nil
	}
	to, err := strconv.ParseUint(strings.TrimSpace(second), 10, 31)
	t.to = int64(to)
	return t, err == nil
}

// String describes t without the name of a preset.
func (t traffic) String() string {
	switch name := protocolNames[t.protocol]; {
	case t.protocol == "-1":
		return "All traffic"
	case name == "":
		return "Protocol " + t.protocol
	case t.from == all:
		return "All " + name
	case isICMP(t.protocol):
		return name + " type " + t.ports()
	default:
		return name + " " + t.ports()
	}
}

func (t traffic) value() ui.Value {
	if name := t.preset(); name != "" && name != t.String() {
		return ui.Value{Text: name, Note: t.String()}
	}
	return ui.Text(t.String())
}

// summary names the traffic that a group's permissions allow.
func summary(permissions []wire.IpPermission) ui.Value {
	var names []string
	for _, p := range permissions {
		name := trafficOf(p.IpProtocol, p.FromPort, p.ToPort).value().Text
		if len(p.IpRanges)+len(p.Ipv6Ranges)+len(p.PrefixListIds) == 0 {
			name += " from groups"
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return ui.Text(cmp.Or(strings.Join(names, ", "), "Nothing"))
}

// trafficFields returns the fields that choose traffic, with t as their default.
func trafficFields(r *page.Request, t traffic) []ui.Field {
	kind := ui.Field{Name: "Traffic", Label: "Traffic", Type: ui.Select, Value: cmp.Or(t.preset(), t.protocol)}
	if t.preset() == "" && protocolNames[t.protocol] == "" {
		kind.Value = otherProtocol
	}
	for _, p := range presets {
		label := p.name
		if hasPorts(p.protocol) {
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
		more = ui.Field{Name: "Protocol", Label: "Protocol number", Value: t.protocol, Help: "For example, 47 is GRE."}
	default:
		return []ui.Field{kind}
	}
	if more.Required = true; chosen != kind.Value {
		more.Value = ""
	}
	return []ui.Field{kind, more}
}

// readTraffic returns what trafficFields has chosen.
func readTraffic(r *page.Request) (traffic, error) {
	chosen := r.Value("Traffic")
	for _, p := range presets {
		if p.name == chosen {
			return p.traffic, nil
		}
	}
	if chosen == otherProtocol {
		if _, err := strconv.ParseUint(r.Value("Protocol"), 10, 8); err != nil {
			return traffic{}, page.Invalid("Protocol", "Enter a number from 0 to 255.")
		}
		return traffic{r.Value("Protocol"), all, all}, nil
	}
	t, ok := parsePorts(chosen, r.Value("Ports"))
	if !ok {
		return t, page.Invalid("Ports", "Enter one or two numbers as in the examples, or all.")
	}
	return t, nil
}
