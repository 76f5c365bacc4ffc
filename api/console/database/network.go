package database

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/store/cloud"
)

const (
	subnetsInput = "DBSubnetGroupName"
	subnetsExist = "DBSubnetGroupAlreadyExists"
)

// sharedSubnets names the subnet group that the console creates in a VPC. Later databases use it too.
func sharedSubnets(vpc string) string { return "console-" + vpc }

// ownGroup returns the description of the security group that the console creates for a database. It outlasts the
// database, so that a restore can find it.
func ownGroup(name string) string { return "Clients of the database " + strings.ToLower(name) }

// networkFields offers the VPCs and their subnet groups. vpc and subnets are the defaults, and may be "".
func networkFields(r *page.Request, vpc, subnets string) (_ []ui.Field, chosenVPC string) {
	vpcs, err := lookup.VpcField(r, "The ID of a VPC.")
	if vpc != "" && (err != nil || vpcs.Type != ui.Select || vpcs.Offers(vpc)) {
		lookup.Preset(&vpcs, vpc)
	}
	vpc, vpcs.Heading = lookup.Entered(r, vpcs), "Network"
	f := lookup.Choice(r, ui.Field{Name: subnetsInput, Label: "Subnet group", Causes: []string{"subnet"}},
		func(r *page.Request) (options []ui.Option, _ error) {
			all, err := r.All(&wire.DescribeDBSubnetGroupsInput{},
				func(out *wire.DescribeDBSubnetGroupsOutput) []wire.DBSubnetGroup { return out.DBSubnetGroups })
			for _, g := range all {
				if query.Val(g.VpcId) == vpc {
					options = append(options, ui.Options(*g.DBSubnetGroupName)...)
				}
			}
			return options, err
		})
	if f.Type == ui.Select && !f.Offers(sharedSubnets(vpc)) {
		f.Options = append(f.Options, ui.Option{Label: "A new one with a subnet in each zone"})
	}
	switch {
	case f.Type != ui.Select, subnets != "" && f.Offers(subnets):
		f.Value = subnets
	case f.Offers(sharedSubnets(vpc)):
		f.Value = sharedSubnets(vpc)
	default:
		f.Value = f.Options[0].Value
	}
	return []ui.Field{vpcs, f}, vpc
}

// A network is where a new database goes.
type network struct {
	subnets *string
	groups  []string
}

// prepareNetwork creates the subnet group and the security group that the form has not chosen.
func prepareNetwork(r *page.Request) (n network, err error) {
	name, vpc := r.Value(nameInput), r.Value("VpcId")
	if err := checkName(name); err != nil {
		return n, err
	}
	if vpc == "" {
		return n, page.Invalid("VpcId", "Choose a VPC.")
	}
	n = network{r.Optional(subnetsInput), lookup.PostedGroups(r)}
	if n.subnets == nil {
		n.subnets, err = createSubnets(r, vpc)
	}
	if err != nil || n.groups != nil {
		return n, page.InField(subnetsInput, err)
	}
	// An earlier database of this name may have left its group, whose clients must not get access to this one.
	out, err := r.Call[ec2.CreateSecurityGroupOutput](&ec2.CreateSecurityGroupInput{VpcId: &vpc,
		GroupName: new(strings.ToLower("rds-" + name + "-" + rand.Text()[:6])), Description: new(ownGroup(name))})
	if err != nil {
		return n, err
	}
	r.OnFailure(ui.Resource(*out.GroupId), func() error {
		return r.Exec(&ec2.DeleteSecurityGroupInput{GroupId: out.GroupId})
	})
	n.groups = []string{*out.GroupId}
	return n, nil
}

// maxName leaves room for the suffix of a cluster's members in RDS's 63 characters.
const maxName = 61

// checkName runs first, because the names of other resources are made from this one.
func checkName(name string) error {
	foreign := func(c rune) bool { return c != '-' && (c < '0' || c > '9') && (c < 'a' || c > 'z') }
	if name == "" || len(name) > maxName || strings.ContainsFunc(strings.ToLower(name), foreign) {
		return page.Invalid(nameInput, "Enter up to %d letters, digits and hyphens.", maxName)
	}
	return nil
}

func createSubnets(r *page.Request, vpc string) (*string, error) {
	subnets, err := lookup.SubnetsField(r, vpc) // which chooses one in each zone
	if subnets.Values == nil {
		return nil, cmp.Or(err, page.Invalid(subnetsInput, "The VPC has no subnet, or you may not list its subnets."))
	}
	name := new(sharedSubnets(vpc))
	err = r.Exec(&wire.CreateDBSubnetGroupInput{DBSubnetGroupName: name, SubnetIds: slices.Clone(subnets.Values),
		DBSubnetGroupDescription: new("Created by the console")})
	switch {
	case cloud.FaultCode(err) == subnetsExist: // since the form was shown
		return name, nil
	case err == nil:
		r.OnFailure(ui.Text("The subnet group "+*name), func() error {
			return r.Exec(&wire.DeleteDBSubnetGroupInput{DBSubnetGroupName: name})
		})
	}
	return name, err
}
