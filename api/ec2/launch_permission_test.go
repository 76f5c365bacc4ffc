package ec2_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/iam"
)

const (
	launchDenied  = "UnauthorizedOperation"
	launchAllowed = "DryRunOperation"
)

// A launchSite has one node, an image, two subnets, and the instance profiles web and admin.
type launchSite struct {
	*servicetest.Site
	image, subnet, otherSubnet string
}

func newLaunchSite(t testing.TB, change ...func(*sim.Options)) *launchSite {
	t.Helper()
	s := &launchSite{Site: servicetest.New(t, change...)}
	_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: cloud.Node{Name: "n1", Zone: "test-1a", Arch: "x86_64",
		Kind: "sim", CPUs: 64, MemoryMiB: 65536, DiskGiB: 1000}})
	s.Must(err)
	m, _, err := s.AddImage(t.Context(), s.Root.Account, "tiny", 2)
	s.Must(err)
	subnets := s.Root.Query("ec2:DescribeSubnets").OK()
	s.image, s.otherSubnet = m.ID, subnets.Field("subnetId")
	s.subnet = s.Root.Query("ec2:CreateSubnet", "VpcId", subnets.Field("vpcId"), "CidrBlock", "172.31.240.0/20").
		OK().Field("subnetId")
	for _, name := range []string{"web", "admin"} {
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			return addProfile(ctx, tx, s.Root.Account, name, name)
		}))
	}
	return s
}

// addProfile adds an instance profile, and its role unless that is "".
func addProfile(ctx context.Context, tx store.Tx, account, name, roleName string) error {
	profile := iam.Entity{ID: "AIPA" + strings.ToUpper(name), AccountID: account, Type: iam.InstanceProfile, Name: name,
		Path: "/"}
	if roleName != "" {
		role := iam.Entity{ID: iam.NewID("AROA"), AccountID: account, Type: iam.Role, Name: roleName, Path: "/",
			MaxSession: time.Hour, Trust: servicetest.Policy(
				`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)}
		if err := iam.Entities.Add(ctx, tx, role); err != nil {
			return err
		}
		profile.RoleID = role.ID
	}
	return iam.Entities.Add(ctx, tx, profile)
}

// launchCall calls an EC2 action with parameters written as "Name=value Name=value". Later ones replace earlier ones.
func launchCall(c *servicetest.Client, action string, parameters ...string) *servicetest.Response {
	var pairs []string
	for _, p := range strings.Fields(strings.Join(parameters, " ")) {
		name, value, _ := strings.Cut(p, "=")
		pairs = append(pairs, name, value)
	}
	return c.Query("ec2:"+action, pairs...)
}

func (s *launchSite) run(c *servicetest.Client, parameters ...string) *servicetest.Response {
	return launchCall(c, "RunInstances", "MinCount=1 MaxCount=1 InstanceType=t2.nano ImageId="+s.image,
		strings.Join(parameters, " "))
}

// template creates a launch template, or with the action CreateLaunchTemplateVersion adds a version to it.
func (s *launchSite) template(c *servicetest.Client, action, name, data string) {
	data = "ImageId=" + s.image + " InstanceType=t2.nano " + data
	launchCall(c, action, "LaunchTemplateName="+name,
		"LaunchTemplateData."+strings.Join(strings.Fields(data), " LaunchTemplateData.")).OK()
}

const (
	fleetTemplate = "LaunchTemplateConfigs.1.LaunchTemplateSpecification."
	fleetOverride = "LaunchTemplateConfigs.1.Overrides."
	fleetTarget   = "TargetCapacitySpecification.TotalTargetCapacity="
)

func (s *launchSite) fleet(c *servicetest.Client, template string, parameters ...string) *servicetest.Response {
	return launchCall(c, "CreateFleet", fleetTemplate+"LaunchTemplateName="+template, fleetTemplate+"Version=$Latest",
		fleetTarget+"1 TargetCapacitySpecification.DefaultTargetCapacityType=on-demand", strings.Join(parameters, " "))
}

// launcher returns a user who may do anything in EC2, and what the further statements say.
func (s *launchSite) launcher(name string, statements ...string) *servicetest.Client {
	return s.Root.AddUser(name, servicetest.Policy(append(statements,
		`"Effect": "Allow", "Action": "ec2:*", "Resource": "*"`)...))
}

func denyLaunch(resource, condition string) string {
	return fmt.Sprintf(`"Effect": "Deny", "Action": "ec2:RunInstances", "Resource": "arn:aws:ec2:*:*:%s",
		"Condition": {%s}`, resource, cmp.Or(condition, `"Null": {"aws:username": "false"}`))
}

const (
	onlyNano    = `"StringNotEquals": {"ec2:InstanceType": "t2.nano"}`
	passWebRole = `"Effect": "Allow", "Action": "iam:PassRole", "Resource": "arn:aws:iam::*:role/web", "Condition": {
		"StringEquals": {"iam:PassedToService": "ec2.amazonaws.com"},
		"ArnLike": {"iam:AssociatedResourceArn": "arn:aws:ec2:*:*:instance/*"}}`
	teamTag = "TagSpecification.1.ResourceType=instance TagSpecification.1.Tag.1.Key=team TagSpecification.1.Tag.1.Value="
)

// nanoPolicy allows only t2.nano, in one subnet, with the tag team=web.
func (s *launchSite) nanoPolicy() string {
	return servicetest.Policy(`"Effect": "Allow", "Action": "ec2:RunInstances", "Resource": "arn:aws:ec2:*:*:instance/*",
		"Condition": {"StringEquals": {"ec2:InstanceType": "t2.nano", "aws:RequestTag/team": "web"}}`,
		`"Effect": "Allow", "Action": "ec2:RunInstances", "Resource": ["arn:aws:ec2:*:*:subnet/`+s.subnet+`",
		"arn:aws:ec2:*::image/*", "arn:aws:ec2:*:*:volume/*", "arn:aws:ec2:*:*:network-interface/*",
		"arn:aws:ec2:*:*:security-group/*", "arn:aws:ec2:*:*:key-pair/*"]`,
		`"Effect": "Allow", "Action": "ec2:CreateTags", "Resource": "*",
		"Condition": {"StringEquals": {"ec2:CreateAction": "RunInstances"}}`)
}

func TestLaunchOnlyNanoInOneSubnetWithTag(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	user, good := s.Root.AddUser("dev", s.nanoPolicy()), teamTag+"web SubnetId="+s.subnet
	eni := launchCall(s.Root, "CreateNetworkInterface", "SubnetId="+s.otherSubnet).OK().Field("networkInterfaceId")
	const nic0, nic1 = " NetworkInterface.1.DeviceIndex=0 NetworkInterface.1.",
		" NetworkInterface.2.DeviceIndex=1 NetworkInterface.2."
	for parameters, resource := range map[string]string{
		good + " InstanceType=t2.small":                           "instance/*",
		good + " InstanceType=t2.small MinCount=900 MaxCount=900": "instance/*", // before capacity
		good + " " + teamTag + "db":                               "instance/*",
		"SubnetId=" + s.subnet:                                    "instance/*",
		good + " SubnetId=" + s.otherSubnet:                       s.otherSubnet,
		good + " SubnetId=subnet-01234567":                        "subnet-01234567",
		teamTag + "web":                                           s.otherSubnet, // the default one
		teamTag + "web" + nic0 + "NetworkInterfaceId=" + eni:      s.otherSubnet,
		good + " LaunchTemplate.LaunchTemplateId=lt-01234567":     "lt-01234567",
		teamTag + "web" + nic0 + "SubnetId=" + s.subnet + nic1 + "SubnetId=" + s.otherSubnet: s.otherSubnet,
	} {
		s.run(user, parameters).Fails(launchDenied, "user/dev", "ec2:RunInstances", resource)
		s.run(user, parameters, "DryRun=true").Fails(launchDenied)
	}
	s.run(user, good, "DryRun=true").Fails(launchAllowed)
	s.run(user, good, "KeyName=none").Fails("InvalidKeyPair.NotFound")
	launchCall(s.Root, "DescribeInstances").OK("<reservationSet/>")
	s.run(user, good).OK("t2.nano", s.subnet, "<value>web<")
}

func TestLaunchConditionKeys(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	s.template(s.Root, "CreateLaunchTemplate", "tagged", teamTag+"db")
	launchCall(s.Root, "CreateKeyPair", "KeyName=ops KeyType=ed25519").OK()
	launchCall(s.Root, "CreatePlacementGroup", "GroupName=close Strategy=cluster").OK()
	launchCall(s.Root, "CreateTags", "ResourceId.1="+s.subnet, "Tag.1.Key=stage Tag.1.Value=prod").OK()
	snapshot := launchCall(s.Root, "DescribeSnapshots").OK().Field("snapshotId")
	reservation := launchCall(s.Root, "CreateCapacityReservation", "InstanceType=t2.nano InstancePlatform=Linux/UNIX",
		"AvailabilityZone=test-1a InstanceCount=1 InstanceMatchCriteria=targeted").OK().Field("capacityReservationId")
	const (
		disk     = "BlockDeviceMapping.1.DeviceName=/dev/sdf BlockDeviceMapping.1.Ebs."
		nic      = "NetworkInterface.1.DeviceIndex=0 NetworkInterface.1."
		spot     = "InstanceMarketOptions.MarketType=spot "
		template = "LaunchTemplate.LaunchTemplateName=tagged "
	)
	for n, tt := range []struct{ resource, condition, denied, allowed string }{
		{"instance/*", `"StringEquals": {"ec2:InstanceMarketType": "spot"}`, spot, ""},
		{"instance/*", `"StringNotEquals": {"ec2:Tenancy": "default"}`, "Placement.Tenancy=host", ""},
		{"instance/*", `"StringNotEquals": {"ec2:MetadataHttpTokens": "required"}`,
			"", "MetadataOptions.HttpTokens=required"},
		{"instance/*", `"ArnLike": {"ec2:InstanceProfile": "arn:aws:iam::*:instance-profile/web"}`,
			"IamInstanceProfile.Name=web", ""},
		{"instance/*", `"StringEquals": {"aws:RequestTag/team": "db"}`, template, template + teamTag + "web"},
		{"instance/*", `"ForAnyValue:StringNotEquals": {"aws:TagKeys": "team"}`,
			teamTag + "x TagSpecification.1.Tag.1.Key=other", template},
		{"*", `"Null": {"ec2:LaunchTemplate": "true"}`, "", template},
		{"image/*", `"Bool": {"ec2:IsLaunchTemplateResource": "false"}`, template, template + "ImageId="},
		{"volume/*", `"NumericGreaterThan": {"ec2:VolumeSize": "10"}`, disk + "VolumeSize=11", disk + "VolumeSize=10"},
		{"volume/*", `"Bool": {"ec2:Encrypted": "true"}`, disk + "VolumeSize=1 " + disk + "Encrypted=true", ""},
		{"network-interface/*", `"Bool": {"ec2:AssociatePublicIpAddress": "true"}`,
			nic + "AssociatePublicIpAddress=true", nic + "AssociatePublicIpAddress=false"},
		{"network-interface/*", `"ArnLike": {"ec2:Subnet": "arn:aws:ec2:*:*:subnet/` + s.subnet + `"}`,
			"SubnetId=" + s.subnet, ""},
		{"subnet/*", `"StringEquals": {"aws:ResourceTag/stage": "prod"}`, "SubnetId=" + s.subnet, ""},
		{"security-group/*", `"ArnLike": {"ec2:Vpc": "arn:aws:ec2:*:*:vpc/*"}`, "", "-"},
		{"snapshot/*", "", disk + "SnapshotId=" + snapshot, ""},
		{"key-pair/ops", "", "KeyName=ops", ""},
		{"placement-group/close", "", "Placement.GroupName=close", ""},
		{"launch-template/*", "", template, ""},
		{"capacity-reservation/*", "",
			"CapacityReservationSpecification.CapacityReservationTarget.CapacityReservationId=" + reservation, ""},
		{"spot-instances-request/*", "", spot + teamTag + "x TagSpecification.1.ResourceType=spot-instances-request", spot},
	} {
		user := s.launcher(fmt.Sprint("user", n), denyLaunch(tt.resource, tt.condition), passWebRole)
		for parameters, want := range map[string]string{tt.denied: launchDenied, tt.allowed: launchAllowed} {
			if parameters == "-" { // every launch has such a resource
				continue
			}
			if got := s.run(user, parameters, "DryRun=true"); got.Code() != want {
				t.Errorf("with %s denied if {%s}, %q = %s, want %s", tt.resource, tt.condition, parameters, got.Body, want)
			}
		}
	}
	untagging := s.launcher("untagging", `"Effect": "Deny", "Action": "ec2:CreateTags", "Resource": "*"`)
	s.run(untagging, template).Fails(launchDenied, "ec2:CreateTags")
}

func TestEveryLaunchNeedsPassRole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newLaunchSite(t)
		user := s.launcher("dev", passWebRole)
		s.template(user, "CreateLaunchTemplate", "plain", "")
		bare := s.run(user).OK().Field("instanceId")
		other := s.run(user, "IamInstanceProfile.Name=web").OK().Field("instanceId")
		time.Sleep(time.Minute) // virtual; the instances start
		association := launchCall(user, "DescribeIamInstanceProfileAssociations").OK(other).Field("associationId")
		for _, name := range []string{"admin", "web"} {
			profile := "IamInstanceProfile.Name=" + name
			s.template(user, "CreateLaunchTemplate", name, profile)
			for _, r := range []*servicetest.Response{
				s.run(user, profile),
				s.run(user, profile, "InstanceMarketOptions.MarketType=spot"),
				s.run(user, "LaunchTemplate.LaunchTemplateName="+name),
				s.fleet(user, name),
				s.fleet(user, name, "Type=instant"),
				s.fleet(user, name, fleetTarget+"0"),
				s.fleet(user, "plain", fleetOverride+"1.InstanceType=t2.nano", fleetOverride+"2."+profile),
				launchCall(user, "ModifyFleet", "FleetId="+s.fleet(user, "plain", fleetTarget+"0").OK().Field("fleetId"),
					"LaunchTemplateConfig.1.LaunchTemplateSpecification.LaunchTemplateName="+name),
				launchCall(user, "RequestSpotInstances", "LaunchSpecification.InstanceType=t2.nano",
					"LaunchSpecification.ImageId="+s.image, "LaunchSpecification."+profile),
				launchCall(user, "AssociateIamInstanceProfile", "InstanceId="+bare, profile),
				launchCall(user, "ReplaceIamInstanceProfileAssociation", "AssociationId="+association, profile),
			} {
				if name == "admin" {
					r.Fails(launchDenied, "iam:PassRole", "role/admin")
				} else {
					r.OK()
				}
			}
		}
		time.Sleep(time.Minute)
		if got := s.instances("iam-instance-profile.name", "web"); got != 8 {
			t.Errorf("%d instances have the profile, want 8", got)
		}
	})
}

// instances counts the instances that match a filter and are not terminated.
func (s *launchSite) instances(filter, value string) int {
	return strings.Count(launchCall(s.Root, "DescribeInstances", "Filter.1.Name="+filter, "Filter.1.Value.1="+value,
		"Filter.2.Name=instance-state-name Filter.2.Value.1=pending Filter.2.Value.2=running").OK().Body, "<instanceId>")
}

func TestAssociationsAreAuthorizedOnTheInstance(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	id := s.run(s.Root, teamTag+"db IamInstanceProfile.Name=admin").OK().Field("instanceId")
	association := "AssociationId=" + launchCall(s.Root, "DescribeIamInstanceProfileAssociations").Field("associationId")
	for team, want := range map[string]string{"web": launchDenied, "db": ""} {
		user := s.Root.AddUser(team, servicetest.Policy(passWebRole, `"Effect": "Allow", "Action": "ec2:*",
			"Resource": "arn:aws:ec2:*:*:instance/*", "Condition": {"StringEquals": {"aws:ResourceTag/team": "`+team+`"}}`))
		launchCall(user, "DisassociateIamInstanceProfile", "AssociationId=iip-assoc-01234567").
			Fails("InvalidAssociationID.NotFound")
		launchCall(user, "AssociateIamInstanceProfile", "InstanceId=i-01234567 IamInstanceProfile.Name=web").
			Fails("InvalidInstanceID.NotFound")
		launchCall(user, "AssociateIamInstanceProfile", "InstanceId="+id, "IamInstanceProfile.Name=web").
			Fails(cmp.Or(want, "IncorrectState"))
		if want != "" {
			launchCall(user, "DisassociateIamInstanceProfile", association).Fails(want)
			launchCall(user, "ReplaceIamInstanceProfileAssociation", association, "IamInstanceProfile.Name=web").Fails(want)
		}
	}
	launchCall(s.launcher("ops"), "DisassociateIamInstanceProfile", association).OK(id)
}

func TestFleetsAndSpotRequestsNeedRunInstances(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	user := s.launcher("dev", denyLaunch("instance/*", onlyNano), denyLaunch("subnet/"+s.subnet, ""))
	s.template(user, "CreateLaunchTemplate", "plain", "")
	for _, kind := range []string{"Type=instant", "Type=request", "Type=maintain"} {
		s.fleet(user, "plain", kind, fleetOverride+"1.InstanceType=t2.nano", fleetOverride+"2.InstanceType=t2.small").
			Fails(launchDenied, "instance/*")
		s.fleet(user, "plain", kind, fleetOverride+"1.SubnetId="+s.subnet).Fails(launchDenied, s.subnet)
	}
	s.fleet(user, "plain", fleetOverride+"1.SubnetId="+s.otherSubnet+","+s.subnet).Fails(launchDenied, s.subnet)
	s.fleet(s.launcher("steady", denyLaunch("instance/*", `"StringEquals": {"ec2:InstanceMarketType": "spot"}`)), "plain",
		fleetTarget+"2 TargetCapacitySpecification.SpotTargetCapacity=1").Fails(launchDenied)

	// A launch that cannot be checked now must not wait until it becomes possible.
	s.template(user, "CreateLaunchTemplate", "later", "KeyName=later InstanceType=t2.small")
	s.fleet(user, "later").Fails("InvalidKeyPair.NotFound")
	const spec = "LaunchSpecification."
	large := spec + "InstanceType=t2.small " + spec + "ImageId=" + s.image
	launchCall(user, "RequestSpotInstances", large).Fails(launchDenied, "ec2:RunInstances")
	id := s.fleet(s.Root, "plain", fleetOverride+"1.InstanceType=t2.small").OK().Field("fleetId")
	launchCall(user, "ModifyFleet", "FleetId="+id, fleetTarget+"2").Fails(launchDenied, "ec2:RunInstances")
	launchCall(user, "ModifyFleet", "FleetId="+id, fleetTarget+"0").OK()

	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		m, err := ec2.Images.Get(ctx, tx, s.Root.Account, s.image)
		m.State = "failed" // the controller would make a pending one available
		return cmp.Or(err, ec2.Images.Put(ctx, tx, m))
	}))
	launchCall(user, "RequestSpotInstances", large).Fails("InvalidAMIID.Unavailable")
}

func TestChangedTemplateGainsFleetNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newLaunchSite(t)
		user := s.launcher("dev", denyLaunch("instance/*", onlyNano), passWebRole)
		s.template(user, "CreateLaunchTemplate", "shared", "IamInstanceProfile.Name=web")
		later := "ValidFrom=" + time.Now().Add(time.Minute).UTC().Format(time.RFC3339)
		users, roots := s.fleet(user, "shared", later).OK().Field("fleetId"), s.fleet(s.Root, "shared", later).OK().
			Field("fleetId")
		s.template(user, "CreateLaunchTemplateVersion", "shared", "IamInstanceProfile.Name=admin InstanceType=t2.small")
		time.Sleep(2 * time.Minute) // virtual
		launchCall(user, "DescribeFleetInstances", "FleetId="+users).OK("t2.nano")
		launchCall(user, "DescribeFleetHistory", "FleetId="+roots, "StartTime=2000-01-01T00:00:00Z").OK(launchDenied)
		launchCall(user, "ModifyFleet", "FleetId="+roots, fleetTarget+"2").Fails(launchDenied)

		// Scaling approves nothing new, even if the caller could pass the role.
		admin := s.launcher("admin", `"Effect": "Allow", "Action": "iam:PassRole", "Resource": "*"`)
		for n, c := range []*servicetest.Client{s.Root, admin} {
			launchCall(c, "ModifyFleet", "FleetId="+roots, fmt.Sprint(fleetTarget, n+2)).OK()
			launchCall(c, "ModifyFleet", "FleetId="+users, fmt.Sprint(fleetTarget, n+2)).OK()
		}
		time.Sleep(time.Minute)
		count := func() []int {
			return []int{s.instances("iam-instance-profile.name", "web"), s.instances("iam-instance-profile.name", "admin")}
		}
		if got := count(); !slices.Equal(got, []int{3, 0}) {
			t.Errorf("instances with web and admin = %d, want [3 0]", got)
		}
		const spec = "LaunchTemplateConfig.1.LaunchTemplateSpecification."
		launchCall(s.Root, "ModifyFleet", "FleetId="+roots, spec+"LaunchTemplateName=shared", spec+"Version=$Latest").OK()
		if got := count(); !slices.Equal(got, []int{3, 3}) {
			t.Errorf("after root's ModifyFleet, instances with web and admin = %d, want [3 3]", got)
		}
	})
}

func TestLaunchTokenGivesNoRights(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	owner, other := s.launcher("owner", passWebRole), s.launcher("other")
	const request = "ClientToken=once IamInstanceProfile.Name=web"
	id := s.run(owner, request).OK().Field("instanceId")
	s.run(owner, request).OK(id)
	s.run(other, request).Fails("IdempotentParameterMismatch")
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		e, _, err := iam.FindEntity(ctx, tx, owner.Account, iam.User, "owner")
		e.Inline["withdrawn"] = servicetest.Policy(denyLaunch("subnet/"+s.otherSubnet, ""))
		return cmp.Or(err, iam.Entities.Put(ctx, tx, e))
	}))
	s.run(owner, request).Fails(launchDenied)
}
