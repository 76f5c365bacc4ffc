package integration

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/scripts/tier"
)

func TestUnservedBalancingAndScaling(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		c.Stack("s").Start("CreateStack", `
Resources:
  Balancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties: {LoadBalancerAttributes: [{Key: waf.fail_open.enabled, Value: true}]}
  Targets: {Type: AWS::ElasticLoadBalancingV2::TargetGroup, Properties: {TargetType: alb}}
  Listener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      {LoadBalancerArn: !Ref Balancer, Protocol: HTTPS, SslPolicy: FIPS, DefaultActions: [{Type: jwt-validation}]}
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties: {MinSize: 1, MaxSize: 1, HealthCheckType: EBS, LaunchTemplate: {LaunchTemplateId: x, Version: $Latest}}
  Alarm: {Type: AWS::CloudWatch::Alarm, Properties: {OKActions: ["arn:aws:ssm:test-1:1:opsitem:3"]}}
  Record: {Type: AWS::Route53::RecordSet, Properties: {Name: a.b, Type: A, GeoLocation: {CountryCode: DE}}}
  Certificate: {Type: AWS::CertificateManager::Certificate, Properties: {DomainName: a.b, ValidationMethod: EMAIL}}
`).Fails("ValidationError", "waf.fail_open.enabled", "TargetType", "SslPolicy", "jwt-validation", "HealthCheckType",
			"LatestVersionNumber", "OKActions", "GeoLocation", "ValidationMethod")
	})
}

// Each of these creations would succeed in the service, with the other stack's resource.
func TestBalancingAndDNSAdoptNothing(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const (
			vpc     = "  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}\n"
			zone    = "  Zone: {Type: AWS::Route53::HostedZone, Properties: {Name: example.org}}\n"
			targets = "  Targets: {Type: AWS::ElasticLoadBalancingV2::TargetGroup, Properties: " +
				"{Name: web, Protocol: HTTP, Port: 80, VpcId: %s}}\n"
			alarm = "  Alarm: {Type: AWS::CloudWatch::CompositeAlarm, Properties: {AlarmName: a, AlarmRule: 'FALSE'}}\n"
			board = "  Board: {Type: AWS::CloudWatch::Dashboard, Properties: " +
				`{DashboardName: a, DashboardBody: '{"widgets": []}'}}` + "\n"
			records = "  Records: {Type: AWS::Route53::RecordSetGroup, Properties: {HostedZoneId: %s, RecordSets: " +
				"[{Name: %s.example.org, Type: A, TTL: 1, ResourceRecords: [192.0.2.1]}]}}\n"
		)
		owner := c.Stack("owner").Create("Resources:\n" + vpc + zone + fmt.Sprintf(targets, "!Ref Vpc") + alarm + board +
			fmt.Sprintf(records, "!Ref Zone", "taken"))
		zoneID, before := owner.PhysicalID("Zone"), c.Inventory(c.Root)
		taken := fmt.Sprintf(records, zoneID, "taken")
		for _, resource := range []string{fmt.Sprintf(targets, owner.PhysicalID("Vpc")), alarm, board, taken} {
			s := c.Stack("other")
			s.Start("CreateStack", "Resources:\n"+resource).OK()
			s.Expect("ROLLBACK_COMPLETE", "already exists").Delete()
		}
		s := c.Stack("other").Create("Resources:\n" + fmt.Sprintf(records, zoneID, "free"))
		s.Start("UpdateStack", "Resources:\n"+taken).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "already exists").ExpectInSync().Delete()
		owner.ExpectInSync()
		c.ExpectInventory(before)
	})
}

func TestGroupThatCannotLaunch(t *testing.T) {
	tier.Require(t, tier.Long)
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `
Parameters: {Image: {Type: String}, Size: {Type: Number}, Protection: {Type: String}}
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Small: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/28}}
  Launch: {Type: AWS::AutoScaling::LaunchConfiguration, Properties: {ImageId: !Ref Image, InstanceType: t3.nano}}
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties:
      {MinSize: 0, MaxSize: 12, DesiredCapacity: !Ref Size, LaunchConfigurationName: !Ref Launch,
       VPCZoneIdentifier: [!Ref Small], DeletionProtection: !Ref Protection}
`
		args := []string{"Image=" + c.Image, "Protection=prevent-all-deletion"}
		s := c.Stack("s").Create(template, append(args, "Size=1")...)
		s.Start("UpdateStack", template, append(args, "Size=12")...).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "Group did not stabilize", "InsufficientFreeAddressesInSubnet")
		s.Call("DeleteStack").OK()
		s.Expect("DELETE_FAILED", "deletion protection")
		c.Root.Query("autoscaling:DescribeAutoScalingGroups").OK("<DesiredCapacity>1<", "InService")
	})
}

// Drift detection ignores what a template does not declare, so TestTypes cannot see whether a removal resets it.
func TestRemovedBalancingAndScalingProperties(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	type read struct{ action, member, resource, has, lacks string }
	for name, reads := range map[string][]read{
		"autoscaling": {
			{"autoscaling:DescribeAutoScalingGroups", "AutoScalingGroupNames.member.1", "Group",
				"<DefaultCooldown>300< <HealthCheckType>EC2< >Default<",
				"DefaultInstanceWarmup InstanceMaintenancePolicy MaxInstanceLifetime GroupMaxSize"},
			{"autoscaling:DescribeAutoScalingGroups", "AutoScalingGroupNames.member.1", "Mixed",
				"<OnDemandBaseCapacity>0<", "t3.small :targetgroup/"},
			{"autoscaling:DescribeNotificationConfigurations", "AutoScalingGroupNames.member.1", "Group", "", "TopicARN"},
			{"autoscaling:DescribeLifecycleHooks", "AutoScalingGroupName", "Mixed", "first", "note"},
			{"autoscaling:DescribeLifecycleHooks", "AutoScalingGroupName", "Named", "ABANDON", ""},
			{"autoscaling:DescribeWarmPool", "AutoScalingGroupName", "Named", "", "MaxGroupPreparedCapacity >true<"}},
		"elbv2": {
			{"elbv2:DescribeLoadBalancerAttributes", "LoadBalancerArn", "Application", ">60<", ">30<"},
			{"elbv2:DescribeTargetGroups", "TargetGroupArns.member.1", "Web", ">/< >200<", ""},
			{"elbv2:DescribeTargetGroups", "TargetGroupArns.member.1", "Stream", "", ">HTTP<"},
			{"elbv2:DescribeListeners", "ListenerArns.member.1", "Listener", "ELBSecurityPolicy-2016-08", ""},
			{"elbv2:DescribeListenerAttributes", "ListenerArn", "Listener", ">true<", ">false<"}},
		"elb": {
			{"elb:DescribeLoadBalancers", "LoadBalancerNames.member.1", "Balancer", "TCP:8080 >default<",
				"InstanceId >app< >proxy< <LoadBalancerPort>25<"},
			{"elb:DescribeLoadBalancerAttributes", "LoadBalancerName", "Balancer", ">300<", ">true<"}},
		"route53": {
			{"", "/2013-04-01/healthcheck/", "Check", "<Port>80<", "IPAddress ResourcePath"},
			{"", "/2013-04-01/hostedzone/", "Zone", "", "Comment"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfntest.Simulate(t, func(c *cfntest.Cloud) {
				text, err := os.ReadFile("testdata/types/" + name + ".yaml")
				c.Must(err)
				f := newFixture(c.T, name, string(text))
				s := c.Stack("s").Create(f.text, f.args(c, 1)...).Update(f.text, f.args(c, 2)...)
				for _, r := range reads {
					var body string
					if id := s.PhysicalID(r.resource); r.action == "" {
						body = c.Root.REST("route53", http.MethodGet, r.member+id, "").OK(strings.Fields(r.has)...).Body
					} else {
						body = c.Root.Query(r.action, r.member, id).OK(strings.Fields(r.has)...).Body
					}
					for text := range strings.FieldsSeq(r.lacks) {
						if strings.Contains(body, text) {
							c.T.Errorf("%s still has %s: %s", r.resource, text, body)
						}
					}
				}
			})
		})
	}
}
