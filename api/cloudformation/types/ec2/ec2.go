// Package ec2 has the resource types AWS::EC2::*.
//
// Entries of Step.Attributes whose names start in lower case are private. They hold what a later step cannot read
// from EC2, such as the association that a creation has displaced.
package ec2

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

type (
	values    = resource.Values
	operation = resource.Operation
	names     = map[string]string
)

// Types returns EC2's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::EC2::CapacityReservation":                  capacityReservation(),
		"AWS::EC2::DHCPOptions":                          dhcpOptions(),
		"AWS::EC2::EC2Fleet":                             fleet(),
		"AWS::EC2::EIP":                                  address(),
		"AWS::EC2::EIPAssociation":                       addressAssociation(),
		"AWS::EC2::EgressOnlyInternetGateway":            egressGateway(),
		"AWS::EC2::FlowLog":                              flowLog(),
		"AWS::EC2::Host":                                 host(),
		"AWS::EC2::Instance":                             instance(),
		"AWS::EC2::InternetGateway":                      internetGateway(),
		"AWS::EC2::KeyPair":                              keyPair(),
		"AWS::EC2::LaunchTemplate":                       launchTemplate(),
		"AWS::EC2::LocalGatewayRouteTableVPCAssociation": localGatewayAssociation(),
		"AWS::EC2::NatGateway":                           natGateway(),
		"AWS::EC2::NetworkAcl":                           acl(),
		"AWS::EC2::NetworkAclEntry":                      aclEntry(),
		"AWS::EC2::NetworkInterface":                     networkInterface(),
		"AWS::EC2::NetworkInterfaceAttachment":           interfaceAttachment(),
		"AWS::EC2::PlacementGroup":                       placementGroup(),
		"AWS::EC2::PrefixList":                           prefixList(),
		"AWS::EC2::Route":                                route(),
		"AWS::EC2::RouteTable":                           routeTable(),
		"AWS::EC2::SecurityGroup":                        securityGroup(),
		"AWS::EC2::SecurityGroupEgress":                  egress.ruleType(),
		"AWS::EC2::SecurityGroupIngress":                 ingress.ruleType(),
		"AWS::EC2::SnapshotBlockPublicAccess":            snapshotBlock(),
		"AWS::EC2::SpotFleet":                            spotFleet(),
		"AWS::EC2::Subnet":                               subnet(),
		"AWS::EC2::SubnetCidrBlock":                      subnetBlock(),
		"AWS::EC2::SubnetNetworkAclAssociation":          aclAssociation(),
		"AWS::EC2::SubnetRouteTableAssociation":          routeTableAssociation(),
		"AWS::EC2::VPC":                                  vpc(),
		"AWS::EC2::VPCCidrBlock":                         vpcBlock(),
		"AWS::EC2::VPCDHCPOptionsAssociation":            dhcpAssociation(),
		"AWS::EC2::VPCEndpoint":                          endpoint(),
		"AWS::EC2::VPCGatewayAttachment":                 gatewayAttachment(),
		"AWS::EC2::VPCPeeringConnection":                 peering(),
		"AWS::EC2::Volume":                               volume(),
		"AWS::EC2::VolumeAttachment":                     volumeAttachment(),
	}
}

// standard completes a type whose actions and members have EC2's usual names, such as CreateVpc, Vpc.VpcId,
// DescribeVpcs and DeleteVpc. kind is its type in tag specifications.
func standard(noun, kind string, t resource.Type) *resource.Type {
	if t.Create.Do == nil {
		t.Create.Action, t.ID = "ec2:Create"+noun, cmp.Or(t.ID, noun+"."+noun+"Id")
	}
	if t.Delete.Do == nil {
		t.Delete = operation{Action: "ec2:Delete" + noun, ID: noun + "Id"}
	}
	t.Read, t.Item = operation{Action: "ec2:Describe" + noun + "s", ID: noun + "Ids"}, noun+"s.0"
	t.Tags = cmp.Or(t.Tags, tagging(kind))
	return &t
}

// describe returns a resource of a standard noun. It fails with "not found" if there is none.
func describe(ctx context.Context, s *resource.Step, noun, id string) (values, error) {
	out, err := s.Read(ctx, "ec2:Describe"+noun+"s", values{noun + "Ids": id})
	return out.Map(noun + "s.0"), err
}

// search returns the first resource of a standard noun that matches filters, or nil.
func search(ctx context.Context, s *resource.Step, noun string, namesAndValues ...string) (values, error) {
	out, err := s.Read(ctx, "ec2:Describe"+noun+"s", filter(namesAndValues...))
	return out.Map(noun + "s.0"), err
}

func filter(namesAndValues ...string) values {
	var list []values
	for pair := range slices.Chunk(namesAndValues, 2) {
		list = append(list, values{"Name": pair[0], "Values": pair[1]})
	}
	return values{"Filters": list}
}

// find returns the first object of a list that has a value at a path, or nil.
func find(list []values, path, value string) values {
	if i := slices.IndexFunc(list, func(v values) bool { return v.String(path) == value }); i >= 0 {
		return list[i]
	}
	return nil
}

// column returns what each object of a list has at a path.
func column(list []values, path string) []any {
	all := []any{}
	for _, item := range list {
		all = append(all, item.Get(path))
	}
	return all
}

// objects is the reverse of column.
func objects(list []any, name string) []any {
	all := []any{}
	for _, item := range list {
		all = append(all, map[string]any{name: item})
	}
	return all
}

// pick returns the listed members of p. Like EC2's own protocol, it treats an empty string as absent.
func pick(p values, list string) values {
	picked := values{}
	for name := range strings.FieldsSeq(list) {
		if p[name] != nil && p[name] != "" {
			picked[name] = p[name]
		}
	}
	return picked
}

// copyMembers corrects a description for drift detection. sources has the path in it of each property.
func copyMembers(item values, sources names) {
	for property, path := range sources {
		item[property] = item.Get(path)
	}
}

// renamed returns an Actual that only copies members.
func renamed(sources names) func(context.Context, *resource.Step, values) error {
	return func(_ context.Context, _ *resource.Step, item values) error {
		copyMembers(item, sources)
		return nil
	}
}

// canonical returns an address or a CIDR block as EC2 describes it, and any other text unchanged.
func canonical(text string) string {
	if p, err := netip.ParsePrefix(text); err == nil {
		return p.Masked().String()
	}
	if a, err := netip.ParseAddr(text); err == nil {
		return a.String()
	}
	return text
}

// keepSpelling keeps the listed addresses from drifting only because EC2 has made them canonical.
func keepSpelling(declared, item values, list string) {
	for name := range strings.FieldsSeq(list) {
		if declared.Has(name) && canonical(declared.String(name)) == item.String(name) {
			item[name] = declared[name]
		}
	}
}

// changes returns what to remove from and add to a resource's actual list. It leaves what no template has listed.
func changes(old, next, actual []any) (remove, add []any) {
	dropped, _ := resource.Diff(old, next)
	absent, _ := resource.Diff(dropped, actual)
	remove, _ = resource.Diff(dropped, absent)
	add, _ = resource.Diff(next, actual)
	return remove, add
}

// has returns a test for one of the listed values at a path, such as a Gone.
func has(path, list string) func(values) bool {
	return func(item values) bool { return slices.Contains(strings.Fields(list), item.String(path)) }
}

// unsuccessful returns the error of a call that lists its failures, at a path of its output.
func unsuccessful(ctx context.Context, s *resource.Step, action string, in values, path string) (values, error) {
	out, err := s.Write(ctx, action, in)
	if e := out.Map(path + ".0.Error"); e != nil {
		return nil, &cloud.Fault{Code: e.String("Code"), Msg: e.String("Message")}
	}
	return out, err
}

// raceTimeout limits retries after errors that a parallel step of the stack may be about to remedy.
const raceTimeout = 15 * time.Second

// retryRace retries a write whose error has the given text. Many templates lack a DependsOn, typically on a gateway's
// attachment, and work on AWS only because other resources take longer there.
func retryRace(s *resource.Step, err error, text string) error {
	if cloud.FaultCode(err) != "" && strings.Contains(resource.Describe(err), text) &&
		s.Now.Before(s.Since("race").Add(raceTimeout)) {
		return resource.Retry(err)
	}
	return err
}

// require reports the listed properties that p lacks, which AWS's schemas make optional for features not served here.
func require(list string) func(values) []resource.Problem {
	return func(p values) (problems []resource.Problem) {
		for name := range strings.FieldsSeq(list) {
			if !p.Has(name) {
				problems = append(problems, resource.Problem{Path: name, Message: "is required"})
			}
		}
		return problems
	}
}

// exactlyOne reports a problem unless p has one of the listed properties. path is that of p, and ends with a dot.
func exactlyOne(p values, path, list string) []resource.Problem {
	given := pick(p, list)
	if len(given) == 1 || resource.HasUnknown(given) { // an unknown value may turn out to be empty
		return nil
	}
	first, rest, _ := strings.Cut(list, " ")
	return []resource.Problem{{Path: path + first,
		Message: "or exactly one of its alternatives is required: " + strings.ReplaceAll(rest, " ", ", ")}}
}

// below returns a list of paths with a prefix before each.
func below(prefix, list string) string {
	return " " + prefix + "." + strings.Join(strings.Fields(list), " "+prefix+".") + " "
}
