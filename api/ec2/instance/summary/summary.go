// Package summary defines a short form of DescribeInstances' answer, for callers in the same process.
//
// Summaries are made when an instance changes, so a caller can search and sort thousands in a fraction of the time
// that their wire types would take to build.
package summary

import (
	"net/netip"
	"strings"
	"time"
	"unique"

	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/base/fold"
	"eucad/store/cloud"
)

// An Answer is what DescribeInstances gives to a query.Receiver.
type Answer interface {
	// Summaries returns a new slice of the instances, in the order in which they were created.
	Summaries() []*Instance
}

// An Instance has the members of a wire.Instance that lists show. Callers share it, so it is read-only.
type Instance struct {
	// These are interned, so that a scan of all instances need not load their text.
	State, Type, Zone unique.Handle[string]

	Text     string // the ID, type, state, zone, addresses and tags (as key=value), folded, one per line
	SortName string // the folded name, or the ID if there is none
	ID, Name string

	PrivateIP, PublicIP netip.Addr
	Launched            time.Time
	Spot, Hibernated    bool

	// Impaired is no part of the answer. It only says that a call of DescribeInstanceStatus is worth its cost.
	Impaired bool
}

// Of returns the summary of an instance.
func Of(w *wire.Instance) Instance {
	s := Instance{ID: *w.InstanceId, State: unique.Make(*w.State.Name), Type: unique.Make(*w.InstanceType),
		Zone: unique.Make(*w.Placement.AvailabilityZone), Launched: *w.LaunchTime, Spot: w.SpotInstanceRequestId != nil}
	s.PrivateIP, _ = netip.ParseAddr(query.Val(w.PrivateIpAddress)) // the zero Addr stands for none
	s.PublicIP, _ = netip.ParseAddr(query.Val(w.PublicIpAddress))
	lines := append(make([]string, 0, 12), s.ID, *w.InstanceType, s.State.Value(), s.Zone.Value())
	s.Hibernated = *w.State.Name == string(cloud.Stopped) &&
		query.Val(query.Val(w.StateReason).Code) == cloud.UserHibernated.Code
	for _, n := range w.NetworkInterfaces {
		for _, a := range n.PrivateIpAddresses {
			lines = append(lines, query.Val(a.PrivateIpAddress))
			if a.Association != nil {
				lines = append(lines, query.Val(a.Association.PublicIp))
			}
		}
		for _, a := range n.Ipv6Addresses {
			lines = append(lines, query.Val(a.Ipv6Address))
		}
	}
	for _, t := range w.Tags {
		lines = append(lines, query.Val(t.Key)+"="+query.Val(t.Value))
		if query.Val(t.Key) == "Name" {
			s.Name = query.Val(t.Value)
		}
	}
	s.Text, s.SortName = fold.Text(strings.Join(lines, "\n")), s.ID
	if s.Name != "" {
		s.SortName = fold.Text(s.Name)
	}
	return s
}
