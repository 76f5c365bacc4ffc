package integration

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/net/balancer"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const steady = "active a1:serving* b1:serving*"

func TestPlacement(t *testing.T) {
	runBalancing(t, "", func(s *balancingSite) {
		s.addHost("a-desk", func(n *cloud.Node) { n.Lending.State = cloud.LendingOpen })
		s.create(balancer.Application)
		s.want("provisioning :unplaced* :unplaced*")
		s.contains(s.explain().Nodes[0].Waits, "a-desk is a workstation")
		s.wait(2 * time.Minute)
		s.call("elbv2:DescribeLoadBalancers").OK(">failed<", "The node in test-1a is waiting for an available host.")
		s.addHost("a1", func(*cloud.Node) {})
		s.want("active_impaired :unplaced a1:serving*")
		s.contains(s.troubles(), s.lb, "the zone has no hosts")
		s.addHost("b1", func(*cloud.Node) {})
		s.want(steady)
		s.equal("troubles", s.troubles(), "")

		s.addHost("a2", func(*cloud.Node) {})
		s.lb = s.call("elbv2:CreateLoadBalancer Name=second Type=network Subnets.member.1=" + s.subnets[zoneA]).
			Field("LoadBalancerArn")
		s.wait(0)
		s.want("active a2:serving*")
		ip := s.nodes()[0].PublicIP
		s.wantHolders(ip, "a2")
		s.equal("plan", s.planned("a2").ARN, s.lb)
		s.call("elbv2:DeleteLoadBalancer LoadBalancerArn=" + s.lb)
		s.wantHolders(ip)
		s.equal("nodes", len(s.Host("a2").Balancers.Nodes()), 0)
	})
}

func TestFailedStartTriesEachHost(t *testing.T) {
	runBalancing(t, "a1 a2 a3 b1", func(s *balancingSite) {
		s.Host("a1").Balancers.Fail("no cgroup")
		s.Host("a2").Balancers.Fail("no cgroup")
		s.create(balancer.Application)
		s.want("provisioning a1:failing b1:serving*")
		s.equal("error", s.explain().Nodes[0].Error, "no cgroup")
		s.wait(2 * time.Minute)
		s.want("active a3:serving* b1:serving*")
	})
}

func TestLostHostIsReplaced(t *testing.T) {
	runBalancing(t, "a1 a2 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		target, old := s.addTarget(zoneB, s.openGroup()), s.nodes()[0]
		s.cut("a1", true)
		s.wait(11 * time.Second)
		s.want("active_impaired a1:unreachable b1:serving*")
		s.wantHealth(target, ">healthy<")
		s.wait(35 * time.Second)
		s.want("active a1:unreachable a2:serving* b1:serving*")
		s.wait(2 * time.Minute)
		s.wantHolders(old.PublicIP, "a1")
		s.contains(s.nodes()[0].Waits, "keeps its addresses")
		s.cut("a1", false)
		s.wait(5 * time.Second)
		s.want("active a2:serving* b1:serving*")
		s.wantHolders(old.PublicIP)
	})
}

func TestAddressesMoveOnlyAfterFencing(t *testing.T) {
	for _, kind := range []balancer.Kind{balancer.Network, balancer.Application} {
		runBalancing(t, "a1 a2 b1", func(s *balancingSite) {
			s.create(kind)
			old := s.nodes()[0]
			s.StopHead(zoneA)
			s.cut("a1", true)
			s.wait(2 * time.Minute)
			s.want("active_impaired a1:unreachable b1:serving*")
			s.contains(s.troubles(), "the head of its zone does not answer")
			s.StartHead(zoneA)
			s.wait(time.Minute)
			s.want("active a2:serving* b1:serving*")
			s.cut("a1", false)
			s.wait(15 * time.Second)
			s.wantHolders(old.PublicIP, "a2")
			s.admin("POST", "/nodes/a2/drain", new(any)) // a1 is no longer fenced
			s.wait(91 * time.Second)
			s.wantHolders(old.PublicIP, "a1")
		}, func(o *sim.Options) { o.Config.PublicRange = netip.MustParsePrefix("192.0.2.0/30") }) // none to spare
	}
}

func TestRemovedHost(t *testing.T) {
	runBalancing(t, "a1 a2 b1", func(s *balancingSite) {
		s.create(balancer.Network)
		s.Must(s.Host("a1").Kill())
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			return ec2.Nodes.Delete(ctx, tx, cloud.Node{Name: "a1"})
		}))
		s.wait(0)
		s.want("active a2:serving* b1:serving*")
	})
}

func TestDrainStartsTheSuccessorFirst(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		s.addTarget(zoneB, s.openGroup())
		residents := func() (all []admin.Resident) {
			s.admin("GET", "/nodes/a1/drain", &all)
			return all
		}
		s.admin("POST", "/nodes/a1/drain", new(any))
		s.want(steady)
		s.contains(residents()[0].What, "stays: no host of the zone can take it")
		s.addHost("a2", func(*cloud.Node) {})
		s.wait(time.Minute)
		s.want("active a1:leaving a2:serving* b1:serving*")
		s.equal("leaves", residents()[0].Leaves, true)
		s.restart(0)
		s.planned("a1")
		s.wait(90 * time.Second)
		s.want("active a2:serving* b1:serving*")
		s.equal("residents", len(residents()), 0)
	})
}

func TestMoveWaitsForTheLastHost(t *testing.T) {
	runBalancing(t, "a1 a2 b1", func(s *balancingSite) {
		s.create(balancer.Network)
		ip := s.nodes()[0].PublicIP
		s.admin("POST", "/nodes/a1/drain", new(any))
		s.want("active a1:leaving b1:serving*")
		s.admin("POST", "/nodes/a1/uncordon", new(any))
		s.want(steady)

		s.admin("POST", "/nodes/a1/drain", new(any))
		s.Host("a1").Disconnect() // it keeps its lease, but gets no plan
		s.wait(91 * time.Second)
		s.wantHolders(ip, "a1")
		s.contains(s.nodes()[0].Waits, "a1 has not confirmed")
		s.restart(0)
		s.wantHolders(ip, "a2")
		s.want("active a2:serving* b1:serving*")
	})
}

func TestAddressConflict(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		ip := s.nodes()[0].PublicIP
		s.Host("a1").Agent().AddressesTaken(map[netip.Addr]string{ip: "02:00:00:00:00:01"})
		s.wait(0)
		s.want("active_impaired a1:failing b1:serving*")
		s.wait(5 * time.Second)
		s.want(steady)
		s.wantHolders(ip)
	})
}

func TestSubnetChanges(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		subnet := s.call("ec2:CreateSubnet CidrBlock=172.31.200.0/24 AvailabilityZone=test-1a VpcId=" + s.vpc).
			Field("subnetId")
		s.call("elbv2:SetSubnets LoadBalancerArn=" + s.lb + " Subnets.member.1=" + subnet +
			" Subnets.member.2=" + s.subnets[zoneB])
		s.equal("nodes", len(s.Host("a1").Balancers.Nodes()), 2)
		s.equal("addresses in DNS", len(s.explain().Addrs), 2)
		s.wait(90 * time.Second)
		s.want(steady)
		s.call("ec2:DeleteSubnet SubnetId=" + s.subnets[zoneA])

		block := s.call("ec2:AssociateVpcCidrBlock AmazonProvidedIpv6CidrBlock=true VpcId=" + s.vpc).Field("ipv6CidrBlock")
		for i, id := range []string{subnet, s.subnets[zoneB]} {
			b := netip.MustParsePrefix(block).Addr().As16()
			b[7] = byte(i)
			s.call("ec2:AssociateSubnetCidrBlock SubnetId=" + id + " Ipv6CidrBlock=" + netip.AddrFrom16(b).String() + "/64")
		}
		for i, kind := range []string{"dualstack", "ipv4"} {
			s.call("elbv2:SetIpAddressType LoadBalancerArn=" + s.lb + " IpAddressType=" + kind)
			s.equal(kind+" addresses", len(s.planned("a1").Addrs), 2-i)
			s.equal(kind+" addresses in DNS", len(s.explain().Addrs), 4-2*i)
		}
	}, func(o *sim.Options) { o.Config.IPv6Range = netip.MustParsePrefix("2001:db8::/48") })
}
