package securitygroup

import (
	"cmp"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/traffic"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// A direction has what differs between inbound and outbound rules.
type direction struct {
	name, title, peerLabel string
	egress                 bool
	authorize, revoke      string // actions
	empty                  string
}

var (
	inbound = direction{name: "inbound", title: "Inbound rules", peerLabel: "Source",
		authorize: "ec2:AuthorizeSecurityGroupIngress", revoke: "ec2:RevokeSecurityGroupIngress",
		empty: "This group allows no inbound connections. Add a rule, for example for SSH."}
	outbound = direction{name: "outbound", title: "Outbound rules", peerLabel: "Destination", egress: true,
		authorize: "ec2:AuthorizeSecurityGroupEgress", revoke: "ec2:RevokeSecurityGroupEgress",
		empty: "This group allows no outbound connections. Add a rule to let instances reach other hosts."}
)

const modifyRules = "ec2:ModifySecurityGroupRules"

// A rule is one rule of a group.
type rule struct {
	id, description string
	egress          bool
	traffic         traffic.Match
	peer            peer
}

func describeRules(r *page.Request, groupID string) ([]rule, error) {
	out, err := r.Call[wire.DescribeSecurityGroupRulesOutput](
		&wire.DescribeSecurityGroupRulesInput{Filters: lookup.Filters("group-id", groupID)})
	if err != nil {
		return nil, err
	}
	var rules []rule
	for _, w := range out.SecurityGroupRules {
		rules = append(rules, rule{id: query.Val(w.SecurityGroupRuleId), description: query.Val(w.Description),
			egress: query.Val(w.IsEgress), traffic: traffic.Of(w.IpProtocol, w.FromPort, w.ToPort), peer: peerOf(&w)})
	}
	ui.SortFunc(rules, func(a, b rule) int {
		return cmp.Or(cmp.Compare(a.traffic.Protocol, b.traffic.Protocol), cmp.Compare(a.traffic.From, b.traffic.From),
			cmp.Compare(a.peer, b.peer))
	})
	return rules, nil
}

// section lists the rules of one direction, or shows why they could not be read.
func (d direction) section(r *page.Request, g *group, rules []rule, err error) ui.Section {
	base := g.url + "/" + d.name + "/"
	s := ui.Section{Title: d.title, Actions: []ui.Action{r.Action("Add "+d.name+" rule", base+"add", d.authorize)}}
	if err != nil {
		s.Body = []ui.Component{ui.Failed(err)}
		return s
	}
	t := ui.Table{Label: d.title, Columns: []string{"Traffic", d.peerLabel, "Description", ""},
		Empty: ui.Empty{Text: d.empty}}
	for _, rule := range rules {
		if rule.egress == d.egress {
			t.Add("", rule.traffic.Value(), rule.peer.value(g), ui.Text(rule.description), ui.Buttons(
				r.Action("Edit", base+rule.id+"/edit", modifyRules),
				r.Action("Delete", base+rule.id+"/delete", d.revoke).As(ui.Danger)))
		}
	}
	s.Body = []ui.Component{t}
	return s
}

// load returns the group and the rule that the URL names.
func (d direction) load(r *page.Request) (*group, rule, error) {
	g, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, rule{}, err
	}
	rules, err := describeRules(r, g.id)
	for _, rule := range rules {
		if rule.id == r.PathValue("rule") && rule.egress == d.egress {
			return g, rule, nil
		}
	}
	return nil, rule{}, cmp.Or(err, page.ErrNotFound)
}

func (g *group) page(title string, f *ui.Form) *ui.Page {
	return &ui.Page{Title: title, Parent: ui.Link(query.Val(g.GroupName), g.url), Form: f}
}

func (d direction) fields(r *page.Request, g *group, rule rule) []ui.Field {
	fields := slices.Concat(traffic.Fields(r, rule.traffic), peerFields(r, g, d.peerLabel, rule.peer, rule.id != ""))
	fields[0].Causes = []string{"InvalidPermission.Duplicate"}
	return append(fields,
		ui.Field{Name: "Description", Label: "Description", Value: rule.description, Causes: []string{"rule description"}})
}

// readRule returns the rule that the form describes.
func readRule(r *page.Request) (rule, error) {
	t, trafficErr := traffic.Read(r)
	p, peerErr := readPeer(r)
	if t == traffic.Ping && p.kind() == ipv6Peer { // ICMP would never match an IPv6 address
		t = traffic.Ping6
	}
	return rule{description: r.Value("Description"), traffic: t, peer: p}, cmp.Or(trafficErr, peerErr)
}

// permission returns the rule as the actions that add one take it.
func (x rule) permission() wire.IpPermission {
	p := wire.IpPermission{IpProtocol: service.Optional(x.traffic.Protocol), FromPort: &x.traffic.From,
		ToPort: &x.traffic.To}
	switch peer := new(string(x.peer)); x.peer.kind() {
	case ipv4Peer:
		p.IpRanges = []wire.IpRange{{CidrIp: peer, Description: &x.description}}
	case ipv6Peer:
		p.Ipv6Ranges = []wire.Ipv6Range{{CidrIpv6: peer, Description: &x.description}}
	case groupPeer:
		p.UserIdGroupPairs = []wire.UserIdGroupPair{{GroupId: peer, Description: &x.description}}
	case listPeer:
		p.PrefixListIds = []wire.PrefixListId{{PrefixListId: peer, Description: &x.description}}
	}
	return p
}

// request returns the rule as ModifySecurityGroupRules takes it.
func (x rule) request() *wire.SecurityGroupRuleRequest {
	q := &wire.SecurityGroupRuleRequest{IpProtocol: service.Optional(x.traffic.Protocol), FromPort: &x.traffic.From,
		ToPort: &x.traffic.To, Description: &x.description}
	switch peer := new(string(x.peer)); x.peer.kind() {
	case ipv4Peer:
		q.CidrIpv4 = peer
	case ipv6Peer:
		q.CidrIpv6 = peer
	case groupPeer:
		q.ReferencedGroupId = peer
	case listPeer:
		q.PrefixListId = peer
	}
	return q
}

func (d direction) addForm(r *page.Request) (*ui.Page, error) {
	g, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	suggested := rule{traffic: traffic.SSH, peer: anywhere}
	if d.egress {
		suggested.traffic = traffic.All
	} else if sources := r.UserAddress().Sources; sources != nil {
		suggested.peer = peer(sources[0].String())
	}
	return g.page("Add "+d.name+" rule",
		&ui.Form{Submit: "Add rule", Permission: d.authorize, Dynamic: true, Fields: d.fields(r, g, suggested)}), nil
}

func (d direction) add(r *page.Request) (page.Outcome, error) {
	rule, err := readRule(r)
	if err != nil {
		return page.Outcome{}, err
	}
	id, permissions := r.PathValue("id"), []wire.IpPermission{rule.permission()}
	if d.egress {
		err = r.Exec(&wire.AuthorizeSecurityGroupEgressInput{GroupId: &id, IpPermissions: permissions})
	} else {
		err = r.Exec(&wire.AuthorizeSecurityGroupIngressInput{GroupId: &id, IpPermissions: permissions})
	}
	return page.Done(ui.Resource(id).URL, "Added the %s rule.", d.name), err
}

func (d direction) editForm(r *page.Request) (*ui.Page, error) {
	g, rule, err := d.load(r)
	if err != nil {
		return nil, err
	}
	return g.page("Edit "+d.name+" rule",
		&ui.Form{Submit: "Save", Permission: modifyRules, Dynamic: true, Fields: d.fields(r, g, rule)}), nil
}

// edit replaces a rule in one call, so that there is no moment without it.
func (d direction) edit(r *page.Request) (page.Outcome, error) {
	rule, err := readRule(r)
	if err != nil {
		return page.Outcome{}, err
	}
	id := r.PathValue("id")
	err = r.Exec(&wire.ModifySecurityGroupRulesInput{GroupId: &id, SecurityGroupRules: []wire.SecurityGroupRuleUpdate{
		{SecurityGroupRuleId: new(r.PathValue("rule")), SecurityGroupRule: rule.request()}}})
	return page.Done(ui.Resource(id).URL, "Saved the %s rule.", d.name), err
}

func (d direction) deleteForm(r *page.Request) (*ui.Page, error) {
	g, rule, err := d.load(r)
	if err != nil {
		return nil, err
	}
	details := ui.Details{{Label: "Traffic", Value: rule.traffic.Value()},
		{Label: d.peerLabel, Value: rule.peer.value(g)}, {Label: "Description", Value: ui.Text(rule.description)}}
	return ui.Confirmation{Verb: "Delete", What: "this " + d.name + " rule", Parent: link(&g.SecurityGroup),
		Effect:     "This traffic will be blocked for everything that uses the group, unless another rule allows it.",
		Permission: d.revoke, Body: []ui.Component{details}}.Page(), nil
}

func (d direction) remove(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	err := r.Exec(Revocation(id, r.PathValue("rule"), d.egress))
	return page.Done(ui.Resource(id).URL, "Deleted the %s rule.", d.name), err
}

// Revocation returns the input of the action that deletes a group's rule.
func Revocation(group, rule string, egress bool) any {
	if egress {
		return &wire.RevokeSecurityGroupEgressInput{GroupId: &group, SecurityGroupRuleIds: []string{rule}}
	}
	return &wire.RevokeSecurityGroupIngressInput{GroupId: &group, SecurityGroupRuleIds: []string{rule}}
}
