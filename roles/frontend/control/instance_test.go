package control

import (
	"testing"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

func TestStepInstance(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(s cloud.InstanceState, boot uint64) cloud.Instance {
		return cloud.Instance{ID: "i-1", State: s, Node: "n1", Boot: boot, Since: start}
	}
	terminates := at(cloud.Running, 1)
	terminates.ShutdownTerminates = true
	nowhere := at(cloud.ShuttingDown, 1)
	nowhere.Node = ""
	for _, tt := range []struct {
		name   string
		in     cloud.Instance
		seen   *plan.Status
		wait   time.Duration
		want   cloud.InstanceState
		reason string
	}{
		{"booted", at(cloud.Pending, 1), &plan.Status{State: hyper.Running, Boot: 1}, 0, cloud.Running, ""},
		{"no word yet", at(cloud.Pending, 1), nil, time.Minute, cloud.Pending, ""},
		{"word of the boot before", at(cloud.Pending, 2), &plan.Status{State: hyper.ShutDown, Boot: 1}, 0, cloud.Pending, ""},
		{"running from the boot before", at(cloud.Pending, 2), &plan.Status{State: hyper.Running, Boot: 1}, 0,
			cloud.Pending, ""},
		{"may still work", at(cloud.Pending, 1), &plan.Status{State: hyper.Absent, Err: "no libvirtd"}, time.Minute,
			cloud.Pending, ""},
		{"cannot work", at(cloud.Pending, 1), &plan.Status{State: hyper.Absent, Err: "no space", Final: true}, 0,
			cloud.ShuttingDown, "Server.InternalError"},
		{"cannot start again", at(cloud.Pending, 2),
			&plan.Status{State: hyper.Absent, Err: "no space", Final: true}, 0, cloud.Stopping, "Server.InternalError"},
		{"never came up", at(cloud.Pending, 1), nil, time.Hour, cloud.ShuttingDown, "Server.InternalError"},
		{"over before it was seen", at(cloud.Pending, 1), &plan.Status{State: hyper.ShutDown, Boot: 1}, 0,
			cloud.Stopped, "Client.InstanceInitiatedShutdown"},
		{"guest shut down", at(cloud.Running, 1), &plan.Status{State: hyper.ShutDown, Boot: 1}, 0, cloud.Stopped,
			"Client.InstanceInitiatedShutdown"},
		{"guest shut down for good", terminates, &plan.Status{State: hyper.ShutDown, Boot: 1}, 0,
			cloud.ShuttingDown, "Client.InstanceInitiatedShutdown"},
		{"guest crashed", terminates, &plan.Status{State: hyper.Crashed, Boot: 1}, 0, cloud.Stopped, "Server.InternalError"},
		{"late word of an earlier boot", at(cloud.Running, 3), &plan.Status{State: hyper.ShutDown, Boot: 2}, 0,
			cloud.Running, ""},
		{"stopped as asked", at(cloud.Stopping, 1), &plan.Status{State: hyper.ShutDown, Boot: 1}, 0, cloud.Stopped, ""},
		{"not stopped yet", at(cloud.Stopping, 1), &plan.Status{State: hyper.Running, Boot: 1}, time.Second,
			cloud.Stopping, ""},
		{"gone", at(cloud.ShuttingDown, 1), &plan.Status{State: hyper.Absent, Ended: true}, 0, cloud.Terminated, ""},
		{"not gone yet", at(cloud.ShuttingDown, 1), &plan.Status{State: hyper.Absent}, time.Hour, cloud.ShuttingDown, ""},
		{"stopped, by a restored store", at(cloud.Stopped, 1), &plan.Status{State: hyper.Running, Boot: 3}, 0,
			cloud.Running, ""},
		{"stopping, by a restored store", at(cloud.Stopping, 1), &plan.Status{State: hyper.Running, Boot: 3}, time.Hour,
			cloud.Running, ""},
		{"ending, by a restored store", at(cloud.ShuttingDown, 1), &plan.Status{State: hyper.Running, Boot: 3}, 0,
			cloud.ShuttingDown, ""},
		{"never placed", nowhere, nil, 0, cloud.Terminated, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := stepInstance(tt.in, tt.seen, tt.wait, start)
			reason := ""
			if got.Reason != nil {
				reason = got.Reason.Code
			}
			if got.State != tt.want || reason != tt.reason {
				t.Errorf("state = %s (%s), want %s (%s)", got.State, reason, tt.want, tt.reason)
			}
		})
	}
	stuck := stepInstance(at(cloud.Stopping, 1), nil, stopTime+time.Second, start)
	if !stuck.Cut {
		t.Error("a guest that does not shut down is not cut")
	}
}

// A terminated instance is removed from its node only once its guest is off, or at the deadline.
func TestGracefulTermination(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	i := cloud.Instance{ID: "i-1", State: cloud.ShuttingDown, Graceful: true, Node: "n1", Boot: 1, Since: start}
	for _, tt := range []struct {
		name    string
		seen    *plan.Status
		wait    time.Duration
		removed bool
	}{
		{"no report", nil, stopTime, false},
		{"still running", &plan.Status{State: hyper.Running, Boot: 1, Since: start}, time.Minute, false},
		{"stale report", &plan.Status{State: hyper.Stopped, Boot: 1, Since: start.Add(-time.Hour)}, 0, false},
		{"shut down", &plan.Status{State: hyper.ShutDown, Boot: 1, Since: start}, 0, true},
		{"down with its host", &plan.Status{State: hyper.Stopped, Boot: 1, Since: start}, 0, true},
		{"deadline", nil, stopTime + time.Second, true},
	} {
		next := stepInstance(i, tt.seen, tt.wait, start)
		m := plan.NewMachine(cloud.Site{}, plan.InstanceRows{Instance: next})
		if next.State != cloud.ShuttingDown || m.Ended != tt.removed || (m.Power == hyper.Off) == tt.removed {
			t.Errorf("%s: %s, planned as ended %v, power %s", tt.name, next.State, m.Ended, m.Power)
		}
		if tt.removed && !differs(&i, &next) {
			t.Errorf("%s: the step is not stored", tt.name)
		}
	}
}

// What takes longer than usual says what it waits for, until it is over.
func TestLate(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	in := func(s cloud.InstanceState) cloud.Instance {
		return cloud.Instance{ID: "i-1", State: s, Node: "n1", Boot: 1, Since: start}
	}
	fails := &plan.Status{State: hyper.Absent, Err: "no libvirtd"}
	for _, tt := range []struct {
		name string
		in   cloud.Instance
		seen *plan.Status
		wait time.Duration
		want string
	}{
		{"in time", in(cloud.Pending), nil, usualTime - 2*time.Second, ""},
		{"no word", in(cloud.Pending), nil, usualTime + 1, "its node n1 has not yet reported it as running"},
		{"a word early", in(cloud.Pending), fails, time.Second, ""},
		{"a word", in(cloud.Pending), fails, usualTime + 1, "its node reports: no libvirtd"},
		{"stopping", in(cloud.Stopping), nil, usualTime + 1, "the guest OS has not shut down yet"},
		{"ending", in(cloud.ShuttingDown), nil, usualTime + 1, "its node n1 has not yet reported it as removed"},
		{"at rest", in(cloud.Running), nil, time.Hour, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := stepInstance(tt.in, tt.seen, tt.wait, start)
			if got.Late != tt.want {
				t.Errorf("it waits for %q, want %q", got.Late, tt.want)
			}
			if again := stepInstance(got, nil, tt.wait+time.Second, start); again.Late != got.Late {
				t.Errorf("later it waits for %q, want %q as before", again.Late, got.Late)
			}
			if why := got.Why(); tt.want != "" && (why == nil || why.Message != string(got.State)+": "+tt.want) {
				t.Errorf("the state reason is %v", why)
			}
		})
	}
	was := stepInstance(in(cloud.Pending), fails, time.Minute, start)
	is := stepInstance(was, &plan.Status{State: hyper.Running, Boot: 1}, time.Minute, start)
	if is.Late != "" || is.Why() != nil {
		t.Errorf("once it runs it waits for %q", is.Late)
	}
}

// A report that was on its way while the instance was started and stopped
// again says nothing of this stop.
func TestLateReport(t *testing.T) {
	i := cloud.Instance{ID: "i-1", State: cloud.Stopping, Node: "n1", Boot: 2, Since: time.Unix(100, 0)}
	for _, tt := range []struct {
		name string
		s    plan.Status
		want cloud.InstanceState
	}{
		{"of the stop before", plan.Status{State: hyper.Stopped, Boot: 1, Since: i.Since.Add(-time.Minute)}, cloud.Stopping},
		{"of the stop before, since when the clock was set back",
			plan.Status{State: hyper.Stopped, Boot: 1, Since: i.Since.Add(time.Hour)}, cloud.Stopping},
		{"of this stop", plan.Status{State: hyper.Stopped, Boot: 2, Since: i.Since}, cloud.Stopped},
		{"of this stop, never started", plan.Status{State: hyper.Stopped, Boot: 1, Since: i.Since}, cloud.Stopped},
		{"the guest ended before it was asked",
			plan.Status{State: hyper.ShutDown, Boot: 2, Since: i.Since.Add(-time.Second)}, cloud.Stopped},
		{"of a node that does not say", plan.Status{State: hyper.Stopped, Boot: 2}, cloud.Stopped},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := stepInstance(i, &tt.s, time.Second, i.Since).State; got != tt.want {
				t.Errorf("state = %s, want %s", got, tt.want)
			}
		})
	}
}

// The backup has the instance as stopped while its node was lost, and the node has started it since.
func TestOutrunInstanceIsNotImpaired(t *testing.T) {
	t.Parallel()
	stopped := cloud.Instance{State: cloud.Stopped, Boot: 1, Impaired: true}
	if i := outrun(stopped, &plan.Status{State: hyper.Running, Boot: 3}, time.Now()); i.Impaired {
		t.Errorf("it is %s and impaired", i.State)
	}
}
