package ec2_test

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/authz"
	"eucad/api/authz/reference"
	"eucad/api/ec2"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/api/policy"
	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
	ec2store "eucad/store/module/ec2"
)

// launches are declared apart from the tables, and have their own tests.
var launches = []string{"AssociateIamInstanceProfile", "CreateFleet", "DisassociateIamInstanceProfile", "ModifyFleet",
	"ModifySpotFleetRequest", "ReplaceIamInstanceProfileAssociation", "RequestSpotFleet", "RequestSpotInstances",
	"RunInstances"}

// uncheckedTypes are the optional resource types that the reference lists and no request is checked on.
// A name is a type, or "Action type".
var uncheckedTypes = map[string]string{
	"ipam-pool, ipv4pool-ec2, ipv6pool-ec2":                    "there are no address pools",
	"transit-gateway, transit-gateway-attachment, vpn-gateway": "there are no such gateways",
	"group, license-configuration":                             "there are no resource groups or licences",
	"capacity-reservation-cancellation-quote":                  "there are no quotes",
	"export-instance-task":                                     "instances cannot be exported",
	"AssociateRouteTable internet-gateway, DisassociateRouteTable internet-gateway, " +
		"ReplaceRouteTableAssociation internet-gateway": "there are no gateway route tables",
	"CreateFlowLogs natgateway":              "NAT gateways have no flow logs",
	"ImportImage snapshot":                   "a snapshot cannot be the source of an import",
	"ModifyNetworkInterfaceAttribute subnet": "AssociatedSubnetIds is not supported",
}

// absentKeys are the keys that the reference lists and no request has. A name is a key, or "type key".
var absentKeys = map[string]string{
	"ec2:OutpostArn, ec2:SourceOutpostArn":                             "there are no Outposts",
	"ec2:Ipv4IpamPoolId, ec2:Ipv6IpamPoolId":                           "there is no IPAM",
	"ec2:IpamPrefixListResolverTargetId":                               "there is no IPAM",
	"ec2:ManagedResourceOperator":                                      "no resource has an operator",
	"ec2:NewInstanceProfile":                                           "only the actions on instance profiles change it",
	"snapshot ec2:Attribute/*, vpc-peering-connection ec2:Attribute/*": "their attributes are structures",
	"ec2:ProductCode":                                                  "there is no Marketplace",
	"ec2:CpuOptionsAmdSevSnp, ec2:InstanceBandwidthWeighting":          "instances do not have these options",
	"ec2:CapacityReservationFleet":                                     "there are no fleets of reservations",
	"capacity-reservation ec2:PlacementGroup":                          "a reservation cannot be in a placement group",
	"snapshot ec2:AvailabilityZone":                                    "all snapshots are regional",
	"volume ec2:ParentVolume":                                          "volumes cannot be copied",
	"ec2:CreateAction":                                                 "only actions that create resources have it",
	"ec2:VpceMultiRegion":                                              "there is one region",
	"ec2:VpcePrivateDnsPreference, ec2:VpcePrivateDnsSpecifiedDomains": "there are no endpoints for resources",
}

// A prober finds out what a declaration checks, by running it with policies that deny one thing.
type prober struct {
	*site
	service service.Service
	values  map[string]string // of parameters, by "Action.Name" or by name
}

func newProber(c *site) *prober {
	p := &prober{site: c, values: map[string]string{"Key": "team", "KeyName": "key", "GroupName": "group",
		"AvailabilityZone": "test-1a", "AvailabilityZoneId": "", "VpcEndpointType": "Interface", "DeviceName": "/dev/sda1",
		"NoDevice": "", "VolumeType": "gp3"}}
	services := c.cloud.FrontEnd().Services()
	p.service = services[slices.IndexFunc(services, func(s service.Service) bool { return s.SDKID == "ec2" })]
	// add calls an action, and takes the first ID with that prefix in its answer as the value of the parameters.
	add := func(form, prefix string, parameters ...string) string {
		id := regexp.MustCompile(`>(` + prefix + `-#\d+)<`).FindStringSubmatch(c.must("Action=" + form))
		if id == nil {
			c.t.Fatalf("%s returned no ID of a %s", form, prefix)
		}
		for _, name := range parameters {
			p.values[name], p.values[name+"s"] = c.random[id[1]], c.random[id[1]]
		}
		c.call("alice", "Action=CreateTags&Tag.1.Key=team&Tag.1.Value=blue&ResourceId.1="+id[1]) // not all have tags
		return id[1]
	}
	add("DescribeImages&ImageId.1=ami-#1", "ami", "ImageId")
	add("CreateKeyPair&KeyName=key&KeyType=ed25519", "key", "KeyPairId")
	add("CreatePlacementGroup&GroupName=group&Strategy=spread", "pg", "ModifyInstancePlacement.GroupId")
	instance := add("RunInstances&ImageId=ami-#1&InstanceType=t2.micro&MinCount=1&MaxCount=1&Placement.GroupName=group",
		"i", "InstanceId", "Instance", "Resource")
	c.settle()
	describe := "DescribeInstances&InstanceId.1=" + instance
	vpc, subnet := add(describe, "vpc", "VpcId"), add(describe, "subnet", "SubnetId", "AddSubnetId")
	add(describe, "sg", "GroupId", "Group", "SecurityGroupId", "AddSecurityGroupId")
	eni := add(describe, "eni", "NetworkInterfaceId")
	add(describe, "eni-attach", "AttachmentId")
	volume := add(describe, "vol", "VolumeId")
	add("CreateSnapshot&VolumeId="+volume, "snap", "SnapshotId", "SourceSnapshotId")
	address := add("AllocateAddress", "eipalloc", "AllocationId")
	add("AssociateAddress&AllocationId="+address+"&NetworkInterfaceId="+eni, "eipassoc",
		"DisassociateAddress.AssociationId")
	table := add("CreateRouteTable&VpcId="+vpc, "rtb", "RouteTableId", "AddRouteTableId")
	add("AssociateRouteTable&RouteTableId="+table+"&SubnetId="+subnet, "rtbassoc", "AssociationId")
	add("CreateDhcpOptions&DhcpConfiguration.1.Key=domain-name&DhcpConfiguration.1.Value.1=a", "dopt", "DhcpOptionsId")
	add("CreateNetworkAcl&VpcId="+vpc, "acl", "NetworkAclId")
	peer := add("CreateVpc&CidrBlock=10.9.0.0/16", "vpc", "PeerVpcId")
	add("CreateVpcPeeringConnection&VpcId="+vpc+"&PeerVpcId="+peer, "pcx", "VpcPeeringConnectionId")
	add("CreateNatGateway&SubnetId="+subnet+"&AllocationId="+add("AllocateAddress", "eipalloc"), "nat", "NatGatewayId")
	add("CreateCapacityReservation&InstanceType=t2.micro&InstancePlatform=Linux/UNIX&AvailabilityZone=test-1a&"+
		"InstanceCount=1", "cr", "CapacityReservationId")
	c.write(func(tx store.Tx) error {
		i, _, err := ec2store.Instances.Find(c.ctx(), tx, c.random[instance])
		if err != nil {
			return err
		}
		i.Profile = &cloud.ProfileAssociation{ID: cloud.NewID("iip-assoc"), ProfileARN: "arn:aws:iam::1:instance-profile/a"}
		return ec2store.Instances.Put(c.ctx(), tx, i)
	})
	return p
}

// fill sets every parameter below v. A string that values lacks is "x", and one that is "" there is left out.
func (p *prober) fill(v reflect.Value, action, name string) {
	text, ok := p.values[action+"."+name]
	if !ok {
		text, ok = p.values[name]
	}
	switch {
	case ok && text == "":
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Now()))
	case v.Kind() == reflect.String:
		v.SetString(cmp.Or(text, "x"))
	case v.Kind() == reflect.Bool:
		v.SetBool(name == "Encrypted")
	case v.Kind() == reflect.Int64:
		v.SetInt(100)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		p.fill(v.Elem(), action, name)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		p.fill(v.Index(0), action, name)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			p.fill(v.Field(i), action, v.Type().Field(i).Name)
		}
	}
}

// request returns an input of a that has all parameters, and tags every type of resource.
func (p *prober) request(a *reference.Action, input reflect.Type) any {
	in := reflect.New(input)
	p.fill(in.Elem(), strings.TrimPrefix(a.Name, "ec2:"), "")
	if field := in.Elem().FieldByName("TagSpecifications"); field.IsValid() {
		var specs []wire.TagSpecification
		for _, r := range a.Resources {
			specs = append(specs, wire.TagSpecification{ResourceType: &r.Type, Tags: []wire.Tag{{Key: new("team")}}})
		}
		field.Set(reflect.ValueOf(specs))
	}
	return in.Interface()
}

// denied reports whether a user with a policy of these statements is denied a request.
func (p *prober) denied(a *reference.Action, in any, statements ...string) bool {
	p.t.Helper()
	doc, err := policy.Parse(servicetest.Policy(statements...))
	if err != nil {
		p.t.Fatal(err)
	}
	id := &authz.Identity{Account: p.account["alice"], Names: policy.Identity{ARN: "arn:aws:iam::1:user/a"},
		Policies: []authz.Source{{Policy: doc}}}
	ctx := service.As(p.ctx(), id.Account, authz.NewCaller(id, "ec2", nil))
	err = p.service.Permissions.Run(ctx, strings.TrimPrefix(a.Name, "ec2:"), in)
	if err != nil && !strings.Contains(err.Error(), "You are not authorized") {
		p.t.Fatalf("%s: %v", a.Name, err)
	}
	return err != nil
}

// A gapList holds the entries of uncheckedTypes or absentKeys, and whether each was needed.
type gapList map[string]bool

func newGapList(reasons map[string]string) gapList {
	l := gapList{}
	for names := range reasons {
		for name := range strings.SplitSeq(names, ", ") {
			l[name] = false
		}
	}
	return l
}

func (l gapList) excuses(scope, name string) bool {
	for _, entry := range []string{name, scope + " " + name} {
		if _, ok := l[entry]; ok {
			l[entry] = true
			return true
		}
	}
	return false
}

// TestDeclarationsFollowReference compares what each action checks with AWS's Service Authorization Reference.
func TestDeclarationsFollowReference(t *testing.T) {
	play(t, func(t *testing.T, c *site) {
		p, inputs := newProber(c), map[string]reflect.Type{}
		for _, rule := range slices.Concat(ec2.Rules...) {
			inputs[strings.TrimSuffix(rule.Input.Name(), "Input")] = rule.Input
		}
		served, everyKey := p.service.Served(), map[string]bool{}
		var actions []reference.Action
		for _, a := range reference.Actions("ec2") {
			name := strings.TrimPrefix(a.Name, "ec2:")
			switch {
			case !slices.Contains(served, name) || slices.Contains(launches, name):
			case p.service.Permissions[name] == nil || len(a.Resources) > 0 && inputs[name] == nil:
				t.Errorf("%s has no Rule, or scripts/genreference has not been run since it was added", name)
			case len(a.Resources) > 0:
				actions = append(actions, a)
				for _, r := range a.Resources {
					for _, key := range r.Keys {
						everyKey[key] = true
					}
				}
			}
		}
		unchecked, absent, supplied := newGapList(uncheckedTypes), newGapList(absentKeys), map[[2]string]bool{}
		for _, a := range actions {
			name := strings.TrimPrefix(a.Name, "ec2:")
			if name == "CreateTags" || name == "DeleteTags" { // they take any ID, and get that of an instance
				a.Resources = slices.DeleteFunc(slices.Clone(a.Resources), func(r reference.Resource) bool {
					return r.Type != "instance"
				})
			}
			for _, r := range a.Resources {
				p.choose(name, r.Type)
				in := p.request(&a, inputs[name])
				if !p.denied(&a, in, allowAll, denyOn(&a, r.Type, "")) {
					if r.Required || !unchecked.excuses(name, r.Type) {
						t.Errorf("%s is not checked on its %s", name, r.Type)
					}
					continue
				}
				for _, key := range slices.Concat(a.Keys, r.Keys) {
					at := [2]string{r.Type, key}
					if strings.Contains(key, "ResourceTag/") {
						at[0] = "resource" // tags are read in the same way for every type
					}
					supplied[at] = supplied[at] || p.supplies(&a, in, r.Type, key)
				}
				var unlisted []string
				for key := range everyKey {
					if !strings.Contains(key, "ResourceTag/") && !r.Keys.Has(key) && !a.Keys.Has(key) {
						unlisted = append(unlisted, fmt.Sprintf(`%q: "true"`, strings.Replace(key, "*", "team", 1)))
					}
				}
				if p.denied(&a, in, fmt.Sprintf(`"Effect": "Allow", "NotAction": %q, "Resource": "*"`, a.Name),
					fmt.Sprintf(`"Effect": "Allow", "Action": "*", "NotResource": %q`, arnsOf(r.Type)),
					allowAll+`, "Condition": {"Null": {`+strings.Join(unlisted, ", ")+`}}`) {
					t.Errorf("%s has a key for its %s that the reference lacks", name, r.Type)
				}
			}
		}
		for at, ok := range supplied {
			if !ok && !absent.excuses(at[0], at[1]) {
				t.Errorf("no action has the key %s for a %s", at[1], at[0])
			}
		}
		maps.Copy(absent, unchecked)
		for entry, needed := range absent {
			if !needed {
				t.Errorf("%q is listed as a gap, but is none", entry)
			}
		}
	})
}

// choose sets the parameters that decide which of several types of resources an action is about.
func (p *prober) choose(action, kind string) {
	ids := map[string]string{"vpc": p.values["VpcId"], "subnet": p.values["SubnetId"],
		"network-interface": p.values["NetworkInterfaceId"], "import-image-task": cloud.NewID(cloud.ImportImage),
		"import-snapshot-task": cloud.NewID(cloud.ImportSnapshot)}
	switch action {
	case "CreateFlowLogs":
		p.values["ResourceIds"] = ids[kind]
	case "CancelImportTask":
		p.values["ImportTaskId"] = ids[kind]
	case "AssociateAddress":
		p.values[action+".InstanceId"] = map[string]string{"instance": p.values["InstanceId"]}[kind]
	}
}

// supplies reports whether a request has a key for a type of resource.
func (p *prober) supplies(a *reference.Action, in any, kind, key string) bool {
	names := []string{strings.Replace(key, "*", "team", 1)}
	if key == "ec2:Attribute/*" {
		_, values := permission.Attributes(in)
		for _, v := range values {
			names = append(names, v.Name)
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return p.denied(a, in, allowAll, denyOn(a, kind, name)) })
}

func arnsOf(kind string) string { return "arn:aws:ec2:test-1:*:" + kind + "/*" }

// denyOn denies an action on a type of resource; if key is not "", only when the request has that key.
func denyOn(a *reference.Action, kind, key string) string {
	s := fmt.Sprintf(`"Effect": "Deny", "Action": %q, "Resource": %q`, a.Name, arnsOf(kind))
	if key != "" {
		s += fmt.Sprintf(`, "Condition": {"Null": {%q: "false"}}`, key)
	}
	return s
}
