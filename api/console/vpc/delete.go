package vpc

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/url"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/nic"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// A step is one call of a deletion that takes several.
type step struct {
	action string
	params url.Values
	done   string
}

// run tries all steps with DryRun first, so that a missing permission does not leave the work half done.
// Other errors of a dry run are expected, because the earlier steps have not happened.
func run(r *page.Request, steps []step) (done progress, err error) {
	for _, s := range steps {
		params := maps.Clone(s.params)
		params.Set("DryRun", "true")
		if _, err := r.Query(s.action, params); ui.Denied(err) || cloud.FaultCode(err) == cloud.TooManyCalls {
			return nil, err
		}
	}
	for _, s := range steps {
		out, err := r.Query(s.action, s.params)
		if err = cmp.Or(err, unsuccessful(out)); err != nil {
			return done, err
		}
		done.add(s.done)
	}
	return done, nil
}

// unsuccessful returns the failure that DeleteVpcEndpoints reports in a successful response, if there is one.
func unsuccessful(out any) error {
	deleted, _ := out.(*wire.DeleteVpcEndpointsOutput)
	if deleted == nil || len(deleted.Unsuccessful) == 0 {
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

// add plans the deletion of a part. Without an action, the part is deleted by DeleteVpc.
func (d *deletion) add(kind, id, name, action, parameter string) {
	d.deleted = append(d.deleted, ui.Text(kind+" "+label(ui.Named(id, name))))
	if action != "" {
		d.steps = append(d.steps, step{action, page.Params(parameter, id), "deleted " + id})
	}
}

func unless(implicit bool, action string) string {
	if implicit {
		return ""
	}
	return action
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
	owners, err := nic.Owners(r, "vpc-id", n.id)
	if err != nil {
		return nil, err
	}
	d := &deletion{}
	if len(owners) > 0 {
		d.blocking = append(d.blocking, inUse(owners))
	}
	n.planGateways(d)
	for _, s := range n.subnets {
		d.add("Subnet", s.id, tag.Name(s.Tags), "ec2:DeleteSubnet", "SubnetId")
	}
	for _, t := range n.tables {
		d.add("Route table", t.id, tag.Name(t.Tags), unless(t.main, "ec2:DeleteRouteTable"), "RouteTableId")
	}
	acls, err := page.Call[wire.DescribeNetworkAclsOutput](r, "ec2:DescribeNetworkAcls", lookup.FiltersP("vpc-id", n.id))
	if err != nil {
		return nil, err
	}
	for _, a := range acls.NetworkAcls {
		d.add("Network ACL", query.Val(a.NetworkAclId), tag.Name(a.Tags),
			unless(query.Val(a.IsDefault), "ec2:DeleteNetworkAcl"), "NetworkAclId")
	}
	if err := n.planGroups(r, d); err != nil {
		return nil, err
	}
	d.steps = append(d.steps, step{"ec2:DeleteVpc", page.Params("VpcId", n.id), "deleted " + n.id})
	return d, nil
}

func (n *network) planGateways(d *deletion) {
	for _, g := range n.gateways {
		kind, name := kindOf(g.id), tag.Name(g.tags)
		switch {
		case len(g.location) > 0: // its network interface blocks the deletion
		case kind == internetGateway:
			d.add(kind.name, g.id, name, "", "")
			d.steps = append(d.steps, gatewaySteps(n.id, g.id)...)
		case kind == localGateway:
			d.add("Local gateway association", g.association, name, disassociateAction, associationParameter)
		case kind == egressGateway:
			d.add(kind.name, g.id, name, "ec2:DeleteEgressOnlyInternetGateway", "EgressOnlyInternetGatewayId")
		case strings.HasPrefix(g.id, "vpce-"):
			d.add(kind.name, g.id, name, "ec2:DeleteVpcEndpoints", "VpcEndpointId.1")
		default: // a peering connection
			d.add(kind.name, g.id, name, "", "")
		}
	}
}

// planGroups first revokes the rules that name other groups, because such a group cannot be deleted.
func (n *network) planGroups(r *page.Request, d *deletion) error {
	groups, err := page.Call[wire.DescribeSecurityGroupsOutput](r, "ec2:DescribeSecurityGroups",
		lookup.FiltersP("vpc-id", n.id))
	if err != nil {
		return err
	}
	inVPC := map[string]bool{}
	for _, g := range groups.SecurityGroups {
		inVPC[*g.GroupId] = true
	}
	if len(groups.SecurityGroups) > 1 {
		rules, err := lookup.Among(slices.Collect(maps.Keys(inVPC)), func(ids []string) ([]wire.SecurityGroupRule, error) {
			out, err := page.Call[wire.DescribeSecurityGroupRulesOutput](r, "ec2:DescribeSecurityGroupRules",
				lookup.OnlyP("group-id", ids))
			return query.Val(out).SecurityGroupRules, err
		})
		if err != nil {
			return err
		}
		for _, rule := range rules {
			named := query.Val(rule.ReferencedGroupInfo).GroupId
			if named == nil || *named == *rule.GroupId || !inVPC[*rule.GroupId] || !inVPC[*named] {
				continue
			}
			action, id := "ec2:RevokeSecurityGroupIngress", query.Val(rule.SecurityGroupRuleId)
			if query.Val(rule.IsEgress) {
				action = "ec2:RevokeSecurityGroupEgress"
			}
			d.steps = append(d.steps,
				step{action, page.Params("GroupId", *rule.GroupId, "SecurityGroupRuleId.1", id), "deleted " + id})
		}
	}
	for _, g := range groups.SecurityGroups {
		name := query.Val(g.GroupName)
		d.add("Security group", query.Val(g.GroupId), name, unless(name == "default", "ec2:DeleteSecurityGroup"), "GroupId")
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
	p := n.formPage("Delete the VPC "+n.link().Text+"?", "", nil)
	if query.Val(n.IsDefault) {
		p.Intro = "This is the default VPC. Without it, every launch must name a subnet."
	}
	p.Body = append(d.blocking, ui.Notice{Tone: ui.Bad, Title: "This also deletes its flow logs, and:", Items: d.deleted})
	if d.blocking == nil {
		p.Form = &ui.Form{Submit: "Delete", Danger: true, Permission: "ec2:DeleteVpc",
			Fields: []ui.Field{{Name: "plan", Type: ui.Hidden, Value: d.digest()}}}
	}
	return p, nil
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
