package node

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

func TestAccountLeavesFreezeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t)
		defer d.start()()
		var all []plan.Machine
		var ids []string
		for n := range maxFreezes + 1 { // only the last belongs to another account
			m := guest(fmt.Sprintf("i-%017d", n), hyper.On)
			m.Metadata = &cloud.Metadata{AccountID: fmt.Sprint(n / maxFreezes)}
			all, ids = append(all, m), append(ids, m.ID)
		}
		if err := d.Deliver(plan.Batch{Full: true, Machines: all}); err != nil {
			t.Fatal(err)
		}
		d.await(running, ids...)
		for _, id := range ids {
			go d.Freeze(t.Context(), plan.Freeze{Instance: id})
			time.Sleep(time.Second)
		}
		if held, err := d.driver.(hyper.Freezer).Thaw(t.Context(), ids[maxFreezes]); !held {
			t.Errorf("the other account's guest was not frozen: %v", err)
		}
	})
}
