package backup

import (
	"errors"
	"fmt"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/ec2"
)

func TestAuditTrailRepeatsSuspensions(t *testing.T) {
	t.Parallel()
	call := func(action, name, stop string) audit.Event {
		return audit.Event{Name: action, Parameters: map[string]string{"name": name, "stop": stop}}
	}
	d, ctx := Doubt{Calls: []audit.Event{
		call("SuspendAccount", "alice", "true"), call("SuspendAccount", "alice", ""),
		call("SuspendAccount", "resumed", ""), call("ResumeAccount", "resumed", ""),
		call("DeleteAccount", "deleted", ""), call("DeleteAccount", "wanted", ""), call("SuspendAccount", "newer", ""),
	}}, t.Context()
	newFrontEnd(t).change(func(tx store.Tx) error {
		err := ec2.Instances.Put(ctx, tx, cloud.Instance{ID: "i-2", AccountID: "a", State: cloud.Running})
		for _, name := range []string{"resumed", "deleted", "wanted"} {
			err = errors.Join(err, store.Accounts.Put(ctx, tx, cloud.Account{ID: name, Name: name}))
		}
		err = errors.Join(err, d.repeatSuspensions(ctx, tx, []string{"wanted"}))
		i, _, _ := ec2.Instances.Find(ctx, tx, "i-2")
		names, _ := tx.Column(ctx, `SELECT name FROM account WHERE body -> 'Suspended' = 'true' ORDER BY name`)
		if fmt.Sprint(names) != "[alice deleted]" || len(d.Suspended) != 2 || i.State != cloud.Stopping {
			t.Errorf("suspended: %v, reported: %v, alice's instance is %s", names, d.Suspended, i.State)
		}
		return err
	})
}
