package application

import "testing"

// TestKubernetesService makes the calls of cloud-provider-aws for the life of a Service of the type LoadBalancer.
func TestKubernetesService(t *testing.T) {
	s := newELBSite(t)
	first, second := s.launch(s.subnets[0]), s.launch(s.subnets[1])
	nodeGroup := s.call("ec2:DescribeSecurityGroups").OK().Field("groupId")
	group := s.call("ec2:CreateSecurityGroup GroupName=k8s-elb-web GroupDescription=k8s").OK().Field("groupId")
	const ssl = "k8s-SSLNegotiationPolicy-ELBSecurityPolicy-TLS-1-2-2017-01"

	s.call("DescribeLoadBalancers").Fails("LoadBalancerNotFound")
	name := s.call("CreateLoadBalancer Subnets.member.1="+s.subnets[0], "SecurityGroups.member.1="+group,
		listener("ssl", 443, 30443, "InstanceProtocol=tcp", s.certificate(s.Root, "site")),
		"Tags.member.1.Key=kubernetes.io/service-name Tags.member.1.Value=default/web").OK().Field("DNSName")
	s.call("DescribeLoadBalancerPolicies PolicyNames.member.1=" + ssl).Fails("PolicyNotFound")
	s.call(policy(ssl, "SSLNegotiation", "Reference-Security-Policy=ELBSecurityPolicy-TLS-1-2-2017-01")).OK()
	for range 2 { // it repeats these at each update
		s.call(policy("k8s-proxyprotocol-enabled", "ProxyProtocol", "ProxyProtocol=true")).OK()
		s.call("SetLoadBalancerPoliciesForBackendServer InstancePort=30443",
			"PolicyNames.member.1=k8s-proxyprotocol-enabled").OK()
		s.call("DescribeLoadBalancerAttributes").OK("<IdleTimeout>60<")
		s.call(elbAttributes(`AccessLog.Enabled=false ConnectionDraining.Enabled=false ConnectionSettings.IdleTimeout=60
			CrossZoneLoadBalancing.Enabled=false`)).OK()
		s.call("DescribeLoadBalancerPolicies PolicyNames.member.1=" + ssl).
			OK("Protocol-TLSv1.1</AttributeName><AttributeValue>false<")
		s.call("SetLoadBalancerPoliciesOfListener LoadBalancerPort=443 PolicyNames.member.1=" + ssl).OK()
	}
	s.call("DescribeLoadBalancers").OK("<DNSName>"+name+"<", "<Protocol>SSL<", "<InstanceProtocol>TCP<", "<Instances/>",
		"<Target>TCP:30443<", "<GroupName>k8s-elb-web<", "<PolicyNames><member>"+ssl+"</member></PolicyNames>",
		"<InstancePort>30443</InstancePort><PolicyNames><member>k8s-proxyprotocol-enabled<")
	s.call(healthCheck("http:10256/healthz")).OK()
	s.call("DescribeLoadBalancers").OK("<Target>http:10256/healthz<")
	rule := "GroupId=" + nodeGroup + within("IpPermissions.1.", "IpProtocol=-1 Groups.1.GroupId="+group)
	s.call("ec2:AuthorizeSecurityGroupIngress", rule).OK()
	s.call("RegisterInstancesWithLoadBalancer Instances.member.1.InstanceId="+first,
		"Instances.member.2.InstanceId="+second).OK(first, second)
	s.await(">InService<", "DescribeInstanceHealth").OK("Availability Zone for which LoadBalancer is not configured")

	// The cluster grows into another zone, and the Service changes its port.
	s.call("AttachLoadBalancerToSubnets Subnets.member.1=" + s.subnets[1]).OK(s.subnets...)
	s.await(">InService<", "DescribeInstanceHealth Instances.member.1.InstanceId="+second)
	s.call("DeleteLoadBalancerListeners LoadBalancerPorts.member.1=443").OK()
	s.call("CreateLoadBalancerListeners", listener("tcp", 80, 30080, "InstanceProtocol=tcp")).OK()
	s.call("SetLoadBalancerPoliciesForBackendServer InstancePort=30443 PolicyNames=").OK()
	s.call("DeregisterInstancesFromLoadBalancer Instances.member.1.InstanceId=" + first).OK()
	s.call("AddTags Tags.member.1.Key=team Tags.member.1.Value=").OK()
	s.call("DescribeLoadBalancers").OK("<BackendServerDescriptions/>",
		"<Instances><member><InstanceId>"+second+"</InstanceId></member></Instances>")
	s.call("DescribeTags").OK("default/web", "<Key>team<")

	s.call("ec2:RevokeSecurityGroupIngress", rule).OK()
	s.call("ec2:DeleteSecurityGroup GroupId=" + group).Fails("DependencyViolation")
	s.call("DeleteLoadBalancer").OK()
	s.call("DeleteLoadBalancer").OK()
	s.call("ec2:DeleteSecurityGroup GroupId=" + group).OK()
	s.call(createWeb).OK()
	s.call("DescribeLoadBalancers").OK("<Instances/>") // the name brings nothing back
}
