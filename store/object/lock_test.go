package object

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func newLockingRig(t *testing.T) *rig {
	r := newRig(t)
	r.must(r.s.DeleteBucket(t.Context(), r.b))
	r.must(r.s.CreateBucket(t.Context(), "b", "me", map[string]string{LockSetting: "on"}, nil))
	r.b = r.bucket()
	return r
}

func (r *rig) putLocked(l Lock) Target {
	r.t.Helper()
	v, err := r.s.Put(r.t.Context(), r.b, New{Name: "k", Body: strings.NewReader("x"), Size: 1, Lock: l,
		Seal: sealed("k")})
	r.must(err)
	return Target{Name: "k", ID: v.ID}
}

func TestLockProtectsVersions(t *testing.T) {
	t.Parallel()
	r := newLockingRig(t)
	past, future := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	for _, tt := range []struct {
		lock         Lock
		bypass, kept bool
	}{
		{Lock{}, false, false},
		{Lock{Hold: HoldOff}, false, false},
		{Lock{Hold: HoldOn}, true, true},
		{Lock{Mode: Governance, Until: future}, false, true},
		{Lock{Mode: Governance, Until: future}, true, false},
		{Lock{Mode: Compliance, Until: future}, true, true},
		{Lock{Mode: Compliance, Until: past}, false, false},
		{Lock{Mode: Compliance, Until: past, Hold: HoldOn}, false, true},
	} {
		target := r.putLocked(tt.lock)
		target.Bypass = tt.bypass
		done, err := r.s.DeleteEach(t.Context(), r.b, []Target{target, r.putLocked(Lock{})})
		r.must(err)
		_, err = r.s.Find(t.Context(), r.b, "k", target.ID)
		if (err == nil) != tt.kept || errors.Is(done[0].Refused, ErrLocked) != tt.kept || done[1].Refused != nil {
			t.Errorf("%+v: Find = %v, deletions = %+v", tt, err, done)
		}
	}
	r.reopen()
	if n, err := r.s.CountLocked(t.Context(), r.b); n != 4 || err != nil {
		t.Errorf("CountLocked = %d, %v; want 4", n, err)
	}
	if err := r.s.PurgeBucket(t.Context(), r.b); !errors.Is(err, ErrLocked) {
		t.Errorf("PurgeBucket = %v", err)
	}
	for name, change := range map[string]func(*Bucket) error{
		"suspend versioning": func(b *Bucket) error { b.Versions = Suspended; return nil },
		"disable the lock":   func(b *Bucket) error { delete(b.Settings, LockSetting); return nil },
	} {
		if err := r.s.SetBucket(t.Context(), r.b, change); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestRetentionIsOnlyExtended(t *testing.T) {
	t.Parallel()
	r := newLockingRig(t)
	soon := time.Now().Add(time.Hour).Truncate(time.Millisecond)
	later := soon.Add(time.Hour)
	for _, tt := range []struct {
		from, to   Lock
		bypass, ok bool
	}{
		{Lock{}, Lock{Mode: Compliance, Until: soon}, false, true},
		{Lock{Mode: Compliance, Until: soon}, Lock{Mode: Compliance, Until: later}, false, true},
		{Lock{Mode: Compliance, Until: soon}, Lock{Mode: Compliance, Until: soon, Hold: HoldOn}, false, true},
		{Lock{Mode: Compliance, Until: later}, Lock{Mode: Compliance, Until: soon}, true, false},
		{Lock{Mode: Compliance, Until: soon}, Lock{Mode: Governance, Until: later}, true, false},
		{Lock{Mode: Governance, Until: later}, Lock{Mode: Governance, Until: soon}, false, false},
		{Lock{Mode: Governance, Until: soon}, Lock{Mode: Compliance, Until: soon}, false, false},
		{Lock{Mode: Governance, Until: soon}, Lock{}, true, true},
	} {
		id := r.putLocked(tt.from).ID
		_, err := r.s.SetLock(t.Context(), r.b, "k", id, tt.bypass, func(l *Lock) { *l = tt.to })
		want := tt.from
		if tt.ok {
			want = tt.to
		}
		v, _ := r.s.Find(t.Context(), r.b, "k", id)
		if (err == nil) != tt.ok || v.Lock.Mode != want.Mode || !v.Lock.Until.Equal(want.Until) || v.Lock.Hold != want.Hold {
			t.Errorf("%+v: %v, and the lock is %+v", tt, err, v.Lock)
		}
	}
}

func TestLiftLocks(t *testing.T) {
	t.Parallel()
	r := newLockingRig(t)
	const versions = 1001 // more than one transaction lifts
	for range versions {
		r.putLocked(Lock{Mode: Compliance, Until: time.Now().Add(time.Hour), Hold: HoldOn})
	}
	if err := r.s.LiftLocks(t.Context(), "another", r.b.Name); err == nil {
		t.Error("the locks were lifted for an account that does not own the bucket")
	}
	if locked, err := r.s.LockedBuckets(t.Context(), r.b.Owner); locked[r.b.Name] != versions || err != nil {
		t.Errorf("LockedBuckets = %v, %v", locked, err)
	}
	r.must(r.s.LiftLocks(t.Context(), r.b.Owner, r.b.Name))
	r.must(r.s.PurgeBucket(t.Context(), r.b))
}
