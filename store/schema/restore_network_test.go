package schema

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/autoscaling"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

func TestRestoreKeepsTheNarrowerRule(t *testing.T) {
	s := siteOfAlice(t)
	rule := func(id, cidr string, protocol, from, to int) cloud.Rule {
		return cloud.Rule{ID: id, CIDR: netip.MustParsePrefix(cidr), Protocol: protocol, From: from, To: to}
	}
	put(s, ec2.Groups, cloud.Group{ID: "sg-1", AccountID: "a", Rules: []cloud.Rule{
		rule("narrowed", "0.0.0.0/0", 6, 22, 22), rule("widened", "10.0.0.0/8", 6, 80, 80),
		rule("moved", "10.0.0.0/8", 17, 53, 53), rule("icmp", "10.0.0.0/8", 1, 3, 4),
	}})
	backup := s.backUp()
	put(s, ec2.Groups, cloud.Group{ID: "sg-1", AccountID: "a", Rules: []cloud.Rule{
		rule("narrowed", "192.0.2.0/24", 6, 22, 22), rule("widened", "0.0.0.0/0", 6, 80, 90),
		rule("moved", "10.0.0.0/8", 6, 53, 53), rule("icmp", "10.0.0.0/8", 1, 3, 3), rule("new", "::/0", 6, 22, 22),
	}})
	s.restore(backup)
	s.want(`SELECT concat_ws(' ', value ->> 'ID', value ->> 'CIDR', value ->> 'To')
		FROM security_group, json_each(body, '$.Rules') ORDER BY 1`, "narrowed 192.0.2.0/24 22", "widened 10.0.0.0/8 80")
}

func TestRestoreKeepsListenersAndTargetsClosed(t *testing.T) {
	s := siteOfAlice(t)
	target := func(id, instance string) elb.Target { return elb.Target{ID: id, AccountID: "a", InstanceID: instance} }
	draining, removed, again := target("draining", "i-1"), target("removed", "i-2"), target("again", "i-3")
	moved := elb.Listener{ARN: "moved", AccountID: "a", Port: 80}
	put(s, elb.Targets, draining, removed, again, target("same", "i-4"))
	put(s, elb.Listeners, moved, elb.Listener{ARN: "same", AccountID: "a", Port: 81})
	backup := s.backUp()
	draining.Drained, moved.Port = time.Now(), 443
	remove(s, elb.Targets, removed)
	remove(s, elb.Targets, again)
	put(s, elb.Targets, draining, target("again-2", "i-3"))
	put(s, elb.Listeners, moved)
	s.restore(backup)
	s.want(`SELECT id FROM elb_target ORDER BY id`, "again", "same")
	s.want(`SELECT id FROM elb_listener`, "same")
}

func TestRestoreKeepsTargetGroupsDetached(t *testing.T) {
	s := siteOfAlice(t)
	g := autoscaling.Group{ID: "g", AccountID: "a",
		Sources: []autoscaling.TrafficSource{{ARN: "same"}, {ARN: "draining"}, {ARN: "detached"}}}
	put(s, autoscaling.Groups, g)
	backup := s.backUp()
	g.Sources = []autoscaling.TrafficSource{{ARN: "same"}, {ARN: "draining", Drained: time.Now()}, {ARN: "new"}}
	put(s, autoscaling.Groups, g)
	s.restore(backup)
	s.want(`SELECT value ->> 'ARN' FROM autoscaling_group, json_each(body, '$.Sources')`, "same")
}

// No call adds a VPC's own route to a table, so a table that returned without it could not be repaired.
func TestDeletedRouteTableReturnsWithItsLocalRoutes(t *testing.T) {
	s := siteOfAlice(t)
	table := cloud.RouteTable{ID: "rtb-1", AccountID: "a", Routes: []cloud.Route{
		{Dest: netip.MustParsePrefix("10.0.0.0/16"), Target: "eni-1", Origin: "CreateRouteTable"},
		{Dest: netip.MustParsePrefix("10.1.0.0/16"), Target: cloud.RouteLocal, Origin: "CreateRouteTable"},
		{Dest: netip.MustParsePrefix("0.0.0.0/0"), Target: "igw-1", Origin: "CreateRoute"},
	}}
	put(s, ec2.RouteTables, table)
	backup := s.backUp()
	remove(s, ec2.RouteTables, table)
	s.restore(backup)
	s.want(`SELECT value ->> 'Gateway' FROM route_table, json_each(body, '$.Routes') ORDER BY 1`, "eni-1", "local")
}

// Traffic to any address takes its newest route or none, and keeps a route if both versions have that destination.
func TestRestoreDivertsNoTraffic(t *testing.T) {
	s, random := siteOfAlice(t), rand.New(rand.NewPCG(1, 1))
	prefixes := []string{"0.0.0.0/0", "192.0.0.0/8", "192.0.2.0/24", "192.0.2.128/25", "198.51.100.0/24"}
	newTables := func(lists bool) (tables []cloud.RouteTable) {
		for n := range 200 {
			table := cloud.RouteTable{ID: fmt.Sprint("rtb-", n), AccountID: "a"}
			for _, i := range random.Perm(len(prefixes))[random.IntN(len(prefixes)):] {
				r := cloud.Route{Dest: netip.MustParsePrefix(prefixes[i]), Target: fmt.Sprint("nat-", random.IntN(3))}
				if lists && random.IntN(5) == 0 {
					r.List, r.Dest = &cloud.ListPeer{ID: fmt.Sprint("pl-", i), Prefixes: []netip.Prefix{r.Dest}}, netip.Prefix{}
				}
				table.Routes = append(table.Routes, r)
			}
			tables = append(tables, table)
		}
		put(s, ec2.RouteTables, tables...)
		return tables
	}
	saved, backup, newest := newTables(false), s.backUp(), newTables(true)
	s.restore(backup)
	s.write(func(ctx context.Context, tx store.Tx) error {
		for n := range saved {
			restored, _, err := ec2.RouteTables.Find(ctx, tx, saved[n].ID)
			if err != nil {
				return err
			}
			for _, p := range prefixes {
				to := netip.MustParsePrefix(p).Addr()
				got, want := routeTo(restored, to), routeTo(newest[n], to)
				if got.Target != want.Target && (got.Target != "" || saved[n].Route(want.Dest, "") >= 0) {
					t.Errorf("%s: %s goes to %q, want %q", restored.ID, to, got.Target, want.Target)
				}
			}
		}
		return nil
	})
}

// routeTo returns the most specific route to an address. Each prefix list has one entry.
func routeTo(table cloud.RouteTable, to netip.Addr) (best cloud.Route) {
	bits := -1
	for _, r := range table.Routes {
		p := r.Dest
		if r.List != nil {
			p = r.List.Prefixes[0]
		}
		if p.Contains(to) && p.Bits() > bits {
			best, bits = r, p.Bits()
		}
	}
	return best
}
