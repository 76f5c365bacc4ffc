package ec2_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

// These tests make the calls of Kubernetes' controllers, and their retries, under the policies that they publish.

// tagList returns the parameters of tags such as "a=1 b=2".
func tagList(prefix, tags string) (form string) {
	for i, tag := range strings.Fields(tags) {
		key, value, _ := strings.Cut(tag, "=")
		form += fmt.Sprintf(" %s.%d.Key=%s %[1]s.%[2]d.Value=%[4]s", prefix, i+1, key, value)
	}
	return form
}

func tagSpecs(tags string, kinds ...string) (form string) {
	for i, kind := range kinds {
		spec := fmt.Sprint("TagSpecification.", i+1)
		form += " " + spec + ".ResourceType=" + kind + tagList(spec+".Tag", tags)
	}
	return form
}

// within puts a prefix before each word.
func within(prefix, words string) string {
	return " " + prefix + strings.Join(strings.Fields(words), " "+prefix)
}

func TestEBSCSIDriverPolicies(t *testing.T) {
	for _, name := range []string{"service-role/AmazonEBSCSIDriverPolicy", "AmazonEBSCSIDriverPolicyV2",
		"AmazonEBSCSIDriverEKSClusterScopedPolicy"} {
		withTeam(t, func(s *team) {
			u, node := s.root.AddUser("driver"), "InstanceId="+s.launch(tagged("instance", "eks:cluster-name", "demo"))
			s.root.Query("iam:AttachUserPolicy", "UserName", "driver", "PolicyArn", "arn:aws:iam::aws:policy/"+name).OK()
			s.root.Query("iam:TagUser", "UserName", "driver",
				"Tags.member.1.Key", "eks-cluster-name", "Tags.member.1.Value", "demo").OK()
			s.cloud.Release()
			do := func(action string, parameters ...string) *servicetest.Response {
				defer time.Sleep(time.Minute)
				return ask(u, action, parameters...)
			}
			const tags = "ebs.csi.aws.com/cluster=true ebs.csi.aws.com/cluster-name=demo"
			const disk = "AvailabilityZone=test-1a Size=4 VolumeType=gp3 Encrypted=true MultiAttachEnabled=false"
			create := disk + tagSpecs(tags+" CSIVolumeName=pvc", "volume")
			do("DescribeAvailabilityZones", "DryRun=true").Fails("DryRunOperation")
			id := do("CreateVolume", create, "ClientToken=a").OK().Field("volumeId")
			do("CreateVolume", create, "ClientToken=a").OK(id)
			volume := "VolumeId=" + id
			do("AttachVolume", volume, node, "Device=/dev/xvdaa").OK()
			snapshot := "SnapshotId=" + do("CreateSnapshot", volume, tagSpecs(tags, "snapshot")).OK().Field("snapshotId")
			do("CreateVolume", create, snapshot).OK()
			do("ModifyVolume", volume, "Size=5").OK()
			if !strings.HasPrefix(name, "service-role/") { // the oldest policy does not let the driver add tags
				do("CreateTags", "ResourceId.1="+id, tagList("Tag", "a=b")).OK()
			}
			do("DeleteTags", "ResourceId.1="+id, "Tag.1.Key=a").OK()
			for noun := range strings.FieldsSeq("Instances InstanceTypes Snapshots Volumes VolumesModifications VolumeStatus") {
				do("Describe" + noun).OK()
			}
			do("DetachVolume", volume, node).OK()
			do("DetachVolume", volume, node).Fails("IncorrectState")
			for action, parameter := range map[string]string{"DeleteVolume": volume, "DeleteSnapshot": snapshot} {
				ask(u, action, parameter).OK()
				if r := do(action, parameter); r.Code() == unauthorized {
					t.Errorf("%s: a retry during the deletion = %s", name, r.Body)
				}
				do(action, parameter).Fails("Invalid" + strings.TrimPrefix(action, "Delete") + ".NotFound")
			}
			do("DetachVolume", volume, node).Fails("InvalidVolume.NotFound")
			do("CreateVolume", create, snapshot).Fails("InvalidSnapshot.NotFound")

			do("CreateVolume", disk).Fails(unauthorized)
			do("DeleteVolume", "VolumeId="+ask(s.root, "CreateVolume", disk).OK().Field("volumeId")).Fails(unauthorized)
		})
	}
}

// allow returns a statement. Each argument is a list of words. A condition is "KEY=VALUE,VALUE", with the operator
// StringEquals, or StringLike for "*", unless it ends in "=OPERATOR".
func allow(actions, resources, conditions string) string {
	tests := map[string]map[string][]string{}
	for condition := range strings.FieldsSeq(conditions) {
		parts := strings.Split(strings.Replace(condition, "=*", "=*=StringLike", 1)+"=StringEquals", "=")
		if tests[parts[2]] == nil {
			tests[parts[2]] = map[string][]string{}
		}
		tests[parts[2]][parts[0]] = strings.Split(parts[1], ",")
	}
	text, _ := json.Marshal(map[string]any{"Effect": "Allow", "Action": strings.Fields(actions),
		"Resource": strings.Fields(resources), "Condition": tests})
	return string(text[1 : len(text)-1])
}

const (
	ownedTag, clusterTag = "kubernetes.io/cluster/demo=owned ", " eks:eks-cluster-name=demo"
	nodeTags             = ownedTag + "karpenter.sh/nodepool=*"
	profileTags          = ownedTag + "topology.kubernetes.io/region=test-1 karpenter.k8s.aws/ec2nodeclass=*"

	karpenterReads = "CapacityReservations Images Instances InstanceStatus InstanceTypeOfferings InstanceTypes " +
		"LaunchTemplates PlacementGroups SecurityGroups SpotPriceHistory Subnets"
)

// karpenterPolicy has the permissions of Karpenter's getting-started guide, for the services that eucad has.
func karpenterPolicy(account string) string {
	const ec2, launch = "arn:aws:ec2:test-1:*:", "ec2:RunInstances ec2:CreateFleet"
	has := func(tags string) string { return within("aws:ResourceTag/", tags) }
	sets := func(tags string) string { return within("aws:RequestTag/", tags+clusterTag) }
	created := within(ec2, "fleet/* instance/* volume/* network-interface/* launch-template/* spot-instances-request/*")
	profiles := "arn:aws:iam::" + account + ":instance-profile/*"
	return servicetest.Policy(
		allow(launch, within("arn:aws:ec2:test-1::", "image/* snapshot/*")+
			within(ec2, "security-group/* subnet/* capacity-reservation/* placement-group/*"), ""),
		allow(launch, ec2+"launch-template/*", has(nodeTags)),
		allow(launch+" ec2:CreateLaunchTemplate", created, sets(nodeTags)),
		allow("ec2:CreateTags", created, sets(nodeTags)+" ec2:CreateAction=RunInstances,CreateFleet,CreateLaunchTemplate"),
		allow("ec2:CreateTags", ec2+"instance/*", has(nodeTags)+sets("")+"=StringEqualsIfExists "+
			"aws:TagKeys=eks:eks-cluster-name,karpenter.sh/nodeclaim,Name=ForAllValues:StringEquals"),
		allow("ec2:TerminateInstances ec2:DeleteLaunchTemplate", within(ec2, "instance/* launch-template/*"), has(nodeTags)),
		allow(within("ec2:Describe", karpenterReads), "*", "aws:RequestedRegion=test-1"),
		allow("ssm:GetParameter", "arn:aws:ssm:test-1::parameter/aws/service/*", ""),
		allow("iam:PassRole", "arn:aws:iam::"+account+":role/node", "iam:PassedToService=ec2.amazonaws.com"),
		allow("iam:CreateInstanceProfile", profiles, sets(profileTags)),
		allow("iam:TagInstanceProfile", profiles, has(profileTags)+sets(profileTags)),
		allow("iam:AddRoleToInstanceProfile iam:RemoveRoleFromInstanceProfile iam:DeleteInstanceProfile", profiles,
			has(profileTags)),
		allow("iam:GetInstanceProfile", profiles, ""),
		allow("iam:ListInstanceProfiles", "*", ""))
}

func TestKarpenterPolicy(t *testing.T) {
	withTeam(t, func(s *team) {
		u, foreign := s.root.AddUser("karpenter"), s.launch()
		arn := s.root.Query("iam:CreatePolicy", "PolicyName", "p", "PolicyDocument", karpenterPolicy(u.Account)).OK()
		s.root.Query("iam:AttachUserPolicy", "UserName", "karpenter", "PolicyArn", arn.Field("Arn")).OK()
		s.root.Query("iam:CreateRole", "RoleName", "node", "AssumeRolePolicyDocument", servicetest.Policy(
			`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)).OK()
		s.cloud.Release()
		for noun := range strings.FieldsSeq(karpenterReads) {
			ask(u, "Describe"+noun).OK()
		}
		u.JSON("ssm:GetParameter", `{"Name": "/aws/service/eks/image_id"}`).Fails("ParameterNotFound")

		profile := func(verb, parameters string) *servicetest.Response {
			pairs := strings.Fields(strings.ReplaceAll("InstanceProfileName=nodes "+parameters, "=", " "))
			return u.Query("iam:"+verb+"InstanceProfile", pairs...)
		}
		tags := tagList("Tags.member", strings.Replace(profileTags, "*", "default", 1)+clusterTag)
		profile("Get", "").Fails("NoSuchEntity")
		profile("Create", "").Fails("AccessDenied")
		profile("Create", "Path=/karpenter/demo/"+tags).OK()
		profile("Create", "Path=/karpenter/demo/"+tags).Fails("EntityAlreadyExists")
		profile("AddRoleTo", "RoleName=node").OK()
		u.Query("iam:ListInstanceProfiles", "PathPrefix", "/karpenter/").OK(">nodes<")
		s.root.Query("iam:CreateInstanceProfile", "InstanceProfileName", "other").OK()
		profile("Tag", "InstanceProfileName=other"+tags).Fails("AccessDenied")

		karpenterNode(s, u, "on-demand", "OnDemandOptions.AllocationStrategy=lowest-price")
		karpenterNode(s, u, "spot", "SpotOptions.AllocationStrategy=price-capacity-optimized", "spot-instances-request")
		ask(u, "TerminateInstances", "InstanceId.1="+foreign).Fails(unauthorized)
		profile("RemoveRoleFrom", "RoleName=node").OK()
		profile("Delete", "").OK()
		profile("Get", "").Fails("NoSuchEntity")
	})
}

// karpenterNode launches and removes a node. Its launch template tags interfaces and the further kinds.
func karpenterNode(s *team, u *servicetest.Client, market, options string, kinds ...string) {
	tags := strings.Replace(nodeTags, "*", "default", 1) + clusterTag
	subnet, group := ask(u, "DescribeSubnets").Field("subnetId"), ask(u, "DescribeSecurityGroups").Field("groupId")
	const latest, noTemplate = "LaunchTemplateName=karpenter.k8s.aws/1 Version=$Latest",
		"InvalidLaunchTemplateName.NotFoundException"
	ask(u, "DescribeLaunchTemplates", "LaunchTemplateName.1=karpenter.k8s.aws/1").Fails(noTemplate)
	template := ask(u, "CreateLaunchTemplate", "LaunchTemplateName=karpenter.k8s.aws/1", tagSpecs(tags, "launch-template"),
		within("LaunchTemplateData.", "IamInstanceProfile.Name=nodes Monitoring.Enabled=false UserData=YQ== "+
			"EnclaveOptions.Enabled=false ImageId="+s.random["ami-#1"]+
			within("MetadataOptions.", "HttpEndpoint=enabled HttpProtocolIpv6=disabled HttpPutResponseHopLimit=1 "+
				"HttpTokens=required InstanceMetadataTags=disabled")+
			within("BlockDeviceMapping.1.", "DeviceName=/dev/xvdb Ebs.Encrypted=true Ebs.VolumeSize=20 Ebs.VolumeType=gp3")+
			within("NetworkInterface.1.", "DeviceIndex=0 Ipv6AddressCount=0 SecurityGroupId.1="+group)+
			tagSpecs(tags, append(kinds, "network-interface")...))).OK().Field("launchTemplateId")
	fleet := "Type=instant " + options + tagSpecs(tags, "instance", "volume", "fleet") +
		within("TargetCapacitySpecification.", "TotalTargetCapacity=1 DefaultTargetCapacityType="+market) +
		within("LaunchTemplateConfigs.1.", within("LaunchTemplateSpecification.", latest)+
			within("Overrides.1.", "InstanceType=t3.small ImageId="+s.random["ami-#1"]+" SubnetId="+subnet))
	if market == "on-demand" { // Karpenter validates its permissions with dry runs
		ask(u, "CreateFleet", fleet, "DryRun=true").Fails("DryRunOperation")
		ask(u, "RunInstances", "DryRun=true MinCount=1 MaxCount=1 InstanceType=t3.small", within("LaunchTemplate.", latest),
			within("NetworkInterface.1.", "DeviceIndex=0 SubnetId="+subnet),
			tagSpecs(tags, "instance", "volume", "network-interface")).Fails("DryRunOperation")
	}
	id := ask(u, "CreateFleet", fleet, "ClientToken="+market).OK("<item>i-").Body
	id = id[strings.Index(id, ">i-")+1:][:len("i-0123456789abcdef0")]
	ask(u, "CreateFleet", fleet, "ClientToken="+market).OK(id)
	claim := "ResourceId.1=" + id + tagList("Tag", "Name=node karpenter.sh/nodeclaim=a"+clusterTag)
	ask(u, "CreateTags", claim).OK()
	for range 2 {
		ask(u, "TerminateInstances", "InstanceId.1="+id).OK()
		time.Sleep(time.Minute)
	}
	time.Sleep(65 * time.Minute)
	ask(u, "TerminateInstances", "InstanceId.1="+id).Fails("InvalidInstanceID.NotFound")
	ask(u, "CreateTags", claim).Fails("InvalidInstanceID.NotFound")
	ask(u, "DeleteLaunchTemplate", "LaunchTemplateId="+template).OK()
	ask(u, "DeleteLaunchTemplate", "LaunchTemplateId="+template).Fails("InvalidLaunchTemplateId.NotFound")
	ask(u, "CreateFleet", fleet).Fails(noTemplate) // on this code, Karpenter creates the template again
}
