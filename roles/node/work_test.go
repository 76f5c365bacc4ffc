package node

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/hyper/sim"
	netsim "eucad/net/sim"
	"eucad/roles/plan"
)

// A slowDriver finishes each Apply only when it is let.
type slowDriver struct {
	hyper.Driver
	proceed chan struct{}
}

func (s slowDriver) Apply(ctx context.Context, m hyper.Machine) error {
	<-s.proceed
	return s.Driver.Apply(ctx, m)
}

// An interface is detached while the hypervisor is busy with the plan before.
func TestPortRemovedMeanwhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t)
		slow := slowDriver{d.driver, make(chan struct{})}
		d.driver, d.network = slow, netsim.New()
		defer d.start()()
		g := newVpcGuest(one, "vpc-1", hyper.On)
		if err := d.Deliver(wholePlan(g)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()

		g = newVpcGuest(one, "vpc-1", hyper.On)
		g.machine.Ports = nil
		clear(g.vpc.Ifaces)
		if err := d.Deliver(wholePlan(g)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		close(slow.proceed)
		synctest.Wait()
		all := d.reported()
		for _, s := range all {
			if s.Err != "" {
				t.Errorf("reported: %s", s.Err)
			}
		}
		if !slices.ContainsFunc(all, running) || len(d.network.Plugged()) > 0 {
			t.Errorf("reports %+v, plugged %v", all, d.network.Plugged())
		}
	})
}

// A lateDriver returns from a request to shut down only when it is let.
type lateDriver slowDriver

func (l lateDriver) Apply(ctx context.Context, m hyper.Machine) error {
	if m.Power == hyper.Off {
		defer func() { <-l.proceed }()
	}
	return l.Driver.Apply(ctx, m)
}

// An eviction cuts a guest's power while a worker is asking it to shut down.
func TestPowerCutOvertakesWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t)
		late := lateDriver{d.driver, make(chan struct{})}
		d.driver.(*sim.Driver).SetDelays(0, time.Hour)
		d.driver = late
		defer d.start()()
		for _, power := range []hyper.Power{hyper.On, hyper.Off} {
			if err := d.Deliver(plan.Batch{Machines: []plan.Machine{guest(one, power)}}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if err := late.Halt(t.Context(), one, true); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		close(late.proceed)
		synctest.Wait()
		if all := d.reported(); all[len(all)-1].State != hyper.Stopped {
			t.Errorf("the guest is stopped, and the last report is %+v", all[len(all)-1])
		}
	})
}
