package networkacl

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/traffic"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// A direction has what differs between inbound and outbound rules.
type direction struct {
	name, title, peerLabel string
	egress                 bool
}

var directions = []direction{{"inbound", "Inbound rules", "Source", false},
	{"outbound", "Outbound rules", "Destination", true}}

const (
	// maxNumber is the highest that a user can give a rule. Those above it deny what no other rule matches.
	maxNumber = 32766
	// numberStep leaves numbers free between the rules that the form suggests.
	numberStep = 100
)

// protocolNumbers has those that security groups know by name. ACLs have only numbers.
var protocolNumbers = map[string]string{"icmp": "1", "tcp": "6", "udp": "17", "icmpv6": "58"}

func trafficOf(e *wire.NetworkAclEntry) traffic.Match {
	protocol := *e.Protocol
	for name, number := range protocolNumbers {
		if number == *e.Protocol {
			protocol = name
		}
	}
	if icmp := e.IcmpTypeCode; icmp != nil {
		return traffic.Of(&protocol, icmp.Type, icmp.Code)
	}
	ports := query.Val(e.PortRange)
	return traffic.Of(&protocol, ports.From, ports.To)
}

func peerOf(e *wire.NetworkAclEntry) string { return query.Val(cmp.Or(e.CidrBlock, e.Ipv6CidrBlock)) }

// rules returns those of the direction, in the order in which they are tried.
func (d direction) rules(a *wire.NetworkAcl) []wire.NetworkAclEntry {
	rules := slices.DeleteFunc(slices.Clone(a.Entries),
		func(e wire.NetworkAclEntry) bool { return *e.Egress != d.egress })
	ui.SortFunc(rules, func(a, b wire.NetworkAclEntry) int { return cmp.Compare(*a.RuleNumber, *b.RuleNumber) })
	return rules
}

func (d direction) table(rules ...wire.NetworkAclEntry) ui.Table {
	t := ui.Table{Label: d.title, Columns: []string{"Number", "Traffic", d.peerLabel, "Action"}}
	for _, e := range rules {
		number, action := ui.Number(*e.RuleNumber), ui.Badge("Deny", ui.Neutral)
		if *e.RuleNumber > maxNumber {
			number = ui.Text("Last")
		}
		if *e.RuleAction == "allow" {
			action = ui.Badge("Allow", ui.Good)
		}
		t.Add("", number, trafficOf(&e).Value(), ui.Mono(peerOf(&e)), action)
	}
	return t
}

func (d direction) section(r *page.Request, a *wire.NetworkAcl) ui.Section {
	base, rules := link(a).URL+"/"+d.name+"/", d.rules(a)
	t := d.table(rules...)
	t.Columns = append(t.Columns, "")
	for n, e := range rules {
		var buttons ui.Value
		if rule := fmt.Sprint(base, *e.RuleNumber); *e.RuleNumber <= maxNumber {
			buttons = ui.Buttons(r.Action("Edit", rule+"/edit", "ec2:ReplaceNetworkAclEntry"),
				r.Action("Delete", rule+"/delete", "ec2:DeleteNetworkAclEntry").As(ui.Danger))
		}
		t.Rows[n].Cells = append(t.Rows[n].Cells, buttons)
	}
	return ui.Section{Title: d.title, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Add "+d.name+" rule", base+"add", "ec2:CreateNetworkAclEntry")}}
}

// load returns the ACL and the rule that the URL names.
func (d direction) load(r *page.Request) (*wire.NetworkAcl, *wire.NetworkAclEntry, error) {
	a, err := load(r)
	if err != nil {
		return nil, nil, err
	}
	for _, e := range d.rules(a) {
		if strconv.FormatInt(*e.RuleNumber, 10) == r.PathValue("number") {
			return a, &e, nil
		}
	}
	return nil, nil, page.ErrNotFound
}

func (d direction) fields(r *page.Request, t traffic.Match, peer, action string) []ui.Field {
	return append(traffic.Fields(r, t),
		ui.Field{Name: "Range", Label: d.peerLabel, Value: peer, Required: true, Causes: []string{"cidrBlock"},
			Help: "A range such as 10.0.0.0/16. 0.0.0.0/0 is all of IPv4, and ::/0 is all of IPv6."},
		ui.Field{Name: "RuleAction", Label: "Action", Type: ui.Radios, Value: action,
			Options: []ui.Option{{Value: "allow", Label: "Allow"}, {Value: "deny", Label: "Deny"}}})
}

// read returns the rule that the form describes, without its number.
func (d direction) read(r *page.Request) (*wire.CreateNetworkAclEntryInput, error) {
	t, err := traffic.Read(r)
	if err != nil {
		return nil, err
	}
	peer, err := netip.ParsePrefix(r.Value("Range"))
	if err != nil {
		return nil, page.Invalid("Range", "Enter a range such as 10.0.0.0/16, or 10.0.0.7/32 for one address.")
	}
	in := &wire.CreateNetworkAclEntryInput{NetworkAclId: new(r.PathValue("id")), Egress: &d.egress,
		RuleAction: r.Optional("RuleAction"), CidrBlock: new(peer.String())}
	if peer.Addr().Is6() {
		in.CidrBlock, in.Ipv6CidrBlock = nil, in.CidrBlock
		if t == traffic.Ping { // ICMP would never match an IPv6 address
			t = traffic.Ping6
		}
	}
	in.Protocol = new(cmp.Or(protocolNumbers[t.Protocol], t.Protocol))
	switch t.Protocol {
	case "tcp", "udp":
		in.PortRange = &wire.PortRange{From: &t.From, To: &t.To}
	case "icmp", "icmpv6":
		in.IcmpTypeCode = &wire.IcmpTypeCode{Type: &t.From, Code: &t.To}
	}
	return in, nil
}

func (d direction) addForm(r *page.Request) (*ui.Page, error) {
	a, err := load(r)
	if err != nil {
		return nil, err
	}
	next := int64(numberStep)
	for _, e := range d.rules(a) {
		if *e.RuleNumber <= maxNumber {
			next = min((*e.RuleNumber/numberStep+1)*numberStep, maxNumber)
		}
	}
	number := lookup.Integer("RuleNumber", "Number", next)
	number.Help, number.Causes = "Rules with lower numbers are tried first.", []string{"NetworkAclEntryAlreadyExists"}
	return &ui.Page{Title: "Add " + d.name + " rule", Parent: link(a),
		Form: &ui.Form{Submit: "Add rule", Permission: "ec2:CreateNetworkAclEntry", Dynamic: true,
			Fields: append([]ui.Field{number}, d.fields(r, traffic.All, "0.0.0.0/0", "allow")...)}}, nil
}

func (d direction) add(r *page.Request) (page.Outcome, error) {
	in, err := d.read(r)
	if err == nil {
		err = r.Exec(r.Bind(in, "RuleNumber"))
	}
	return page.Done(ui.Resource(r.PathValue("id")).URL, "Added the %s rule.", d.name), err
}

func (d direction) editForm(r *page.Request) (*ui.Page, error) {
	a, e, err := d.load(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: fmt.Sprintf("Edit %s rule %d", d.name, *e.RuleNumber), Parent: link(a),
		Form: &ui.Form{Submit: "Save", Permission: "ec2:ReplaceNetworkAclEntry", Dynamic: true,
			Fields: d.fields(r, trafficOf(e), peerOf(e), *e.RuleAction)}}, nil
}

func (d direction) edit(r *page.Request) (page.Outcome, error) {
	a, e, err := d.load(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in, err := d.read(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in.RuleNumber = e.RuleNumber
	return page.Done(link(a).URL, "Saved the %s rule.", d.name), r.Exec((*wire.ReplaceNetworkAclEntryInput)(in))
}

func (d direction) deleteForm(r *page.Request) (*ui.Page, error) {
	a, e, err := d.load(r)
	if err != nil {
		return nil, err
	}
	return ui.Confirmation{Verb: "Delete", What: "this " + d.name + " rule", Parent: link(a),
		Permission: "ec2:DeleteNetworkAclEntry", Body: []ui.Component{d.table(*e)},
		Effect: "The later rules then decide on this traffic. What none of them allows is denied."}.Page(), nil
}

func (d direction) remove(r *page.Request) (page.Outcome, error) {
	a, e, err := d.load(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(link(a).URL, "Deleted the %s rule.", d.name),
		r.Exec(&wire.DeleteNetworkAclEntryInput{NetworkAclId: a.NetworkAclId, Egress: e.Egress, RuleNumber: e.RuleNumber})
}
