package backup

import (
	"errors"
	"slices"
	"testing"
	"time"

	"eucad/store"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/logs"
	"eucad/store/module/sqs"
)

func TestRestoreKeepsProtections(t *testing.T) {
	t.Parallel()
	f, ctx := newFrontEnd(t), t.Context()
	group := asg.Group{ID: "group", AccountID: "a"}
	member := asg.Member{ID: "i-1", AccountID: "a", Group: group.ID, State: asg.InService}
	log := logs.Group{ARN: "log", AccountID: "a", RetentionDays: 1}
	var queue sqs.Queue
	queue.ARN, queue.AccountID, queue.Retention = "queue", "a", 60
	save := func(tx store.Tx) error {
		return errors.Join(asg.Groups.Put(ctx, tx, group), asg.Members.Put(ctx, tx, member),
			logs.Groups.Put(ctx, tx, log), sqs.Queues.Put(ctx, tx, queue))
	}
	f.change(save)
	backup := f.backUp(day)
	restore := func(want ...string) {
		t.Helper()
		if got := f.restore(backup, "").named(store.ChangeKept, store.DeletionKept); !slices.Equal(got, want) {
			t.Errorf("protected: %v, want %v", got, want)
		}
	}
	restore()

	member.Protected, member.State, log.RetentionDays, queue.Retention = true, asg.Standby, 0, 600
	group.Suspended = map[asg.Process]time.Time{asg.Terminate: day}
	f.change(save)
	restore("group", "i-1", "log", "queue")
	f.change(func(tx store.Tx) error {
		g, _, err1 := asg.Groups.Find(ctx, tx, group.ID)
		m, _, err2 := asg.Members.Find(ctx, tx, member.ID)
		l, _, err3 := logs.Groups.Find(ctx, tx, log.ARN)
		q, _, err4 := sqs.Queues.Find(ctx, tx, queue.ARN)
		if g.Runs(asg.Terminate) || !m.Protected || m.State != asg.Standby || l.RetentionDays != 0 || q.Retention != 600 {
			t.Errorf("restored: %+v\n%+v\n%+v\n%+v", g, m, l, q)
		}
		return errors.Join(err1, err2, err3, err4, asg.Members.Delete(ctx, tx, member))
	})

	restore("group", "i-1", "log", "queue")
	f.change(func(tx store.Tx) error {
		_, back, err := asg.Members.Find(ctx, tx, member.ID)
		if back {
			t.Error("a detached instance is back in its group")
		}
		return err
	})
}
