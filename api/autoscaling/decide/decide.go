// Package decide holds Auto Scaling's decisions. They depend only on a View, and do no I/O.
//
// Every replacement works in the same way, whatever its reason. Replacements marks some members, which then no longer
// count towards the desired capacity. The ordinary scale-out launches their successors, and Replaced names a marked
// member once the group has enough capacity without it.
package decide

import (
	"slices"
	"time"

	"eucad/net/balancer"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/deletion"
)

// A View is a group as one transaction sees it.
type View struct {
	Group   *asg.Group
	Members []*Member
	Mix     *Mix // nil without a mixed instances policy

	Now     time.Time
	Started time.Time      // when this front end began to serve
	Paused  bool           // the clock or the records are in doubt; see package deletion
	Clock   deletion.Clock // of all its zones; only a refresh needs it

	// Due collects the earliest future time at which a decision could change by itself.
	Due time.Time
}

// A Mix divides capacity between on-demand and Spot instances.
type Mix struct{ Base, OnDemandPercent int64 }

// A Member is a stored member with what is known about it.
type Member struct {
	asg.Member
	Instance *cloud.Instance
	Target   balancer.State // the worst of Healthy, Initial and Unhealthy, or "" if no load balancer uses it
	Isolated bool           // since a restore, its host has not connected, or a volume server refuses its disk
	AtRisk   bool           // it has a rebalance recommendation

	Clock *deletion.Clock // of its zone; nil if it has just joined
	Doubt string          // why the group must not terminate it on its own decision

	// Only scale-in and refreshes need these.
	Current         bool // the group would launch the same today
	CurrentTemplate bool // or at least from some version of the same template
	Rank            int  // of its type in the allocation strategy; 0 is the best
}

// Reached reports whether a time has come. If not, the group is due then.
func (v *View) Reached(t time.Time) bool {
	if !t.After(v.Now) {
		return true
	}
	if v.Due.IsZero() || t.Before(v.Due) {
		v.Due = t
	}
	return false
}

// Active reports whether m is in service, or on its way there.
func (m *Member) Active() bool { return !m.Warm && (m.State == asg.InService || m.State.Starting()) }

// Counts reports whether m counts towards the desired capacity.
func (m *Member) Counts() bool { return m.Active() && m.Replacement == nil }

// Pooled reports whether m is in the warm pool, or on its way there.
func (m *Member) Pooled() bool { return m.Warm && !m.Leaving() }

// Leaving reports whether m is being terminated or detached, or has been.
func (m *Member) Leaving() bool { return m.State.Ending() || m.State == asg.Detaching || m.Gone() }

// Gone reports whether m has left the group.
func (m *Member) Gone() bool { return m.State == asg.Terminated || m.State == asg.Detached }

// Busy reports whether an activity of m is in progress.
func (m *Member) Busy() bool { return m.Activity != nil }

func (m *Member) marked() bool { return m.Active() && m.Replacement != nil && !m.Away() }

// Select returns the members that pass a test.
func (v *View) Select(test func(*Member) bool) (selected []*Member) {
	for _, m := range v.Members {
		if test(m) {
			selected = append(selected, m)
		}
	}
	return selected
}

// Any reports whether a member passes a test.
func (v *View) Any(test func(*Member) bool) bool { return slices.ContainsFunc(v.Members, test) }

// Capacity returns the weight of the members that pass a test.
func (v *View) Capacity(test func(*Member) bool) (units int64) {
	for _, m := range v.Members {
		if test(m) {
			units += m.Weight
		}
	}
	return units
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }

// trueFirst orders true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
