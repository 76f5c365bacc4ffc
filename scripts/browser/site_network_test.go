package browser

// fillSiteNetworks grants a VPC two site networks, and associates it with one.
func (s *site) fillSiteNetworks(vpc string) {
	for _, n := range []string{"40", "41"} {
		s.Admin("POST", "/site-networks/lab"+n+"?zone=test-1a&interface=eno1."+n+"&address=192.168."+n+".2/24")
		s.Admin("PUT", "/site-networks/lab"+n+"/grants/"+vpc)
	}
	table := s.Root.Query("ec2:DescribeLocalGatewayRouteTables").OK().Field("localGatewayRouteTableId")
	s.Root.Query("ec2:CreateLocalGatewayRouteTableVpcAssociation", "VpcId", vpc, "LocalGatewayRouteTableId", table).OK()
}
