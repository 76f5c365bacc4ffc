package object

import (
	"context"
	"time"

	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
)

// LockSetting names the bucket setting that enables object lock. A bucket that has it keeps
// it, and keeps versioning enabled.
const LockSetting = "object-lock"

// Retention modes, and the states of a legal hold.
const (
	Governance = "GOVERNANCE" // a caller with permission may bypass it
	Compliance = "COMPLIANCE" // nobody may

	HoldOn  = "ON"
	HoldOff = "OFF"
)

// A Lock protects a version from deletion. The zero Lock does not.
type Lock struct {
	Mode  string    `json:"m,omitempty"` // of the retention; "" for none
	Until time.Time `json:"u,omitzero"`  // the end of the retention
	Hold  string    `json:"h,omitempty"` // "" if a legal hold was never set
}

// ErrLocked refuses to delete a locked version, or to weaken its retention.
var ErrLocked = cloud.Faultf("AccessDenied", "Access Denied because object protected by object lock.")

// retains reports whether the retention binds a caller who may, or may not, bypass governance mode.
func (l Lock) retains(now time.Time, bypass bool) bool {
	return now.Before(l.Until) && (l.Mode == Compliance || !bypass)
}

func (l Lock) protects(now time.Time, bypass bool) bool {
	return l.Hold == HoldOn || l.retains(now, bypass)
}

func (l Lock) untilMillis() int64 {
	if l.Mode == "" {
		return 0
	}
	return l.Until.UnixMilli()
}

// Locking reports whether object lock is enabled for the bucket.
func (b *Bucket) Locking() bool { return b.Settings[LockSetting] != "" }

// checkLocking refuses a change of a bucket that would let locked versions be overwritten.
func checkLocking(was bool, now *Bucket) error {
	switch {
	case was && (!now.Locking() || now.Versions != Enabled):
		return cloud.Faultf("InvalidBucketState",
			"An Object Lock configuration is present on this bucket, so the versioning state cannot be changed.")
	case now.Locking() && now.Versions != Enabled:
		return cloud.Faultf("InvalidBucketState",
			"Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration")
	}
	return nil
}

// SetLock changes the lock of a version, and returns the version's id. A retention in force can
// only be extended, unless it is in governance mode and bypass is set.
func (s *Store) SetLock(ctx context.Context, b *Bucket, name, id string, bypass bool, change func(*Lock)) (
	changed string, err error,
) {
	err = s.write(ctx, func(t *tx) error {
		v, err := find(t.Conn, b, name, id)
		if err == nil {
			err = there(v, name, id)
		}
		if err != nil {
			return err
		}
		next := v.Lock
		change(&next)
		if v.Lock.retains(t.now, bypass) && (next.Mode != v.Lock.Mode || next.Until.Before(v.Lock.Until)) {
			return ErrLocked
		}
		changed = v.ID
		return t.Exec(`UPDATE version SET retention = ?, retain_until = ?, legal_hold = ?
			WHERE bucket = ? AND name = ? AND age = ?`, next.Mode, next.untilMillis(), next.Hold, b.id, name, v.age)
	})
	return changed, err
}

// CountLocked returns how many versions of a bucket are under retention or a legal hold.
func (s *Store) CountLocked(ctx context.Context, b *Bucket) (n int64, err error) {
	if !b.Locking() {
		return 0, nil
	}
	err = s.view(ctx, func(c sqldb.Conn) error {
		return c.Row(`SELECT COUNT(*) FROM version WHERE bucket = ? AND (legal_hold = ? OR retain_until > ?)`,
			b.id, HoldOn, time.Now().UnixMilli()).Scan(&n)
	})
	return n, err
}

// LockedBuckets returns CountLocked for each bucket of an account that has locked versions, by name.
func (s *Store) LockedBuckets(ctx context.Context, account string) (map[string]int64, error) {
	locked := map[string]int64{}
	for _, b := range s.Buckets(account) {
		n, err := s.CountLocked(ctx, b)
		if err != nil {
			return nil, err
		}
		if n > 0 {
			locked[b.Name] = n
		}
	}
	return locked, nil
}

// LiftLocks ends, for the operator, the retention and the legal hold of every version in a bucket of an account.
func (s *Store) LiftLocks(ctx context.Context, account, bucket string) error {
	b, err := s.Bucket(bucket)
	if err != nil {
		return err
	}
	if b.Owner != account {
		return cloud.Faultf("NoSuchBucket", "The account %s has no bucket %s.", account, bucket)
	}
	q := Query{Most: 1000, All: true} // per transaction, so that other writers get their turn
	for {
		l, err := s.List(ctx, b, q)
		if err == nil {
			err = s.write(ctx, func(t *tx) error { return t.liftLocks(b, l.Versions) })
		}
		if err != nil || !l.More {
			return err
		}
		q.After, q.AfterID, q.Resumed = l.Last, l.LastID, true
	}
}

func (t *tx) liftLocks(b *Bucket, versions []Version) error {
	t.removes()
	for _, v := range versions {
		if v.Lock == (Lock{}) {
			continue
		}
		err := t.Exec(`UPDATE version SET retention = '', retain_until = 0, legal_hold = ''
			WHERE bucket = ? AND name = ? AND age = ?`, b.id, v.Name, v.age)
		if err != nil {
			return err
		}
	}
	return nil
}
