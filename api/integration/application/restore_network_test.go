package application

import (
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

// A publicVpc has one subnet, and a main route table that leads to an internet gateway. Each field is a parameter.
type publicVpc struct{ vpc, subnet, gateway, mainAssociation string }

// parameter makes an EC2 call, and returns a field of its response as a parameter for the next.
func (s *restoreSite) parameter(name, call string) string {
	s.t.Helper()
	return " " + name + "=" + s.do("ec2:"+call).OK().Field(strings.ToLower(name[:1])+name[1:])
}

func valueOf(parameter string) string { return parameter[strings.Index(parameter, "=")+1:] }

func (s *restoreSite) addPublicVpc() (v publicVpc) {
	v.vpc = s.parameter("VpcId", "CreateVpc CidrBlock=10.0.0.0/16")
	v.subnet = s.parameter("SubnetId", "CreateSubnet CidrBlock=10.0.0.0/24"+v.vpc)
	v.gateway = s.parameter("InternetGatewayId", "CreateInternetGateway")
	s.do("ec2:AttachInternetGateway" + v.gateway + v.vpc).OK()
	main := s.do("ec2:DescribeRouteTables Filter.1.Name=vpc-id Filter.1.Value.1=" + valueOf(v.vpc)).OK()
	s.do("ec2:CreateRoute DestinationCidrBlock=0.0.0.0/0 GatewayId=" + valueOf(v.gateway) + " RouteTableId=" +
		main.Field("routeTableId")).OK()
	v.mainAssociation = " AssociationId=" + main.Field("routeTableAssociationId")
	return v
}

func (s *restoreSite) expectWithout(text string, r *servicetest.Response) {
	s.t.Helper()
	if strings.Contains(r.Body, text) {
		s.t.Errorf("the response has %s: %s", text, r.Body)
	}
}

func TestRestoreKeepsNetworksCutOff(t *testing.T) {
	simulateRestores(t, func(s *restoreSite) {
		v, detached := s.addPublicVpc(), s.addPublicVpc()
		var addresses, interfaces, associations [4]string
		for n := range addresses {
			addresses[n] = s.parameter("AllocationId", "AllocateAddress")
			interfaces[n] = s.parameter("NetworkInterfaceId", "CreateNetworkInterface"+v.subnet)
			associations[n] = s.parameter("AssociationId", "AssociateAddress"+addresses[n]+interfaces[n])
		}
		natAddress := s.parameter("AllocationId", "AllocateAddress")
		nat := s.parameter("NatGatewayId", "CreateNatGateway"+v.subnet+natAddress)
		saved := s.backUp()

		s.do("ec2:DisassociateAddress" + associations[0]).OK()
		s.do("ec2:AssociateAddress AllowReassociation=true" + addresses[1] + interfaces[2]).OK()
		s.do("ec2:AssociateAddress AllowReassociation=true" + addresses[2] + interfaces[1]).OK()
		s.do("ec2:DeleteNatGateway" + nat).OK()
		s.do("ec2:AssociateAddress" + natAddress + interfaces[0]).OK()
		s.do("ec2:DetachInternetGateway" + detached.gateway + detached.vpc).OK()
		private := s.parameter("RouteTableId", "CreateRouteTable"+v.vpc)
		s.do("ec2:AssociateRouteTable" + private + v.subnet).OK()
		main := s.parameter("RouteTableId", "CreateRouteTable"+v.vpc)
		s.do("ec2:ReplaceRouteTableAssociation" + main + v.mainAssociation).OK()
		s.restore(saved, valueOf(addresses[0]), valueOf(nat), valueOf(detached.gateway), valueOf(v.subnet))

		item := func(parameter string) string { return strings.Replace(parameter, "=", ".1=", 1) }
		s.expectWithout("eni-", s.do("ec2:DescribeAddresses"+item(addresses[0])).OK())
		for address, eni := range map[int]int{1: 2, 2: 1, 3: 3} {
			s.do("ec2:DescribeAddresses" + item(addresses[address])).OK(valueOf(interfaces[eni]))
		}
		s.do("ec2:DescribeAddresses" + item(natAddress)).OK(valueOf(interfaces[0]))
		s.do("ec2:DescribeNatGateways" + item(nat)).OK("<state>deleted<")
		s.expectWithout("vpc-", s.do("ec2:DescribeInternetGateways"+item(detached.gateway)).OK())
		s.expectWithout("igw-", s.do("ec2:DescribeRouteTables"+item(private)).OK(valueOf(v.subnet), ">local<"))
		s.expectWithout("igw-", s.do("ec2:DescribeRouteTables"+item(main)).OK("<main>true<", ">local<"))
	})
}
