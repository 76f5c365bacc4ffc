package decide

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// newView returns a steady group with one member for each letter of zones. Member "0" is the oldest.
func newView(zones string) *View {
	v := &View{Now: now, Group: &asg.Group{Desired: int64(len(zones)), Zones: []string{"a", "b", "c"},
		HealthCheckType: "ELB", TerminationPolicies: []string{"Default"}}}
	for _, zone := range zones {
		v.add(Order{Zone: string(zone), Units: 1}, 1)
	}
	return v
}

func (v *View) add(o Order, weight int64) {
	for range ceilDiv(o.Units, weight) {
		n := len(v.Members)
		v.Members = append(v.Members, &Member{Current: true, Instance: &cloud.Instance{State: cloud.Running},
			Member: asg.Member{ID: fmt.Sprint(n), State: asg.InService, Zone: o.Zone, Spot: o.Spot, Weight: weight,
				Created: now.Add(time.Duration(n-50) * time.Minute)}})
	}
}

func TestHealth(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*View, *Member) // of a member that fails its load balancer's check
		want   string
	}{
		{"reported", func(*View, *Member) {}, TargetCheck},
		{"no report", func(_ *View, m *Member) { m.Target = balancer.Initial }, ""},
		{"EC2 checks only", func(v *View, _ *Member) { v.Group.HealthCheckType = "EC2" }, ""},
		{"grace period", func(v *View, m *Member) { v.Group.GracePeriod, m.Since = time.Second, now }, ""},
		{"new front end", func(v *View, _ *Member) { v.Started = now }, ""},
		{"restored", func(_ *View, m *Member) { m.Isolated = true }, ""},
		{"host lost", func(_ *View, m *Member) { m.Instance.Impaired = true }, ""},
		{"failing over", func(_ *View, m *Member) { m.Instance.State = cloud.Pending }, ""},
		{"just recovered", func(_ *View, m *Member) { m.Recovered = now }, ""},
		{"being imaged", func(_ *View, m *Member) { m.Instance.State, m.Instance.Imaging = cloud.Stopped, "ami-1" }, ""},
		{"stopped", func(_ *View, m *Member) { m.Instance.State = cloud.Stopped }, NotRunning},
		{"unresponsive", func(_ *View, m *Member) { m.Instance.Boot, m.Instance.FailedBoot = 1, 1 }, StatusCheck},
	} {
		v := newView("a")
		m := v.Members[0]
		m.Target = balancer.Unhealthy
		tt.change(v, m)
		if m.Recovering = m.InRecovery(); v.Health(m) != tt.want {
			t.Errorf("%s: Health = %q, want %q", tt.name, v.Health(m), tt.want)
		}
	}
}

func TestScaleIn(t *testing.T) {
	for _, tt := range []struct {
		zones, policy string
		second        func(*Member)
		want          string
	}{
		{"aaa", "OldestInstance", nil, "0"},
		{"aaa", "NewestInstance", nil, "2"},
		{"abb", "OldestInstance", nil, "1"},
		{"aax", "OldestInstance", nil, "2"},
		{"abb", "OldestInstance", func(m *Member) { m.Protected = true }, "2"},
		{"aaa", "OldestInstance", func(m *Member) { m.Unhealthy = UserCheck }, "1"},
		{"aaa", "Default", func(m *Member) { m.Current = false }, "1"},
		{"aaa", "AllocationStrategy", func(m *Member) { m.Rank = 1 }, "1"},
		{"aaa", "ClosestToNextInstanceHour", func(m *Member) { m.Created = now.Add(-119 * time.Minute) }, "1"},
	} {
		v := newView(tt.zones)
		if v.Group.Desired, v.Group.TerminationPolicies = 2, []string{tt.policy}; tt.second != nil {
			tt.second(v.Members[1])
		}
		if got := v.ScaleIn(false); len(got) != 1 || got[0] != v.Members[tt.want[0]-'0'] {
			t.Errorf("%s in %s does not choose only member %s", tt.policy, tt.zones, tt.want)
		}
	}
}

func TestMassFailureIsHealedInBatches(t *testing.T) {
	v := newView("aaaaaaaaaabbbbbbbbbb")
	for _, m := range v.Members {
		m.Unhealthy = TargetCheck
	}
	marks := v.Replacements()
	for _, m := range marks {
		m.State, m.Unhealthy = asg.Pending, "" // its successor
	}
	if more := v.Replacements(); len(marks) != 2 || len(more) != 0 {
		t.Errorf("%d and then %d of 20 are replaced, want 2 and 0", len(marks), len(more))
	}
}

// Scaling and rebalancing must not undo each other for ever, whatever the weights and markets.
func TestGroupsComeToRest(t *testing.T) {
	for seed := range uint64(1000) {
		random, v := rand.New(rand.NewPCG(seed, 0)), newView("")
		for range 3 {
			v.Group.Desired, v.Group.Zones = random.Int64N(20), []string{"a", "b", "c"}[random.IntN(3):]
			v.Mix = &Mix{Base: random.Int64N(4), OnDemandPercent: 25 * random.Int64N(5)}
			weights := map[bool]int64{false: 1 + random.Int64N(4), true: 1 + random.Int64N(4)}
			for steps := 0; v.step(weights); steps++ {
				if steps > 200 {
					t.Fatalf("seed %d: the group keeps changing: %+v %+v %v %+v", seed, v.Group, v.Mix, weights, v.tally(false))
				}
			}
			if got := v.tally(false); got.total < v.Group.Desired || got.onDemand < v.onDemandTarget() {
				t.Fatalf("seed %d: capacity %+v, want %d with %d on-demand", seed, got, v.Group.Desired, v.onDemandTarget())
			}
		}
	}
}

// step applies one decision at once, and reports whether there was any. weights are those of Spot and other launches.
func (v *View) step(weights map[bool]int64) bool {
	if surplus := v.ScaleIn(false); len(surplus) > 0 {
		v.Members = slices.DeleteFunc(v.Members, func(m *Member) bool { return slices.Contains(surplus, m) })
		return true
	}
	for _, spot := range []bool{false, true} {
		if o := v.ScaleOut(v.Group.Zones, spot, false); o.Units > 0 {
			v.add(o, weights[spot])
			return true
		}
	}
	mark, o := v.Rebalance(v.Group.Zones)
	v.add(o, weights[o.Spot])
	v.Members = slices.DeleteFunc(v.Members, func(m *Member) bool { return m == mark.Member })
	return mark.Member != nil
}
