package vpc

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"reflect"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/securitygroup"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

// A step is one call of a deletion that takes several.
type step struct {
	in   any // of an action of EC2
	done string
}

// call makes the step's call, or only checks whether it is allowed.
func (s step) call(r *page.Request, dryRun bool) error {
	reflect.ValueOf(s.in).Elem().FieldByName("DryRun").Set(reflect.ValueOf(service.Optional(dryRun)))
	if _, ok := s.in.(*wire.DeleteVpcEndpointsInput); ok {
		out, err := r.Call[wire.DeleteVpcEndpointsOutput](s.in)
		return cmp.Or(err, unsuccessful(out))
	}
	return r.Exec(s.in)
}

// run tries all steps with DryRun first, so that a missing permission does not leave the work half done.
// Other errors of a dry run are expected, because the earlier steps have not happened.
func run(r *page.Request, steps []step) (done progress, err error) {
	for _, s := range steps {
		if err := s.call(r, true); ui.Denied(err) || cloud.FaultCode(err) == cloud.TooManyCalls {
			return nil, err
		}
	}
	for _, s := range steps {
		if err := s.call(r, false); err != nil {
			return done, err
		}
		done.add(s.done)
	}
	return done, nil
}

// unsuccessful returns the failure that DeleteVpcEndpoints reports in a successful response, if there is one.
func unsuccessful(deleted *wire.DeleteVpcEndpointsOutput) error {
	if len(deleted.Unsuccessful) == 0 {
		return nil
	}
	e := query.Val(deleted.Unsuccessful[0].Error)
	var f cloud.Fault
	f.Code, f.Msg = query.Val(e.Code), query.Val(e.Message)
	return &f
}

// A deletion is the plan for deleting a VPC. DeleteVpc itself deletes only the default group, table and ACL.
type deletion struct {
	steps    []step
	deleted  []ui.Value
	blocking []ui.Component
}

// add plans the deletion of a part. If in is nil, the part is deleted by DeleteVpc.
func (d *deletion) add(kind, id, name string, in any) {
	d.deleted = append(d.deleted, ui.Text(kind+" "+label(ui.Named(id, name))))
	if in != nil {
		d.steps = append(d.steps, step{in, "deleted " + id})
	}
}

func unless(implicit bool, in any) any {
	if implicit {
		return nil
	}
	return in
}

// digest changes whenever what would be deleted does.
func (d *deletion) digest() string {
	h := sha256.New()
	for _, v := range d.deleted {
		h.Write([]byte(v.Text + "\n"))
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (n *network) planDeletion(r *page.Request) (*deletion, error) {
	// A part that the user may not read cannot be shown, and one that is in use must be known.
	if err := cmp.Or(n.subnetsErr, n.tablesErr, cmp.Or(n.gatewayErrs...)); err != nil {
		return nil, err
	}
	blocking, err := inUse(r, "vpc-id", n.id)
	if err != nil {
		return nil, err
	}
	d := &deletion{blocking: blocking}
	n.planGateways(d)
	for _, s := range n.subnets {
		d.add("Subnet", s.id, tag.Name(s.Tags), &wire.DeleteSubnetInput{SubnetId: s.SubnetId})
	}
	for _, t := range n.tables {
		d.add("Route table", t.id, tag.Name(t.Tags), unless(t.main, &wire.DeleteRouteTableInput{RouteTableId: &t.id}))
	}
	acls, err := r.Call[wire.DescribeNetworkAclsOutput](
		&wire.DescribeNetworkAclsInput{Filters: lookup.Filters("vpc-id", n.id)})
	if err != nil {
		return nil, err
	}
	for _, a := range acls.NetworkAcls {
		d.add("Network ACL", query.Val(a.NetworkAclId), tag.Name(a.Tags),
			unless(query.Val(a.IsDefault), &wire.DeleteNetworkAclInput{NetworkAclId: a.NetworkAclId}))
	}
	if err := n.planGroups(r, d); err != nil {
		return nil, err
	}
	d.steps = append(d.steps, step{&wire.DeleteVpcInput{VpcId: &n.id}, "deleted " + n.id})
	return d, nil
}

func (n *network) planGateways(d *deletion) {
	for _, g := range n.gateways {
		kind, name := kindOf(g.id), tag.Name(g.tags)
		switch {
		case len(g.location) > 0: // its network interface blocks the deletion
		case kind == internetGateway:
			d.add(kind.name, g.id, name, nil)
			d.steps = append(d.steps, gatewaySteps(n.id, g.id)...)
		case kind == localGateway:
			d.add("Local gateway association", g.association, name, disassociation(g.association))
		case strings.HasPrefix(g.id, "pcx-"):
			d.add(kind.name, g.id, name, nil)
		default:
			_, in := g.deletion()
			d.add(kind.name, g.id, name, in)
		}
	}
}

// planGroups first revokes the rules that name other groups, because such a group cannot be deleted.
func (n *network) planGroups(r *page.Request, d *deletion) error {
	groups, err := r.Call[wire.DescribeSecurityGroupsOutput](
		&wire.DescribeSecurityGroupsInput{Filters: lookup.Filters("vpc-id", n.id)})
	if err != nil {
		return err
	}
	inVPC := map[string]bool{}
	for _, g := range groups.SecurityGroups {
		inVPC[*g.GroupId] = true
	}
	if len(groups.SecurityGroups) > 1 {
		rules, err := lookup.Among(slices.Collect(maps.Keys(inVPC)), func(ids []string) ([]wire.SecurityGroupRule, error) {
			out, err := r.Call[wire.DescribeSecurityGroupRulesOutput](
				&wire.DescribeSecurityGroupRulesInput{Filters: lookup.Only("group-id", ids)})
			return out.SecurityGroupRules, err
		})
		if err != nil {
			return err
		}
		for _, rule := range rules {
			named := query.Val(rule.ReferencedGroupInfo).GroupId
			if named == nil || *named == *rule.GroupId || !inVPC[*rule.GroupId] || !inVPC[*named] {
				continue
			}
			id := query.Val(rule.SecurityGroupRuleId)
			d.steps = append(d.steps, step{securitygroup.Revocation(*rule.GroupId, id, query.Val(rule.IsEgress)),
				"deleted " + id})
		}
	}
	for _, g := range groups.SecurityGroups {
		name := query.Val(g.GroupName)
		d.add("Security group", query.Val(g.GroupId), name,
			unless(name == "default", &wire.DeleteSecurityGroupInput{GroupId: g.GroupId}))
	}
	return nil
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	d, err := n.planDeletion(r)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "the VPC " + n.link().Text, Parent: n.link(), Permission: "ec2:DeleteVpc",
		Lead: "This also deletes its flow logs, and:", Items: d.deleted, Body: d.blocking, Refused: d.blocking != nil,
		Fields: []ui.Field{{Name: "plan", Type: ui.Hidden, Value: d.digest()}}}
	if query.Val(n.IsDefault) {
		c.Effect = "This is the default VPC. Without it, every launch must name a subnet."
	}
	return c.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return page.Outcome{}, err
	}
	d, err := n.planDeletion(r)
	switch {
	case err != nil:
		return page.Outcome{}, err
	case d.blocking != nil:
		return page.Outcome{}, cloud.Faultf("DependencyViolation", "The VPC is in use. Nothing was deleted.")
	case d.digest() != r.Value("plan"):
		return page.Outcome{}, cloud.Faultf("DependencyViolation",
			"The VPC has changed since this page was shown. Nothing was deleted. Check the list again.")
	}
	done, err := run(r, d.steps)
	if err != nil {
		return done.outcome(n.url, "", err)
	}
	return page.Done(parent.URL, "Deleted the VPC %s.", n.id), nil
}
