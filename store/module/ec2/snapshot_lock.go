package ec2

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
)

// LockState returns the state of a snapshot's lock, or "" if it has none. A jump of the clock ends no lock while it is
// in doubt. A snapshot without data has nothing to protect.
func LockState(ctx context.Context, rx store.Rx, s *cloud.Snapshot) (string, error) {
	l, now := s.Lock, rx.Now()
	switch {
	case l == nil:
		return "", nil
	case s.State == cloud.SnapshotError:
		return cloud.LockExpired, nil
	case !now.Before(l.Expires(now)):
		if c, err := deletion.ClockOf(ctx, rx, deletion.Scope{}); err != nil || !c.Skipped(l.Expires(now)) {
			return cloud.LockExpired, err
		}
	case now.Before(l.CoolOffEnds):
		return cloud.LockCoolOff, nil
	}
	return l.Mode, nil
}

func checkUnlocked(ctx context.Context, rx store.Rx, s *cloud.Snapshot) error {
	state, err := LockState(ctx, rx, s)
	if err != nil || state == "" || state == cloud.LockExpired {
		return err
	}
	return cloud.Faultf("SnapshotLocked", "%s, so it cannot be deleted.", describeLock(rx, s))
}

func lockedFault(rx store.Rx, s *cloud.Snapshot, consequence string) error {
	return cloud.Faultf("OperationNotPermitted", "%s, so %s.", describeLock(rx, s), consequence)
}

func describeLock(rx store.Rx, s *cloud.Snapshot) string {
	until := "the cloud's automatic deletions resume"
	if end := s.Lock.Expires(rx.Now()); end.After(rx.Now()) {
		until = end.Format(time.RFC3339)
	}
	return fmt.Sprintf("The snapshot '%s' is locked in %s mode until %s", s.ID, s.Lock.Mode, until)
}

// LockSnapshot locks a snapshot, or changes its lock. It sets the times of next.
func LockSnapshot(ctx context.Context, tx store.Tx, s *cloud.Snapshot, next cloud.SnapshotLock) error {
	if s.State == cloud.SnapshotError {
		return cloud.Faultf("IncorrectState", "The snapshot '%s' is in the state error.", s.ID)
	}
	state, err := LockState(ctx, tx.Rx, s)
	if err != nil {
		return err
	}
	now := tx.Now()
	if next.Created = now; state != "" && state != cloud.LockExpired {
		next.Created, next.Started = s.Lock.Created, s.Lock.Started
	}
	if next.CoolOffHours > 0 {
		next.CoolOffEnds = now.Add(time.Duration(next.CoolOffHours) * time.Hour)
	}
	weaker := next.Mode != cloud.LockCompliance || next.CoolOffHours > 0
	switch end := next.Expires(now); {
	case state == cloud.LockCompliance && (weaker || end.Before(s.Lock.Expires(now))):
		return lockedFault(tx.Rx, s, "the lock can only be extended")
	case !end.After(now):
		return cloud.Faultf("InvalidParameterValue", "The lock would have expired at %s. Its duration counts from the "+
			"time when the snapshot was first locked.", end.Format(time.RFC3339))
	}
	limits, err := tx.Limits(ctx, s.AccountID)
	if err := cmp.Or(err, limits.AllowLock(cloud.LockTooLong, now, next.Expires(now))); err != nil {
		return err
	}
	s.Lock = &next
	startLock(s, now)
	return Snapshots.Put(ctx, tx, *s)
}

func startLock(s *cloud.Snapshot, now time.Time) {
	if s.Lock != nil && s.Lock.Started.IsZero() && s.State == cloud.SnapshotCompleted {
		s.Lock.Started = now
	}
}

// UnlockSnapshot removes a lock, unless it is in compliance mode and past its cooling-off period.
func UnlockSnapshot(ctx context.Context, tx store.Tx, s cloud.Snapshot) error {
	switch state, err := LockState(ctx, tx.Rx, &s); {
	case err != nil:
		return err
	case state == "":
		return cloud.Faultf("IncorrectState", "The snapshot '%s' is not locked.", s.ID)
	case state == cloud.LockCompliance:
		return lockedFault(tx.Rx, &s, "it cannot be unlocked")
	}
	s.Lock = nil
	return Snapshots.Put(ctx, tx, s)
}

var lockedSnapshots = Snapshots.Where("account_id = ? AND body ->> '$.Lock.Mode' <> ''")

// LockedSnapshots returns an account's snapshots whose locks are in force.
func LockedSnapshots(ctx context.Context, rx store.Rx, account string) (locked []cloud.Snapshot, _ error) {
	all, err := Snapshots.Query(ctx, rx, lockedSnapshots, account)
	for _, s := range all {
		if state, err := LockState(ctx, rx, &s); err != nil {
			return nil, err
		} else if state != cloud.LockExpired {
			locked = append(locked, s)
		}
	}
	return locked, err
}

// CheckNoLocks returns a Fault if the deletion of an account would delete a locked snapshot.
func CheckNoLocks(ctx context.Context, rx store.Rx, account string) error {
	locked, err := LockedSnapshots(ctx, rx, account)
	if len(locked) == 0 {
		return err
	}
	return lockedFault(rx, &locked[0], "its account cannot be deleted. Suspend the account until then, or override "+
		"its locks with 'eucad account lift-locks "+account+"'")
}
