package node

import (
	"testing"

	"eucad/hyper"
	"eucad/roles/plan"
)

// After a restore, a host has its guests but no saved plan.
func TestNoOrphansBeforeTheFirstPlan(t *testing.T) {
	const id = "i-00000000000000001"
	d := newDesk(t)
	stop := d.start()
	whole := plan.Batch{Rev: 1, Full: true, Machines: []plan.Machine{guest(id, hyper.On)}}
	if err := d.Take(plan.Message{Epoch: 1, Batch: whole}); err != nil {
		t.Fatal(err)
	}
	d.await(running, id)
	stop()

	fresh := New(Options{Name: "n1", Driver: d.driver})
	if got, err := fresh.Orphans(t.Context()); err != nil || got != nil {
		t.Errorf("orphans = %v, %v", got, err)
	}
	if fresh.RemoveOrphan(t.Context(), id) == nil {
		t.Error("a guest that the cloud may know was removed")
	}
}
