package integration

import (
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
)

// networkSize is how many resources a network has: a VPC, a route table, and four subnets with their associations.
const networkSize = 10

func networksTemplate(resources int) string {
	var b strings.Builder
	b.WriteString("Resources:\n")
	for n := range resources / networkSize {
		fmt.Fprintf(&b, "  Vpc%d: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}\n"+
			"  Table%[1]d: {Type: AWS::EC2::RouteTable, Properties: {VpcId: !Ref Vpc%[1]d}}\n", n)
		for i := range 4 {
			fmt.Fprintf(&b, "  Subnet%dx%d: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc%[1]d, "+
				"CidrBlock: 10.0.%[2]d.0/24}}\n  Link%[1]dx%[2]d: {Type: AWS::EC2::SubnetRouteTableAssociation, "+
				"Properties: {SubnetId: !Ref Subnet%[1]dx%[2]d, RouteTableId: !Ref Table%[1]d}}\n", n, i)
		}
	}
	return b.String()
}

// createNetworks makes the same resources with one signed call each. It neither tags them nor reads them back.
func createNetworks(c *cfntest.Cloud, resources int) {
	create := func(action, id string, parameters ...string) string {
		_, rest, _ := strings.Cut(c.Root.Query("ec2:"+action, parameters...).Body, "<"+id+">")
		value, _, found := strings.Cut(rest, "<") // Response.Field would compile an expression
		if !found {
			c.T.Fatalf("%s failed", action)
		}
		return value
	}
	for range resources / networkSize {
		vpc := create("CreateVpc", "vpcId", "CidrBlock", "10.0.0.0/16")
		table := create("CreateRouteTable", "routeTableId", "VpcId", vpc)
		for i := range 4 {
			subnet := create("CreateSubnet", "subnetId", "VpcId", vpc, "CidrBlock", fmt.Sprintf("10.0.%d.0/24", i))
			create("AssociateRouteTable", "associationId", "SubnetId", subnet, "RouteTableId", table)
		}
	}
}

// cpuOf returns the CPU time of work on a new cloud.
func cpuOf(b *testing.B, work func(*cfntest.Cloud)) time.Duration {
	c := cfntest.New(b)
	used := func() time.Duration {
		var u syscall.Rusage
		c.Must(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	time.Sleep(200 * time.Millisecond) // for the loops to finish the start
	runtime.GC()
	before := used()
	work(c)
	spent := used() - before
	c.Must(c.Stop())
	return spent
}

// BenchmarkLargeStack compares the CPU time of a stack of 500 resources with direct calls, and with a stack of 50.
func BenchmarkLargeStack(b *testing.B) {
	stack := func(resources int) time.Duration {
		text := networksTemplate(resources)
		return cpuOf(b, func(c *cfntest.Cloud) { c.Stack("test").Create(text) })
	}
	stack(networkSize) // builds the tables of types
	var large, small, direct time.Duration
	for b.Loop() {
		large += stack(500)
		small += stack(50)
		direct += cpuOf(b, func(c *cfntest.Cloud) { createNetworks(c, 500) })
	}
	b.ReportMetric(float64(large)/float64(b.N), "ns/op")
	b.ReportMetric(float64(large)/float64(direct), "x-direct")
	b.ReportMetric(float64(large)/float64(small), "x-50")
}
