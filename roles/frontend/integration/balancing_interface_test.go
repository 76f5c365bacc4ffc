package integration

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/net/fabric"
	"eucad/roles/plan"
)

func TestInterfacesInEC2(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		eip, group := s.call("ec2:AllocateAddress"), s.openGroup()
		allocation := "AllocationId=" + eip.Field("allocationId")
		s.create(balancer.Network, "SubnetMappings.member.1."+allocation, "SecurityGroups.member.1="+group)
		s.wantHolders(netip.MustParseAddr(eip.Field("publicIp")), "a1")
		id := s.nodes()[0].ID
		eni := s.call("ec2:DescribeNetworkInterfaces Filter.1.Name=attachment.instance-owner-id "+
			"Filter.1.Value.1=amazon-aws NetworkInterfaceId.1="+id).
			OK(">ELB net/web/", ">network_load_balancer<", ">in-use<", "<requesterManaged>true<", group)
		instance := s.launch(zoneA, s.securityGroup("other"))
		for request, code := range map[string]string{
			"DeleteNetworkInterface NetworkInterfaceId=" + id:                              "InvalidParameterValue",
			"DetachNetworkInterface AttachmentId=" + eni.Field("attachmentId"):             "OperationNotPermitted",
			"ModifyNetworkInterfaceAttribute Description.Value=x NetworkInterfaceId=" + id: "OperationNotPermitted",
			"DisassociateAddress AssociationId=" + eni.Field("associationId"):              "AuthFailure",
			"AssociateAddress InstanceId=" + instance + " " + allocation:                   "AuthFailure",
			"DeleteSecurityGroup GroupId=" + group:                                         "DependencyViolation",
			"DeleteSubnet SubnetId=" + s.subnets[zoneB]:                                    "DependencyViolation",
		} {
			s.try("ec2:" + request).Fails(code)
		}
		s.try("ec2:CreateRoute DestinationCidrBlock=192.0.2.0/24 NetworkInterfaceId="+id+" RouteTableId="+
			s.call("ec2:DescribeRouteTables").Field("routeTableId")).Fails("InvalidParameterValue", "load balancer")
		s.call("elbv2:DeleteLoadBalancer LoadBalancerArn=" + s.lb)
		s.call("ec2:ReleaseAddress " + allocation)
		s.call("ec2:DeleteSecurityGroup GroupId=" + group)
	})
}

func TestFlowLogsAndUsage(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		id := s.nodes()[0].ID
		s.Root.REST("s3", "PUT", "/logs", "").OK()
		log := s.call("ec2:CreateFlowLogs ResourceType=VPC TrafficType=ALL LogDestinationType=s3 " +
			"LogDestination=arn:aws:s3:::logs ResourceId.1=" + s.vpc).Field("item")
		s.Must(s.FrontEnd().Books.TakeTraffic(s.t.Context(), "a1", zoneA,
			plan.Traffic{Number: 1, Bytes: map[string]map[string]uint64{id: {fabric.TrafficKinds[0]: 1 << 30}}}))
		s.wait(2 * time.Minute)
		lines, err := os.ReadFile(filepath.Join(filepath.Dir(s.StoreFile()), "flow-logs", "open", log))
		s.Must(err)
		s.contains(string(lines), id)
		s.contains(s.get("/usage"), fabric.TrafficKinds[0])
	})
}
