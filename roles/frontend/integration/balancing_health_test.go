package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/net/balancer"
)

func TestTargetStates(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Network) // without cross-zone balancing
		open := s.openGroup()
		a := s.addTarget(zoneA, open)
		s.want("active a1:serving* b1:serving")
		b := s.addTarget(zoneB, open)
		s.want(steady)
		s.SetHealthy(a, false)
		s.wait(0)
		s.wantHealth(a, ">unhealthy<", "Target.FailedHealthChecks")
		s.want("active a1:serving b1:serving*")
		s.SetHealthy(b, false)
		s.wait(0)
		s.want(steady) // DNS fails open

		s.call("ec2:StopInstances InstanceId.1=" + a)
		s.wantHealth(a, ">unused<", "Target.InvalidState")
		s.equal("targets", len(s.planned("a1").Groups[0].Targets), 1)
		s.SetHealthy(a, true)
		s.call("ec2:StartInstances InstanceId.1=" + a)
		s.wantHealth(a, ">healthy<")

		s.Host("a1").CutFrontEnd(true)
		s.call("elbv2:RegisterTargets TargetGroupArn=" + s.group + " Targets.member.1.Port=81 Targets.member.1.Id=" + a)
		s.wantHealth(a+" Targets.member.1.Port=81", ">initial<", "Elb.InitialHealthChecking")
		s.wait(11 * time.Second)
		s.wantHealth(a, ">unavailable<", "Elb.InternalError")
		s.Host("a1").CutFrontEnd(false)
		s.call("ec2:TerminateInstances InstanceId.1=" + a)
		s.wait(5 * time.Second)
		s.wantHealth(a, "Target.NotRegistered")

		s.call("elbv2:DeregisterTargets TargetGroupArn=" + s.group + " Targets.member.1.Id=" + b)
		s.restart(290 * time.Second)
		s.wantHealth(b, ">draining<")
		s.equal("draining", s.planned("b1").Groups[0].Targets[0].Draining, true)
		s.wait(10 * time.Second)
		s.equal("targets", len(s.planned("b1").Groups[0].Targets), 0)
	})
}

func TestClassicInstanceHealth(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.call("elb:CreateLoadBalancer LoadBalancerName=web Subnets.member.1=" + s.subnets[zoneA] +
			" Listeners.member.1.Protocol=TCP Listeners.member.1.LoadBalancerPort=80 Listeners.member.1.InstancePort=80")
		open := s.openGroup()
		for _, tt := range []struct{ zone, group, want string }{
			{zoneA, open, ">InService<"},
			{zoneA, s.securityGroup("closed"), "UnhealthyThreshold"},
			{zoneB, open, "not configured to route traffic"},
		} {
			instance := " LoadBalancerName=web Instances.member.1.InstanceId=" + s.launch(tt.zone, tt.group)
			s.call("elb:RegisterInstancesWithLoadBalancer" + instance)
			s.call("elb:DescribeInstanceHealth" + instance).OK(tt.want)
		}
	})
}

func TestDiagnosis(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		front, back := s.securityGroup("front"), s.securityGroup("back")
		s.create(balancer.Application, "SecurityGroups.member.1="+front)
		target := s.addTarget(zoneB, back)
		blocks := func() string { // of the node in the other subnet
			var e admin.Explanation
			s.wait(10 * time.Second)
			s.admin("GET", "/instances/"+target+"/explain", &e)
			return fmt.Sprint(e.Targets[0].Checks[0].Blocks)
		}
		s.wantHealth(target, "Target.Timeout")
		s.contains(blocks(), "the target's security group "+back+" does not allow inbound TCP port 80 from "+
			s.nodes()[0].PrivateIP.String())
		s.call("ec2:AuthorizeSecurityGroupIngress GroupId=" + back + " IpPermissions.1.IpProtocol=-1 " +
			"IpPermissions.1.Groups.1.GroupId=" + front)
		s.equal("blocks", blocks(), "[]")

		acl := s.call("ec2:DescribeNetworkAcls").Field("networkAclId")
		for _, tt := range []struct{ egress, port, end, what string }{
			{"true", "80", "load balancer", "outbound TCP port 80"},
			{"false", "80", "target", "inbound TCP port 80"},
			{"true", "1024", "target", "outbound TCP replies"},
			{"false", "65535", "load balancer", "inbound TCP replies"},
		} {
			entry := " RuleNumber=7 NetworkAclId=" + acl + " Egress=" + tt.egress
			s.call("ec2:CreateNetworkAclEntry Protocol=6 RuleAction=deny CidrBlock=0.0.0.0/0" + entry +
				" PortRange.From=" + tt.port + " PortRange.To=" + tt.port)
			s.contains(blocks(), "rule 7 of the "+tt.end+"'s network ACL "+acl+" denies "+tt.what)
			s.want("active a1:serving b1:serving*") // no ACL applies within the subnet
			s.call("ec2:DeleteNetworkAclEntry" + entry)
		}
		s.call("ec2:RevokeSecurityGroupEgress GroupId=" + front + " IpPermissions.1.IpProtocol=-1 " +
			"IpPermissions.1.IpRanges.1.CidrIp=0.0.0.0/0")
		s.contains(blocks(), "the load balancer's security group "+front+" does not allow outbound")
	})
}

func TestReportsAreBounded(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Network)
		s.addTarget(zoneA, s.openGroup())
		node, long := s.planned("a1"), strings.Repeat("x", 1<<20)
		bad := balancer.TargetHealth{State: balancer.Unhealthy, Cause: long}
		report := []balancer.Status{{ID: "eni-unknown"}, {ID: node.ID, Rev: 1, Err: long, Health: balancer.Health{
			s.group: {node.Groups[0].Targets[0].ID: bad, "unknown": bad}, "unknown": {"unknown": bad}}}}
		s.Must(s.FrontEnd().Balancing.Report(s.t.Context(), "b1", report))
		s.want("active a1:serving* b1:serving")
		s.Must(s.FrontEnd().Balancing.Report(s.t.Context(), "a1", report))
		e := s.explain()
		s.equal("length of the error", len(e.Nodes[0].Error), 1000)
		s.equal("length of the cause", len(e.Targets[0].Checks[0].Cause), 200)
		s.contains(s.get("/metrics"), `eucad_balancer_targets{state="unhealthy"} 1`,
			`eucad_balancer_nodes{state="failing",zone="test-1a"} 1`)
	})
}
