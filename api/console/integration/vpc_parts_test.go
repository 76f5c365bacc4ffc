package integration

import (
	"net/http"
	"net/url"
	"path"
	"testing"

	"eucad/api/console/consoletest"
)

func TestVPCPartsComeAndGo(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Equip()
	b := s.Login(s.Root)
	vpc := b.Get("/vpcs/create").Press("Create").URL
	b.Get(vpc).Click("Create subnet").Fill("Name", "back").Press("Create")
	back := b.Get(vpc).Click("back").URL

	acl := b.Get(vpc).Click("Create network ACL").Fill("Name",
		"strict").Press("Create").Has("Last All traffic 0.0.0.0/0 Deny").
		Click("Add inbound rule").Fill("Traffic", "tcp").Changed().Fill("Ports", "1024-65535").Fill("Source", "nowhere").
		Press("Add rule").Refused("Source", "Enter a range").Fill("Source", "10.0.0.0/8").Press("Add rule").
		Has("100 TCP 1024-65535 10.0.0.0/8 Allow").URL
	slow := b.Get(acl).Click("Edit").Check("Deny", true)
	b.Get(acl).Click("Edit").Fill("Source", "10.1.0.0/16").Press("Save")
	slow.Press("Save").Has("100 TCP 1024-65535 10.1.0.0/16 Deny").
		Click("Add inbound rule").Fill("Number", "100").Press("Add rule").Refused("Number", "exists")
	b.Get(acl).Click("Add outbound rule").Fill("Traffic", "Ping").Press("Add rule").Has("Ping ICMP type 8")
	b.Crawl(acl)
	b.Get(acl).Click("Delete").Has("Ping").Press("Delete").Lacks("Ping")
	s.Login(s.ReadOnlyUser()).Get(acl).Disabled("Add inbound rule", "Edit", "Delete network ACL")
	s.Login(s.Other).Get(acl).Is(http.StatusNotFound)
	b.Get(back).Click("Choose network ACL").Fill("Network ACL", path.Base(acl)).Press("Save").Click("strict").
		Click("Delete network ACL").Has("First choose another", path.Base(back))
	fallback := s.Root.Query("ec2:DescribeNetworkAcls", "Filter.1.Name", "vpc-id", "Filter.1.Value.1", path.Base(vpc),
		"Filter.2.Name", "default", "Filter.2.Value.1", "true").OK().Field("networkAclId")
	b.Get(back).Click("Choose network ACL").Fill("Network ACL", fallback).Press("Save")
	b.Get(acl).Click("Delete network ACL").Press("Delete").Has("Deleted the network ACL").Lacks("strict")

	b.Get(vpc).Click("Create NAT gateway").Fill("Subnet", path.Base(back)).Press("Create").
		Refused("Subnet", "public subnet")
	s.Login(s.Root.AddUser("builder", allBut("ec2:CreateNatGateway"))).Post(vpc+"/nat-gateways/create",
		url.Values{"SubnetId": {path.Base(b.Get(vpc).Click("public").URL)}, "AllocationId": {"new"}}).Has("Not allowed")
	b.Get("/addresses").Has("No Elastic IPs yet")
	b.Get(vpc).Click("Create NAT gateway").Fill("Name", "out").Press("Create").Has("Created the NAT gateway")
	s.AwaitAnswer("<state>available<", "ec2:DescribeNatGateways")
	b.Get(vpc).Click("Add route").Fill("Destination", "192.168.0.0/16").Press("Add route").Has("Added the route").
		Click("Add route").Fill("Destination", "192.168.0.0/16").Press("Add route").Refused("Destination", "already exists")
	spare := s.Root.Query("ec2:CreateNetworkInterface", "SubnetId", path.Base(back)).OK().Field("networkInterfaceId")
	b.Crawl(vpc)
	b.Get(vpc).Click("Add another gateway").Has("create-vpc-endpoint", path.Base(vpc))
	b.Get(vpc).Click("Delete VPC").Has("NAT Gateway", "delete-network-interface", "--network-interface-id "+spare)
	b.Get(vpc).Click("Delete gateway").Has("Elastic IPs are kept").Press("Delete").Has("Deleted nat-")
	s.AwaitAnswer("<state>deleted<", "ec2:DescribeNatGateways")
	s.Root.Query("ec2:DeleteNetworkInterface", "NetworkInterfaceId", spare).OK()
	b.Get(vpc).Click("Delete VPC").Press("Delete").Has("Deleted the VPC")
}
