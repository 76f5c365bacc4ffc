package application

import (
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/net/balancer"
)

// wantTargets compares the addresses that the nodes of a load balancer use.
func (s *elbv2Site) wantTargets(name, want string) {
	s.t.Helper()
	var got []string
	for _, t := range s.config(name).Groups[0].Targets {
		got = append(got, t.Addr.String())
	}
	slices.Sort(got)
	s.equal(strings.Join(got, " "), s.expand(want))
}

func TestTargetGroups(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.run(`
		create = CreateTargetGroup VpcId=$vpc Port=80
		$create Name=web Protocol=HTTP -> $web $alb >HTTP1< >traffic-port< <HttpCode>200< TimeoutSeconds>5<
		$create Name=web Protocol=HTTP HealthCheckPath=/a -> DuplicateTargetGroupName
		$create Name=grpc Protocol=HTTP ProtocolVersion=GRPC -> <GrpcCode>12< >/AWS.ALB/healthcheck<
		$create Name=x Protocol=TCP TargetType=alb -> ValidationError alb
		$create Name=x Protocol=TCP ProtocolVersion=HTTP2 -> ValidationError version
		$create Name=x Protocol=GENEVE -> ValidationError GENEVE
		$create Name=x Protocol=UDP IpAddressType=ipv6 -> ValidationError IPv6

		modify = ModifyTargetGroup TargetGroupArn
		$modify=$web HealthCheckProtocol=TCP -> ValidationError protocol
		$modify=$web HealthCheckEnabled=false -> ValidationError true
		$modify=$web HealthCheckIntervalSeconds=5 -> ValidationError timeout
		$modify=$web HealthCheckPort=0 -> ValidationError port
		$modify=$web HealthCheckPath=@example.com/ -> ValidationError path
		$modify=$web HealthCheckPath=/%25zz -> ValidationError path
		$modify=$web Matcher.HttpCode=200-500 -> ValidationError 499
		$modify=$web Matcher.HttpCode=200, -> ValidationError matcher
		$modify=$web Matcher.GrpcCode=0 -> ValidationError GRPC
		$modify=$web Matcher.HttpCode=200,300-302 HealthCheckPort=81 HealthCheckPath=/up?a=b HealthyThresholdCount=3
		$modify=$tcp HealthCheckPath=/ -> ValidationError TCP
		$modify=$tcp HealthCheckProtocol=HTTP -> >200-399<
		$modify=$tcp HealthCheckProtocol=TCP -> !Matcher !HealthCheckPath`)
	s.equal(s.config("alb").Groups[0].Check, balancer.HealthCheck{Protocol: balancer.HTTP, Port: 81, Path: "/up?a=b",
		Codes: "200,300-302", Interval: 30 * time.Second, Timeout: 5 * time.Second, HealthyThreshold: 3,
		UnhealthyThreshold: 2})
}

func TestInstanceTargets(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.addHosts()
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "image", 1)
	s.Must(err)
	s.run(`
		launch = ec2:RunInstances MinCount=1 MaxCount=1 InstanceType=t2.nano ImageId=` + image.ID + `
		$launch SubnetId=$a -> i:=instanceId ip:=privateIpAddress
		$launch -> elsewhere:=instanceId
		target = TargetGroupArn=$web Targets.1.Id=$i`)
	s.wait("ec2:DescribeInstances InstanceId.1=$i", ">running<")
	s.wait("ec2:DescribeInstances InstanceId.1=$elsewhere", ">running<")
	s.run(`
		RegisterTargets $target Targets.2.Id=$elsewhere -> InvalidTarget $vpc
		RegisterTargets $target Targets.2.Id=i-12345678 -> InvalidTarget valid
		RegisterTargets $target Targets.2.Id=$ip -> ValidationError Instance
		DescribeTargetHealth $target -> >Target.NotRegistered<
		RegisterTargets $target Targets.2.Id=$i`)
	s.wait("DescribeTargetHealth $target", ">healthy<")
	s.wantTargets("alb", "$ip:80")

	before := s.config("alb")
	s.run(`
		DeregisterTargets $target
		DescribeTargetHealth $target -> >draining<`)
	s.equal(s.config("alb").Groups[0].Targets[0].Draining, true)
	s.run(`RegisterTargets $target`)
	s.equal(s.config("alb"), before)

	s.run(`
		ec2:StopInstances InstanceId.1=$i
		DescribeTargetHealth $target -> >unused< >Target.InvalidState<
		RegisterTargets $target Targets.1.Port=81 -> InvalidTarget running`)
	s.wantTargets("alb", "")
	s.run(modify("TargetGroup", "$web", "deregistration_delay.timeout_seconds=0") + `
		DeregisterTargets $target
		DeregisterTargets $target
		DescribeTargetHealth TargetGroupArn=$web -> !$i`)
}

// The simulated cloud has no network, so nothing is sent to these addresses.
func TestAddressTargets(t *testing.T) {
	s := newELBv2Site(t)
	s.run(`
		ec2:CreateNetworkInterface SubnetId=$a PrivateIpAddress=10.0.1.9`)
	s.withBalancers().run(`
		register = RegisterTargets TargetGroupArn=$tcp Targets.1.Id
		health = DescribeTargetHealth TargetGroupArn=$tcp Targets.1.Id
		all = Targets.1.AvailabilityZone=all`)
	for ip := range strings.FieldsSeq(`169.254.1.1 127.0.0.1 0.0.0.0 224.0.0.1 192.0.2.1 192.168.0.9 10.0.9.9 10.0.1.1
		10.0.1.2 10.0.1.255 ::ffff:10.0.1.9 ${a6}9 example.com`) {
		s.run("$register=" + ip + " $all -> ValidationError address")
	}
	s.run(`
		$register=10.0.1.9 Targets.1.AvailabilityZone=test-1b -> ValidationError test-1a
		$register=10.0.1.9 Targets.2.Id=10.0.2.9
		$health=10.0.2.9 -> >test-1b< >Target.NotInUse<
		ec2:DescribeNetworkInterfaces Filter.1.Name=description Filter.1.Value.1=*net/db* -> node:=privateIpAddress
		$register=$node
		$health=$node -> >Target.IpUnusable<
		ec2:CreateSubnet VpcId=$vpc AvailabilityZone=test-1a CidrBlock=10.0.3.0/24 -> c:=subnetId
		$register=10.0.3.9 Targets.1.Port=1`)
	s.wantTargets("nlb", "10.0.1.9:5432 10.0.3.9:1")
	s.run(`
		ec2:DeleteSubnet SubnetId=$c
		ec2:DescribeRouteTables Filter.1.Name=vpc-id Filter.1.Value.1=$vpc -> table:=routeTableId
		route = RouteTableId=$table DestinationCidrBlock
		ec2:CreateRoute $route=0.0.0.0/0 GatewayId=$igw
		ec2:CreateVpc CidrBlock=10.1.0.0/16 -> peer:=vpcId
		ec2:CreateSubnet VpcId=$peer CidrBlock=10.1.0.0/24
		ec2:CreateVpcPeeringConnection VpcId=$vpc PeerVpcId=$peer -> pcx:=vpcPeeringConnectionId
		$register=10.1.0.9 $all -> ValidationError peered
		ec2:AcceptVpcPeeringConnection VpcPeeringConnectionId=$pcx
		$register=10.1.0.9 -> ValidationError Availability
		$register=10.1.0.9 $all
		$health=10.1.0.9 -> >all< >Target.IpUnusable< $pcx $table
		` + modify("TargetGroup", "$tcp", "preserve_client_ip.enabled=true") + ` -> InvalidConfigurationRequest peered`)
	for _, step := range [][2]string{
		{"", ""},
		{"ec2:CreateRoute $route=10.1.0.0/16 VpcPeeringConnectionId=$pcx", " 10.1.0.9:5432"},
		{"ec2:CreateRoute $route=10.1.0.0/24 GatewayId=$igw", ""},
		{"ec2:DeleteRoute $route=10.1.0.0/24", " 10.1.0.9:5432"},
		{"ec2:DeleteVpcPeeringConnection VpcPeeringConnectionId=$pcx", ""},
	} {
		s.run(step[0])
		s.wantTargets("nlb", "10.0.1.9:5432"+step[1])
	}

	s.run(`
		CreateTargetGroup Name=v6 VpcId=$vpc Protocol=TCP Port=1 TargetType=ip IpAddressType=ipv6 -> six:=TargetGroupArn
		RegisterTargets TargetGroupArn=$six Targets.1.Id=fe80::9 $all -> ValidationError subnet
		RegisterTargets TargetGroupArn=$six Targets.1.Id=${a6}9
		SetIpAddressType LoadBalancerArn=$nlb IpAddressType=dualstack
		ModifyListener ListenerArn=$stream $forward=$six`)
	s.wantTargets("nlb", "[${a6}9]:1")
}
