package schema

import (
	"net/netip"
	"testing"
	"time"

	"eucad/store/cloud"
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
