package integration

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	"eucad/api/serviceguest"
	"eucad/hyper"
	netsim "eucad/net/sim"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/schema"
)

// A durableSite has three nodes and one durable guest.
type durableSite struct {
	*servicetest.Site
	serviceguest.Machine // as last read

	t        *testing.T
	keeper   *serviceguest.Keeper
	networks map[string]*netsim.Network
}

const databaseARN = "arn:aws:rds:test-1:111111111111:db:orders"

var durableSize = serviceguest.Size{CPUs: 2, MemoryMiB: 1024, SharedCores: true}

func inDurableSite(t *testing.T, test func(*durableSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		public, onDisk := netip.MustParsePrefix("198.18.0.0/24"), true
		s := &durableSite{t: t, networks: map[string]*netsim.Network{}}
		s.Site = servicetest.New(t, func(o *sim.Options) {
			o.Lossy, o.Config.PublicRange, onDisk = true, public, o.Config.Database == ""
		})
		s.keeper = serviceguest.New(serviceguest.Options{Simulated: true, PublicRange: public,
			Zones: func() []string { return []string{"test-1a"} }})
		for _, name := range []string{"a", "b", "c"} {
			s.networks[name] = netsim.New()
			row := sim.Node(name, "test-1a", cloud.Capacity{CPUs: 4, MemoryMiB: 8192, DiskGiB: 40},
				cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
			_, err := s.AddHosts(t.Context(),
				sim.HostOptions{Node: row, Network: s.networks[name], Keep: filepath.Join(t.TempDir(), "plan")})
			s.Must(err)
		}
		network := serviceguest.Network{Manager: databaseARN, Description: "RDSNetworkInterface",
			Subnets: []string{s.Root.Query("ec2:DescribeSubnets").OK().Field("subnetId")},
			Groups:  []string{s.Root.Query("ec2:DescribeSecurityGroups").OK().Field("groupId")}}
		s.change(time.Minute, func(ctx context.Context, tx store.Tx) (err error) {
			s.Instance.ID, err = s.keeper.Launch(ctx, tx, serviceguest.Durable{Public: true,
				Spec: serviceguest.Spec{Tenant: s.Root.Account, Service: "rds", Size: durableSize, Network: network},
				Disk: serviceguest.Disk{VolumeKind: cloud.VolumeKind{SizeGiB: 20, Type: "gp2"}}})
			return err
		})
		s.wantRunning("after its launch", 1)
		test(s)
		if onDisk {
			if problems, err := schema.Check(t.Context(), s.StoreFile()); err != nil || len(problems) > 0 {
				t.Errorf("eucad check: %v, %v", problems, err)
			}
		}
	})
}

func (s *durableSite) change(wait time.Duration, f func(context.Context, store.Tx) error) {
	s.t.Helper()
	s.Must(s.Write(s.t.Context(), f))
	s.wait(wait)
}

func (s *durableSite) wait(d time.Duration) {
	time.Sleep(d)
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		s.Machine, err = serviceguest.Inspect(ctx, rx, s.Instance.ID, s.Volume.ID)
		return err
	}))
}

// wantRunning checks that only the recorded node has the guest, with both of its ports.
func (s *durableSite) wantRunning(when string, boot uint64) {
	s.t.Helper()
	if i := s.Instance; i.State != cloud.Running || i.Boot != boot || !s.Public.IsValid() {
		s.t.Fatalf("%s: it is %s in boot %d at %s: %s", when, i.State, i.Boot, s.Public, i.Late)
	}
	for _, h := range s.Hosts() {
		guests, err := h.Driver.List(s.t.Context())
		s.Must(err)
		runs := slices.ContainsFunc(guests, func(g hyper.Status) bool { return g.State == hyper.Running })
		ports := s.networks[h.Name].Plugged()
		plugged := slices.Contains(ports, s.Interface.ID) && slices.Contains(ports, s.Peer.ID)
		if here := h.Name == s.Instance.Node; h.Agent() != nil && (runs != here || plugged != here) {
			s.t.Fatalf("%s: it is on %s, and %s has %+v and %v", when, s.Instance.Node, h.Name, guests, ports)
		}
	}
}

// loseNode cuts the power of the guest's node.
func (s *durableSite) loseNode() *sim.Host {
	h := s.Host(s.Instance.Node)
	s.Must(errors.Join(h.Kill(), h.Driver.RebootHost()))
	s.networks[h.Name] = netsim.New()
	h.SetNetwork(s.networks[h.Name])
	return h
}

func (s *durableSite) drain(node string, how cloud.Drain) {
	s.change(time.Minute, func(ctx context.Context, tx store.Tx) error {
		n, _, err := ec2.Nodes.Find(ctx, tx, node)
		n.Cordoned, n.Drain = how != "", how
		return errors.Join(err, ec2.Nodes.Put(ctx, tx, n))
	})
}

func TestDurableGuestOutlivesItsHosts(t *testing.T) {
	inDurableSite(t, func(s *durableSite) {
		ctx, first := s.t.Context(), s.Host(s.Instance.Node)
		s.Must(errors.Join(first.Kill(), s.Stop()))
		first.Boot()
		s.Must(s.Start(ctx))
		s.wait(time.Minute)
		s.wantRunning("after restarts of eucad", 1)

		_, err := first.Agent().ShutDownGuests(ctx)
		s.Must(err)
		s.loseNode().Boot()
		s.wait(time.Minute)
		s.wantRunning("after a reboot of its host", 1)

		s.drain(first.Name, cloud.DrainLive)
		if s.wantRunning("after a drain", 1); s.Instance.Node == first.Name {
			s.t.Fatalf("it has not migrated: %+v", s.Instance.Relocation)
		}
		s.drain(first.Name, "")

		lost := s.loseNode()
		s.wait(2 * time.Minute)
		lost.Boot()
		s.wait(time.Minute)
		s.wantRunning("after a failover", 2)

		s.change(time.Minute, func(ctx context.Context, tx store.Tx) error {
			return s.Resize(ctx, tx, cloud.VolumeKind{SizeGiB: 30, Type: "gp2"})
		})
		if s.Resizing() {
			s.t.Errorf("the volume has not grown: %+v", s.Volume.Change)
		}

		s.loseNode()
		s.change(2*time.Minute, func(ctx context.Context, tx store.Tx) error { return s.PowerOff(ctx, tx, "test") })
		s.change(time.Minute, func(ctx context.Context, tx store.Tx) error {
			return s.keeper.Restart(ctx, tx, &s.Machine, durableSize, false)
		})
		s.wantRunning("after a stop on a lost node", 3)

		s.loseNode()
		s.change(2*time.Minute, func(ctx context.Context, tx store.Tx) error { return s.Remove(ctx, tx, "test") })
		if !s.Gone() || s.Volume.Recycled == nil {
			s.t.Errorf("after its removal from a lost node, it is %s with %+v", s.Instance.State, s.Volume)
		}
	})
}

func TestTenantSeesOnlyTheInterfaceOfADatabase(t *testing.T) {
	inDurableSite(t, func(s *durableSite) {
		id := s.Interface.ID
		seen := s.Root.Query("ec2:DescribeNetworkInterfaces").OK(id, "<requesterManaged>true<", "<requesterId>amazon-rds<",
			"<instanceOwnerId>amazon-rds<", "<interfaceType>interface<", fmt.Sprint("<publicIp>", s.Public, "<")).Body
		for _, call := range [][]string{
			{"DeleteNetworkInterface", "NetworkInterfaceId", id},
			{"DetachNetworkInterface", "AttachmentId", s.Interface.AttachmentID, "Force", "true"},
			{"ModifyNetworkInterfaceAttribute", "NetworkInterfaceId", id, "Description.Value", "mine"},
			{"AssignPrivateIpAddresses", "NetworkInterfaceId", id, "SecondaryPrivateIpAddressCount", "1"},
			{"AssociateAddress", "NetworkInterfaceId", id, "AllocationId",
				s.Root.Query("ec2:AllocateAddress").OK().Field("allocationId")},
			{"DisassociateAddress", "PublicIp", s.Public.String()},
			{"DeleteSubnet", "SubnetId", s.Interface.SubnetID},
		} {
			r := s.Root.Query("ec2:"+call[0], call[1:]...)
			if seen += r.Body; r.Code() == "" {
				s.t.Errorf("%s succeeded", call[0])
			}
		}
		seen += s.Root.Query("ec2:DescribeNetworkInterfaceAttribute", "NetworkInterfaceId", id, "Attribute", "attachment").
			OK().Body
		for _, kind := range []string{"Instances", "Volumes", "Addresses", "Vpcs"} {
			seen += s.Root.Query("ec2:Describe" + kind).OK().Body
		}
		for _, hidden := range []string{s.Instance.ID, s.Instance.AccountID, s.Volume.ID, s.Peer.ID, s.Peer.VpcID} {
			if strings.Contains(seen, hidden) {
				s.t.Errorf("the tenant sees %s in %s", hidden, seen)
			}
		}
	})
}
