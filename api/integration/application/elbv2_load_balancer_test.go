package application

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/module/elb"
)

func TestLoadBalancers(t *testing.T) {
	newELBv2Site(t).withBalancers().run(`
		both = Subnets.1=$b Subnets.2=$a
		CreateLoadBalancer Name=web $both -> $alb >provisioning< >internet-facing< .test-1.elb. >sg-
		CreateLoadBalancer Name=web $both Scheme=internal -> DuplicateLoadBalancerName
		CreateLoadBalancer Name=web $both Tags.1.Key=new -> DuplicateLoadBalancerName
		CreateLoadBalancer Name=WEB $both Type=network -> DuplicateLoadBalancerName
		CreateLoadBalancer Name=a.b $both -> ValidationError hyphen
		CreateLoadBalancer Name=Internal-x $both -> ValidationError internal-
		CreateLoadBalancer Name=x $both Type=gateway -> ValidationError Gateway
		CreateLoadBalancer Name=x $both IpAddressType=dualstack-without-public-ipv4 -> ValidationError support
		CreateLoadBalancer Name=x $both SecurityGroups.1=sg-1 -> InvalidSecurityGroup
		CreateLoadBalancer Name=x Subnets.1=$a -> ValidationError two
		CreateLoadBalancer Name=x $both Subnets.3=subnet-1 -> SubnetNotFound
		CreateLoadBalancer Name=x -> ValidationError subnet

		DescribeLoadBalancers PageSize=1 -> $alb !$nlb next:=NextMarker
		DescribeLoadBalancers PageSize=1 Marker=$next -> $nlb !$alb !NextMarker !SecurityGroups
		DescribeLoadBalancers Names.1=db -> $nlb !$alb
		DescribeLoadBalancers Names.1=db Names.2=none -> LoadBalancerNotFound
		DescribeLoadBalancers LoadBalancerArns.1=$web -> ValidationError ARN
		DescribeCapacityReservation LoadBalancerArn=$alb -> !CapacityUnits

		protect = ModifyLoadBalancerAttributes LoadBalancerArn=$alb Attributes.1.Key=deletion_protection.enabled
		$protect Attributes.1.Value=true
		DeleteLoadBalancer LoadBalancerArn=$alb -> OperationNotPermitted
		$protect Attributes.1.Value=false
		CreateRule ListenerArn=$listener Priority=1 $path=/ $deny -> rule:=RuleArn
		DeleteTargetGroup TargetGroupArn=$web -> ResourceInUse
		ec2:DeleteSubnet SubnetId=$b -> DependencyViolation
		DeleteLoadBalancer LoadBalancerArn=$alb
		DeleteLoadBalancer LoadBalancerArn=$alb
		DescribeListeners ListenerArns.1=$listener -> ListenerNotFound
		DescribeRules RuleArns.1=$rule -> RuleNotFound
		DescribeTargetGroups Names.1=web -> <LoadBalancerArns/>
		DeleteTargetGroup TargetGroupArn=$web
		DeleteTargetGroup TargetGroupArn=$web
		ec2:DeleteSubnet SubnetId=$b`)
}

func TestOneZoneCloud(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	subnet := root.Query("ec2:DescribeSubnets").OK().Field("subnetId")
	root.Query("elbv2:CreateLoadBalancer", "Name", "web", "Subnets.member.1", subnet).OK("<Type>application<")
}

func TestNetworks(t *testing.T) {
	newELBv2Site(t).withBalancers().run(`
		ec2:AllocateAddress -> eip:=allocationId public:=publicIp
		m = SubnetMappings.1
		create = CreateLoadBalancer Type=network $m.SubnetId=$b
		$create Name=x $m.AllocationId=$eip Scheme=internal -> ValidationError Elastic
		$create Name=x $m.AllocationId=eipalloc-12345678 -> AllocationIdNotFound
		$create Name=x $m.PrivateIPv4Address=10.0.1.9 Scheme=internal -> InvalidConfigurationRequest range
		$create Name=x $m.IPv6Address=${b6}9 -> ValidationError dualstack
		$create Name=v6 $m.IPv6Address=${b6}9 IpAddressType=dualstack Scheme=internal -> >${b6}9< >internal-v6-
		$create Name=fixed $m.AllocationId=$eip -> $eip >$public< static:=LoadBalancerArn
		$create Name=fixed $m.AllocationId=$eip -> $static
		$create Name=x $m.AllocationId=$eip -> ResourceInUse
		SetSubnets LoadBalancerArn=$static Subnets.1=$a Subnets.2=$b -> $a $eip
		SetSubnets LoadBalancerArn=$static $m.SubnetId=$a $m.AllocationId=$eip -> InvalidConfigurationRequest remove
		SetSubnets LoadBalancerArn=$static Subnets.1=$a -> !$b
		ec2:ReleaseAddress AllocationId=$eip

		ec2:CreateSubnet VpcId=$vpc AvailabilityZone=test-1a CidrBlock=10.0.3.0/24 -> c:=subnetId
		SetSubnets LoadBalancerArn=$alb Subnets.1=$a Subnets.2=$c -> InvalidConfigurationRequest same
		SetSubnets LoadBalancerArn=$alb Subnets.1=$a -> ValidationError two
		SetIpAddressType LoadBalancerArn=$alb IpAddressType=dualstack
		SetSubnets LoadBalancerArn=$alb Subnets.1=$b Subnets.2=$c -> ValidationError IPv6
		CreateTargetGroup Name=v6 VpcId=$vpc Protocol=HTTP Port=80 IpAddressType=ipv6 -> six:=TargetGroupArn
		ModifyListener ListenerArn=$listener $forward=$six
		SetIpAddressType LoadBalancerArn=$alb IpAddressType=ipv4 -> InvalidConfigurationRequest $six

		ec2:CreateSecurityGroup VpcId=$vpc GroupName=web GroupDescription=web -> sg:=groupId
		SetSecurityGroups LoadBalancerArn=$nlb SecurityGroups.1=$sg -> InvalidConfigurationRequest without
		SetSecurityGroups LoadBalancerArn=$alb SecurityGroups= -> ValidationError least
		SetSecurityGroups LoadBalancerArn=$alb SecurityGroups.1=$sg -> $sg
		ec2:DescribeNetworkInterfaces Filter.1.Name=group-id Filter.1.Value.1=$sg -> app/web <ipv6Address>
		ec2:DeleteSecurityGroup GroupId=$sg -> DependencyViolation

		ec2:CreateVpc CidrBlock=10.1.0.0/16 -> closed:=vpcId
		ec2:CreateSubnet VpcId=$closed CidrBlock=10.1.0.0/24 -> d:=subnetId
		CreateLoadBalancer Name=x Type=network Subnets.1=$d -> InvalidSubnet gateway
		CreateLoadBalancer Name=x Type=network Subnets.1=$d Scheme=internal SecurityGroups.1=$sg \
			-> InvalidConfigurationRequest $closed
		SetSubnets LoadBalancerArn=$nlb Subnets.1=$d -> InvalidConfigurationRequest $vpc`)
}

func TestELBv2Quotas(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.addCertificate("cert")
	s.run(`
		CreateListener LoadBalancerArn=$alb Protocol=HTTPS Port=443 $fixed Certificates.1.CertificateArn=$cert \
			-> https:=ListenerArn
		CreateTargetGroup Name=spare VpcId=$vpc Protocol=HTTP Port=80 TargetType=ip -> spare:=TargetGroupArn
		RegisterTargets TargetGroupArn=$spare Targets.1.Id=10.0.1.9
		RegisterTargets TargetGroupArn=$tcp Targets.1.Id=10.0.1.9
		register = RegisterTargets TargetGroupArn=$tcp Targets.1.Id=10.0.1.10`)
	for _, tt := range [][2]string{
		{"network-load-balancers=1", "CreateLoadBalancer Name=x Type=network Subnets.1=$a -> TooManyLoadBalancers"},
		{"interfaces=1", "CreateLoadBalancer Name=x Type=network Subnets.1=$a -> InvalidConfigurationRequest"},
		{"target-groups=3", "CreateTargetGroup Name=x VpcId=$vpc Protocol=TCP Port=1 -> TooManyTargetGroups"},
		{"listeners-per-load-balancer=2",
			"CreateListener LoadBalancerArn=$alb Protocol=HTTP Port=1 $fixed -> TooManyListeners"},
		{"rules-per-load-balancer=0", "CreateRule ListenerArn=$listener Priority=1 $path=/ $deny -> TooManyRules"},
		{"certificates-per-load-balancer=0",
			"AddListenerCertificates ListenerArn=$https Certificates.1.CertificateArn=$cert -> TooManyCertificates"},
		{"target-groups-per-load-balancer=1",
			"ModifyListener ListenerArn=$https $forward=$spare -> TooManyUniqueTargetGroupsPerLoadBalancer"},
		{"targets-per-load-balancer=0", "ModifyListener ListenerArn=$https $forward=$spare -> TooManyTargets"},
		{"targets-per-load-balancer=1", "$register -> TooManyTargets"},
		{"targets-per-target-group=1", "$register -> TooManyTargets"},
		{"targets=2", "$register -> TooManyTargets"},
		{"targets=3", "$register"},
		{"target-groups=7", "DescribeAccountLimits -> <Max>7</Max><Name>target-groups<"},
	} {
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
			err = errors.Join(err, a.Limits.ChangeAmong(tx.Quotas(), "default", tt[0]))
			return errors.Join(err, store.Accounts.Put(ctx, tx, a))
		}))
		s.run(tt[1])
	}
	quota := `{"ServiceCode": "elasticloadbalancing", "QuotaCode": "L-B22855CB"}`
	s.Root.JSON("servicequotas:GetServiceQuota", quota).OK(`"Value":7}`)
	s.Root.JSON("servicequotas:GetAWSDefaultServiceQuota", quota).OK(`"Value":3000}`)
}

func TestUsage(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.run(`
		AddTags ResourceArns.1=$alb Tags.1.Key=team Tags.1.Value=before
		AddTags ResourceArns.1=$alb ResourceArns.2=$nlb Tags.1.Key=team Tags.1.Value=shop
		AddTags ResourceArns.1=$nlb Tags.1.Key=team Tags.1.Value=removed
		RemoveTags ResourceArns.1=$nlb TagKeys.1=team`)
	day := func(n int) string { return time.Now().UTC().AddDate(0, 0, n).Format(time.DateOnly) }
	report := func() string {
		return s.Root.JSON("ce:GetCostAndUsage", `{"TimePeriod": {"Start": "`+day(-1)+`", "End": "`+day(1)+`"},
			"Granularity": "MONTHLY", "Metrics": ["UsageQuantity"],
			"Filter": {"Dimensions": {"Key": "SERVICE", "Values": ["Amazon Elastic Load Balancing"]}},
			"GroupBy": [{"Type": "DIMENSION", "Key": "USAGE_TYPE"}, {"Type": "TAG", "Key": "team"}]}`).OK().Body
	}
	if got := report(); strings.Contains(got, "LoadBalancerUsage") {
		t.Errorf("load balancers without hosts are charged: %s", got)
	}
	s.addHosts()
	tier.WaitUntil(t, "both load balancers are in the report", func() bool {
		got := report()
		return strings.Contains(got, `LoadBalancerUsage","team$shop"`) && strings.Contains(got, `LoadBalancerUsage","team$"`)
	})
}

func TestELBv2AccountDeletion(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.addHosts()
	s.run(`RegisterTargets TargetGroupArn=$tcp Targets.1.Id=10.0.1.9
		` + modify("LoadBalancer", "$alb", "deletion_protection.enabled=true"))
	s.wait("DescribeLoadBalancers Names.1=web", ">active<")
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		return errors.Join(err, tx.CloseAccount(ctx, &a))
	}))
	tier.WaitUntil(t, "the load balancers are gone", func() (gone bool) {
		s.Must(s.Read(t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
			gone, err = elb.LoadBalancers.None(ctx, rx)
			return err
		}))
		return gone
	})
}

func TestCheckFindsDamage(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	var problems []string
	undo := errors.New("undo")
	s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		err := errors.Join(elb.TargetGroups.Delete(ctx, tx, elb.TargetGroup{ARN: s.names["web"]}),
			elb.LoadBalancers.Delete(ctx, tx, elb.LoadBalancer{ARN: s.names["nlb"]}))
		for _, check := range elb.Module.Invariants {
			found, _ := check(ctx, tx.Rx)
			problems = append(problems, found...)
		}
		return errors.Join(err, undo)
	})
	for _, want := range []string{"$stream belongs to $nlb", "$tcp belongs to $nlb", "$alb cannot be configured"} {
		if !strings.Contains(fmt.Sprint(problems), s.expand(want)) {
			t.Errorf("%q lacks %q", problems, want)
		}
	}
}
