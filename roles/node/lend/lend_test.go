package lend

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud"
)

func TestWindowsAndIdleTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		windows, err := ParseWindows("02:00-03:00") // the bubble starts at 01:00 in this zone
		if err != nil {
			t.Fatal(err)
		}
		var active time.Time
		var broken error
		o := Options{Rule: Rule{Windows: windows, Idle: 5 * time.Minute}, Dir: t.TempDir(), Location: berlin(t),
			LastActive: func(context.Context, time.Time) (time.Time, error) { return active, broken }}
		var l *Lender
		restart := func() {
			if l, err = Open(t.Context(), o); err != nil {
				t.Fatal(err)
			}
		}
		after := func(d time.Duration, state cloud.LendingState, reason string) cloud.Lending {
			t.Helper()
			for range d / senseEvery {
				time.Sleep(senseEvery)
				l.Update(t.Context())
			}
			saved, err := ReadState(o.Dir)
			if s := l.State(); s.State != state || s.Reason != reason || err != nil || saved != s {
				t.Fatalf("at %s: %+v, saved %+v, %v; want %s, %q", time.Now(), s, saved, err, state, reason)
			}
			return saved
		}
		restart()
		after(59*time.Minute, cloud.LendingClosed, OutsideWindow)
		after(time.Minute, cloud.LendingOpen, "")
		restart()
		after(0, cloud.LendingOpen, "")

		active = time.Now()
		closed := after(senseEvery, cloud.LendingClosed, OwnerActive).Closed
		after(time.Minute, cloud.LendingClosed, OwnerActive)
		restart()
		if s := after(4*time.Minute, cloud.LendingClosed, OwnerActive); !s.Closed.Equal(closed) {
			t.Errorf("a restart moves the closing time from %s to %s", closed, s.Closed)
		}
		after(time.Minute, cloud.LendingOpen, "")

		broken = errors.New("logind does not answer")
		after(2*senseEvery, cloud.LendingOpen, "")
		after(senseEvery, cloud.LendingClosed, IdleUnknown)
		broken = nil
		s := after(senseEvery, cloud.LendingOpen, "")

		after(time.Until(s.Until)-WarnTime-senseEvery, cloud.LendingOpen, "")
		after(senseEvery, cloud.LendingClosing, WindowEnding)
		if s := after(WarnTime, cloud.LendingClosed, OutsideWindow); s.Closed.Sub(s.Since) != WarnTime {
			t.Errorf("the warning at %s is forgotten when the window closes: %+v", s.Since, s)
		}

		o.Rule = Rule{}
		restart()
		if _, err := ReadState(o.Dir); l.State().State != "" || !errors.Is(err, ErrNoWorkstation) {
			t.Errorf("without a rule the state is %+v, and the saved one %v", l.State(), err)
		}
	})
}
