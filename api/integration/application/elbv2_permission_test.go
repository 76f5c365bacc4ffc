package application

import (
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

func TestELBv2Tags(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.run(`
		DescribeRules ListenerArn=$listener -> default:=RuleArn
		CreateRule ListenerArn=$listener Priority=1 $path=/ $deny -> rule:=RuleArn`)
	for arn := range strings.FieldsSeq("$alb $listener $default $rule $web") {
		s.run(`
			it = ResourceArns.1=` + arn + `
			AddTags $it ResourceArns.2=${nlb}0 Tags.1.Key=a -> LoadBalancerNotFound
			DescribeTags $it -> <Tags/>
			AddTags $it Tags.1.Key=a Tags.2.Key=a -> DuplicateTagKeys
			AddTags $it Tags.1.Key=aws:a -> ValidationError reserved
			AddTags $it Tags.1.Key=a Tags.2.Key=b Tags.2.Value=c
			RemoveTags $it TagKeys.1=a
			DescribeTags $it -> <Key>b</Key><Value>c< !<Key>a<`)
	}
}

func TestELBv2ConditionKeys(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.addCertificate("cert")
	allow := func(action, resource, condition string) string {
		return strings.ReplaceAll(s.expand(`"Effect": "Allow", "Action": "ELB:`+action+`", "Resource": "arn:aws:ELB:*:*:`+
			resource+`", "Condition": {`+condition+`}`), "ELB:", "elasticloadbalancing:")
	}
	s.caller = s.Root.AddUser("team", servicetest.Policy(
		allow("CreateLoadBalancer", "loadbalancer/net/team-*/*",
			`"StringEquals": {"ELB:Scheme": "internal"}, "ForAllValues:StringEquals": {"ELB:Subnet": "$a"}`),
		allow("AddTags", "*", `"StringEquals": {"ELB:CreateAction": "CreateLoadBalancer", "aws:RequestTag/team": "a"}`),
		allow("Delete*", "*", `"StringEquals": {"aws:ResourceTag/team": "a"}`),
		allow("ModifyListener", "listener/app/*", `"ForAllValues:StringEquals": {"ELB:ListenerProtocol": "HTTPS",
			"ELB:SecurityPolicy": "ELBSecurityPolicy-TLS13-1-2-2021-06"}`)))
	s.run(`
		create = CreateLoadBalancer Type=network Tags.1.Key=team
		$create Name=other Scheme=internal Subnets.1=$a Tags.1.Value=a -> AccessDenied
		$create Name=team-1 Subnets.1=$a Tags.1.Value=a -> AccessDenied
		$create Name=team-1 Scheme=internal SubnetMappings.1.SubnetId=$b Tags.1.Value=a -> AccessDenied
		$create Name=team-1 Scheme=internal Subnets.1=$a Tags.1.Value=b -> AccessDenied AddTags
		$create Name=team-1 Scheme=internal Subnets.1=$a Tags.1.Value=a -> own:=LoadBalancerArn
		AddTags ResourceArns.1=$nlb Tags.1.Key=team Tags.1.Value=a -> AccessDenied
		DeleteLoadBalancer LoadBalancerArn=$nlb -> AccessDenied
		DeleteLoadBalancer LoadBalancerArn=${nlb}0 -> AccessDenied
		DeleteLoadBalancer LoadBalancerArn=$own

		https = ModifyListener ListenerArn=$listener Protocol=HTTPS Certificates.1.CertificateArn=$cert
		$https -> AccessDenied
		$https SslPolicy=ELBSecurityPolicy-TLS13-1-2-2021-06
		ModifyListener ListenerArn=$listener Port=443
		ModifyListener ListenerArn=$listener Protocol=HTTP -> AccessDenied`)
}

func TestOtherAccount(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.addCertificate("cert")
	s.run(`ec2:DescribeSecurityGroups -> sg:=groupId`)
	s.caller = s.Other
	s.run(`
		DescribeLoadBalancers -> <LoadBalancers/>
		DescribeTargetHealth TargetGroupArn=$web -> TargetGroupNotFound
		CreateTargetGroup Name=x VpcId=$vpc Protocol=TCP Port=1 -> ValidationError found
		CreateLoadBalancer Name=db Type=network Subnets.1=$a -> SubnetNotFound
		ec2:DescribeSubnets -> own:=subnetId
		CreateLoadBalancer Name=db Type=network Subnets.1=$own SecurityGroups.1=$sg -> InvalidSecurityGroup
		CreateLoadBalancer Name=db Type=network Subnets.1=$own -> lb:=LoadBalancerArn
		CreateListener LoadBalancerArn=$lb Protocol=TCP Port=1 $forward=$tcp -> TargetGroupNotFound
		CreateListener LoadBalancerArn=$lb Protocol=TLS Port=1 $forward=$tcp Certificates.1.CertificateArn=$cert \
			-> CertificateNotFound`)
}
