package ec2_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

const (
	allowAll     = `"Effect": "Allow", "Action": "*", "Resource": "*"`
	unauthorized = "UnauthorizedOperation"
)

// when returns a statement on all resources with one condition.
func when(effect, action, operator, key, value string) string {
	return fmt.Sprintf(`"Effect": %q, "Action": %q, "Resource": "*", "Condition": {%q: {%q: %q}}`,
		effect, action, operator, key, value)
}

// ask calls an action with parameters such as "VpcId=vpc-1".
func ask(c *servicetest.Client, action string, parameters ...string) *servicetest.Response {
	var pairs []string
	for p := range strings.FieldsSeq(strings.Join(parameters, " ")) {
		name, value, _ := strings.Cut(p, "=")
		pairs = append(pairs, name, value)
	}
	return c.Query("ec2:"+action, pairs...)
}

func tagged(kind, key, value string) string {
	const spec = " TagSpecification.1."
	return spec + "ResourceType=" + kind + spec + "Tag.1.Key=" + key + spec + "Tag.1.Value=" + value
}

// A team is an account with two nodes and an image, whose root user adds users.
type team struct {
	*site
	root  *servicetest.Client
	users int
}

func withTeam(t *testing.T, test func(s *team)) {
	play(t, func(t *testing.T, c *site) {
		test(&team{site: c, root: servicetest.RootOf(t, c.cloud, c.account["alice"])})
	})
}

func (s *team) user(statements ...string) *servicetest.Client {
	s.users++
	return s.root.AddUser(fmt.Sprint("user", s.users), servicetest.Policy(statements...))
}

func (s *team) launch(parameters ...string) string {
	id := ask(s.root, "RunInstances", append(parameters, "InstanceType=t2.micro MinCount=1 MaxCount=1",
		"ImageId="+s.random["ami-#1"])...).OK().Field("instanceId")
	s.settle()
	return id
}

func TestAccessByTag(t *testing.T) {
	withTeam(t, func(s *team) {
		blue, red := s.launch(tagged("instance", "team", "blue")), s.launch(tagged("instance", "team", "red"))
		u := s.user(when("Allow", "ec2:*", "StringEquals", "ec2:ResourceTag/Team", "blue"))
		ask(u, "StopInstances", "DryRun=true InstanceId.1="+blue).Fails("DryRunOperation")
		ask(u, "StopInstances", "DryRun=true InstanceId.1="+red).Fails(unauthorized)
		ask(u, "StopInstances", "InstanceId.1="+blue, "InstanceId.2="+red).
			Fails(unauthorized, "arn:aws:ec2:test-1:"+u.Account+":instance/"+red)
		ask(s.root, "DescribeInstances", "InstanceId.1="+blue).OK("<name>running<")
		ask(u, "StopInstances", "InstanceId.1=i-00000000").Fails("InvalidInstanceID.NotFound")
		ask(u, "DescribeInstances").Fails(unauthorized)

		// A user cannot tag a resource into reach.
		ask(u, "CreateTags", "Tag.1.Key=team Tag.1.Value=blue ResourceId.1="+red).Fails(unauthorized)
		ask(u, "CreateTags", "Tag.1.Key=note ResourceId.1="+blue).OK()
		ask(u, "StopInstances", "InstanceId.1="+blue).OK("stopping")
	})
}

func TestMissingResources(t *testing.T) {
	withTeam(t, func(s *team) {
		unlessBlue := when("Deny", "ec2:*", "StringNotEquals", "aws:ResourceTag/team", "blue")
		allowed := []*servicetest.Client{s.user(allowAll, unlessBlue),
			s.user(when("Allow", "ec2:*", "StringEquals", "aws:ResourceTag/team", "blue"))}
		denied := s.user(unlessBlue)
		for _, call := range []string{"DeleteLaunchTemplate LaunchTemplateId=lt-#", "DeleteVolume VolumeId=vol-#",
			"DeleteLaunchTemplate LaunchTemplateName=gone", "DeleteSnapshot SnapshotId=snap-#", "DeleteVpc VpcId=vpc-#",
			"DeregisterImage ImageId=ami-#", "DeleteSecurityGroup GroupName=gone", "DeleteSecurityGroup GroupId=sg-#",
			"DeletePlacementGroup GroupName=gone", "ReleaseAddress AllocationId=eipalloc-#",
			"DisassociateAddress AssociationId=eipassoc-#", "DisassociateRouteTable AssociationId=rtbassoc-#",
			"DetachNetworkInterface AttachmentId=eni-attach-#", "DisassociateVpcCidrBlock AssociationId=vpc-cidr-assoc-#",
			"DisassociateSubnetCidrBlock AssociationId=subnet-cidr-assoc-#", "DeleteNatGateway NatGatewayId=nat-#",
			"DeleteInternetGateway InternetGatewayId=igw-#", "CreateTags Tag.1.Key=a ResourceId.1=i-#",
			"RunInstances MinCount=1 MaxCount=1 LaunchTemplate.LaunchTemplateName=gone",
		} {
			action, parameters, _ := strings.Cut(strings.Replace(call, "#", "0123456789abcdef0", 1), " ")
			want := ask(s.root, action, parameters).Code()
			for _, u := range allowed {
				if got := ask(u, action, parameters).Code(); got != want || got == "" {
					t.Errorf("%s = %q, want the error that root gets: %q", call, got, want)
				}
			}
			ask(denied, action, parameters).Fails(unauthorized)
		}
	})
}

func TestARNKey(t *testing.T) {
	withTeam(t, func(s *team) {
		own, other := s.launch(), s.launch()
		u := s.user(when("Allow", "ec2:TerminateInstances", "StringEquals", "aws:ARN",
			"arn:aws:ec2:test-1:${aws:PrincipalAccount}:instance/"+own))
		ask(u, "TerminateInstances", "InstanceId.1="+own, "InstanceId.2="+other).Fails(unauthorized, other)
		ask(u, "TerminateInstances", "InstanceId.1="+own).OK()
	})
}

func TestTagOnCreation(t *testing.T) {
	withTeam(t, func(s *team) {
		const volume = "AvailabilityZone=test-1a Size=1"
		create := when("Allow", "ec2:CreateVolume", "StringEquals", "aws:RequestTag/team", "blue")
		ask(s.user(create), "CreateVolume", volume, tagged("volume", "team", "blue")).Fails(unauthorized, "ec2:CreateTags")

		u := s.user(create, when("Allow", "ec2:CreateTags", "StringEquals", "ec2:CreateAction", "CreateVolume"))
		ask(u, "CreateVolume", volume).Fails(unauthorized, ":volume/*")
		ask(u, "CreateVolume", volume, tagged("volume", "team", "red")).Fails(unauthorized)
		id := ask(u, "CreateVolume", volume, tagged("volume", "team", "blue"), "ClientToken=one").OK().Field("volumeId")
		ask(u, "CreateTags", "Tag.1.Key=team Tag.1.Value=red ResourceId.1="+id).Fails(unauthorized)

		// Another user's client token does not return that user's answer.
		ask(s.user(when("Allow", "ec2:*", "StringEquals", "aws:RequestTag/team", "red")), "CreateVolume", volume,
			tagged("volume", "team", "blue"), "ClientToken=one").Fails(unauthorized)
		ask(u, "CreateVolume", volume, tagged("volume", "team", "blue"), "ClientToken=one").OK(id)
	})
}

func TestDeleteAllTags(t *testing.T) {
	withTeam(t, func(s *team) {
		id := ask(s.root, "CreateInternetGateway", tagged("internet-gateway", "team", "blue")).Field("internetGatewayId")
		only := s.user(when("Allow", "ec2:DeleteTags", "ForAllValues:StringEquals", "aws:TagKeys", "note"))
		except := s.user(allowAll, when("Deny", "ec2:DeleteTags", "ForAnyValue:StringEquals", "aws:TagKeys", "team"))
		for _, u := range []*servicetest.Client{only, except} {
			ask(u, "DeleteTags", "ResourceId.1="+id).Fails(unauthorized)
			ask(u, "DeleteTags", "Tag.1.Key=team ResourceId.1="+id).Fails(unauthorized)
			ask(u, "DeleteTags", "Tag.1.Key=note ResourceId.1="+id).OK()
		}
		ask(s.root, "DeleteTags", "Tag.1.Key=team ResourceId.1="+id).OK()
		ask(s.root, "CreateTags", "Tag.1.Key=note ResourceId.1="+id).OK()
		ask(only, "DeleteTags", "ResourceId.1="+id).OK()
	})
}

// TestIndirectNames denies one resource at a time by its tag, and names it in every way but its ID.
func TestIndirectNames(t *testing.T) {
	withTeam(t, func(s *team) {
		create := func(field, action string, parameters ...string) string {
			return ask(s.root, action, parameters...).OK().Field(field)
		}
		instance := s.launch()
		i := ask(s.root, "DescribeInstances")
		vpc, subnet, volume := i.Field("vpcId"), i.Field("subnetId"), i.Field("volumeId")
		group := create("groupId", "CreateSecurityGroup", "GroupName=web GroupDescription=web")
		address, table := ask(s.root, "AllocateAddress"), create("routeTableId", "CreateRouteTable", "VpcId="+vpc)
		allocation, ip := address.Field("allocationId"), address.Field("publicIp")
		association := create("associationId", "AssociateAddress", "PublicIp="+ip, "InstanceId="+instance)
		routing := create("associationId", "AssociateRouteTable", "RouteTableId="+table, "SubnetId="+subnet)
		acls := ask(s.root, "DescribeNetworkAcls", "Filter.1.Name=association.subnet-id Filter.1.Value.1="+subnet)
		aclSubnet := acls.Field("subnetId")
		eni := create("networkInterfaceId", "CreateNetworkInterface", "SubnetId="+subnet)
		attachment := create("attachmentId", "AttachNetworkInterface", "DeviceIndex=1 NetworkInterfaceId="+eni,
			"InstanceId="+instance)
		block := create("associationId", "AssociateVpcCidrBlock", "CidrBlock=172.30.0.0/16 VpcId="+vpc)
		u := s.user(allowAll, when("Deny", "ec2:*", "StringEquals", "aws:ResourceTag/locked", "yes"))
		for _, tt := range []struct{ id, action, parameters string }{
			{group, "DeleteSecurityGroup", "GroupName=web"},
			{group, "DeleteSecurityGroup", "GroupName=" + group},
			{group, "AuthorizeSecurityGroupIngress", "GroupName=web IpProtocol=-1 CidrIp=10.0.0.0/8"},
			{i.Field("groupId"), "CreateNetworkInterface", "SubnetId=" + subnet},
			{vpc, "CreateSecurityGroup", "GroupName=other GroupDescription=other"},
			{vpc, "DisassociateVpcCidrBlock", "AssociationId=" + block},
			{create("keyPairId", "CreateKeyPair", "KeyName=k KeyType=ed25519"), "DeleteKeyPair", "KeyName=k"},
			{create("groupId", "CreatePlacementGroup", "GroupName=p"), "DeletePlacementGroup", "GroupName=p"},
			{create("launchTemplateId", "CreateLaunchTemplate", "LaunchTemplateName=web LaunchTemplateData.KeyName=k"),
				"DeleteLaunchTemplate", "LaunchTemplateName=web"},
			{allocation, "DisassociateAddress", "PublicIp=" + ip},
			{allocation, "DisassociateAddress", "AssociationId=" + association},
			{i.Field("networkInterfaceId"), "DisassociateAddress", "PublicIp=" + ip},
			{table, "DisassociateRouteTable", "AssociationId=" + routing},
			{subnet, "ReplaceRouteTableAssociation", "RouteTableId=" + table + " AssociationId=" + routing},
			{aclSubnet, "ReplaceNetworkAclAssociation",
				"NetworkAclId=" + acls.Field("networkAclId") + " AssociationId=" + acls.Field("networkAclAssociationId")},
			{eni, "DetachNetworkInterface", "AttachmentId=" + attachment},
			{instance, "DetachNetworkInterface", "AttachmentId=" + attachment},
			{instance, "DetachVolume", "VolumeId=" + volume},
			{volume, "CreateSnapshots", "InstanceSpecification.InstanceId=" + instance},
			{s.random["snap-#1"], "CopySnapshot", "SourceRegion=test-1 SourceSnapshotId=" + s.random["snap-#1"]},
		} {
			if r := ask(u, tt.action, tt.parameters, "DryRun=true"); r.Code() == unauthorized {
				s.t.Errorf("%s %s is denied before %s is locked: %s", tt.action, tt.parameters, tt.id, r.Body)
			}
			ask(s.root, "CreateTags", "Tag.1.Key=locked Tag.1.Value=yes ResourceId.1="+tt.id).OK()
			ask(u, tt.action, tt.parameters).Fails(unauthorized, "explicit deny")
			ask(s.root, "DeleteTags", "ResourceId.1="+tt.id).OK()
		}
	})
}

func TestConditionKeys(t *testing.T) {
	withTeam(t, func(s *team) {
		instance := "InstanceId=" + s.launch()
		volume := ask(s.root, "DescribeVolumes").Field("volumeId")
		ask(s.root, "CreateTags", "Tag.1.Key=team Tag.1.Value=red ResourceId.1="+volume).OK()
		snapshot, image := "SnapshotId="+s.random["snap-#1"], "ImageId="+s.random["ami-#1"]
		const zone, friend = "AvailabilityZone=test-1a", "111111111111"
		share := snapshot + " CreateVolumePermission.Add.1.UserId=" + friend
		key := s.root.JSON("kms:CreateKey", `{}`).OK().Field("Arn")
		snapshots := "InstanceSpecification." + instance
		for _, tt := range []struct{ operator, key, value, action, allowed, denied string }{
			{"NumericGreaterThan", "ec2:VolumeSize", "1", "CreateVolume", zone + " Size=1", zone + " Size=2"},
			{"StringEquals", "ec2:VolumeType", "gp2", "CreateVolume", zone + " Size=1 VolumeType=gp3", zone + " Size=1"},
			{"Bool", "ec2:Encrypted", "false", "CreateVolume", zone + " Size=1 Encrypted=true", zone + " Size=1"},
			{"ArnNotEquals", "ec2:KmsKeyId", key, "CreateVolume",
				zone + " Size=1 Encrypted=true KmsKeyId=" + key[strings.Index(key, "/")+1:], zone + " Size=1 Encrypted=true"},
			{"StringEquals", "ec2:Attribute/InstanceType", "t2.large", "ModifyInstanceAttribute",
				instance + " InstanceType.Value=t2.small", instance + " Attribute=instanceType Value=t2.large"},
			{"StringEquals", "ec2:Attribute/DisableApiStop", "false", "ModifyInstanceAttribute",
				instance + " DisableApiStop.Value=true", instance + " Attribute=disableApiStop Value=0"},
			{"StringNotEquals", "ec2:Attribute", "HttpTokens", "ModifyInstanceMetadataOptions",
				instance + " HttpTokens=required", instance + " HttpTokens=required HttpEndpoint=disabled"},
			{"StringEquals", "ec2:Attribute", "LaunchPermission", "ModifyImageAttribute",
				image + " Description.Value=a", image + " OperationType=add UserGroup.1=all"},
			{"StringEquals", "ec2:Attribute/HttpTokens", "optional", "ModifyInstanceMetadataDefaults",
				"HttpTokens=required", "HttpTokens=optional"},
			{"StringEquals", "ec2:Add/group", "all", "ModifySnapshotAttribute",
				share, snapshot + " OperationType=add UserGroup.1=all"},
			{"StringNotEquals", "ec2:Add/userId", friend, "ModifySnapshotAttribute",
				share, share + " CreateVolumePermission.Add.2.UserId=222222222222"},
			{"StringEquals", "aws:RequestTag/team", "red", "CreateSnapshots",
				snapshots, snapshots + " CopyTagsFromSource=volume"},
			{"ArnLike", "ec2:ParentVolume", "arn:aws:ec2:*:*:volume/" + volume, "CreateSnapshot",
				"VolumeId=vol-00000000", "VolumeId=" + volume},
		} {
			u := s.user(allowAll, when("Deny", "ec2:*", tt.operator, tt.key, tt.value))
			if r := ask(u, tt.action, tt.allowed, "DryRun=true"); r.Code() == unauthorized {
				s.t.Errorf("%s %s is denied by %s: %s", tt.action, tt.allowed, tt.key, r.Body)
			}
			ask(u, tt.action, tt.denied).Fails(unauthorized, "explicit deny")
		}
	})
}

func TestResourceARNs(t *testing.T) {
	withTeam(t, func(s *team) {
		u, account := s.user(`"Effect": "Allow", "Action": "s3:*", "Resource": "*"`), s.root.Account
		key := ask(s.root, "CreateKeyPair", "KeyName=k KeyType=ed25519").Field("keyPairId")
		ask(u, "DeleteKeyPair", "KeyPairId="+key).Fails(unauthorized, account+":key-pair/k ")
		ask(u, "CreateKeyPair", "KeyName=new").Fails(unauthorized, account+":key-pair/new ")
		ask(u, "DeleteSnapshot", "SnapshotId=snap-00000000").Fails(unauthorized, "test-1::snapshot/snap-00000000 ")
		ask(u, "DeregisterImage", "ImageId=ami-00000000").Fails(unauthorized, "test-1::image/ami-00000000 ")

		// The owner of a shared image is the resource's account.
		bob := servicetest.RootOf(s.t, s.cloud, s.account["bob"])
		other := bob.AddUser("a", servicetest.Policy(when("Allow", "ec2:*", "StringEquals", "aws:ResourceAccount",
			bob.Account)))
		ask(other, "CreateTags", "Tag.1.Key=a ResourceId.1="+s.random["ami-#1"]).Fails(unauthorized)
	})
}

func TestDeregisterImageKeepsDeniedSnapshots(t *testing.T) {
	withTeam(t, func(s *team) {
		u := s.user(`"Effect": "Allow", "Action": "ec2:DeregisterImage", "Resource": "*"`)
		ask(u, "DeregisterImage", "DeleteAssociatedSnapshots=true ImageId="+s.random["ami-#1"]).OK("missing-permissions")
		ask(s.root, "DescribeSnapshots", "SnapshotId.1="+s.random["snap-#1"]).OK()
	})
}

// TestRequestsWithoutParameters checks that authorization changes no answer to an allowed user's empty request.
func TestRequestsWithoutParameters(t *testing.T) {
	withTeam(t, func(s *team) {
		u := s.user(allowAll)
		for _, service := range s.cloud.FrontEnd().Services() {
			if service.SDKID != "ec2" {
				continue
			}
			for _, action := range service.Served() {
				if slices.Contains(launches, action) {
					continue
				}
				if got, want := ask(u, action, "DryRun=true"), ask(s.root, action, "DryRun=true"); got.Code() != want.Code() {
					s.t.Errorf("%s as a user = %s, want %s as for root", action, got.Body, want.Code())
				}
			}
		}
	})
}
