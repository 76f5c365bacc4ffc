package lend

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/trouble"
)

func TestKeepAwake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var locked, guests, allowed atomic.Bool
		windows, _ := ParseWindows("19:00-20:00")
		o := Options{Rule: Rule{Windows: windows}, Dir: t.TempDir(), Location: time.UTC, Troubles: new(trouble.List),
			Inhibit: func(ctx context.Context, held func()) error {
				if !allowed.Load() {
					return errors.New("access denied")
				}
				locked.Store(true)
				defer locked.Store(false)
				held()
				<-ctx.Done()
				return nil
			}}
		l, err := Open(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		go l.KeepAwake(t.Context(), guests.Load)
		for _, step := range []struct{ allowed, reclaimed, guests, want bool }{
			{},
			{allowed: true, want: true},
			{allowed: true, reclaimed: true, guests: true, want: true},
			{allowed: true, reclaimed: true},
			{allowed: true, want: true},
		} {
			allowed.Store(step.allowed)
			guests.Store(step.guests)
			if err := SetReclaimed(o.Dir, step.reclaimed); err != nil {
				t.Fatal(err)
			}
			l.Update(t.Context())
			time.Sleep(2 * inhibitRetry)
			if troubles := o.Troubles.All(); locked.Load() != step.want || (len(troubles) == 0) != step.allowed {
				t.Errorf("%+v: locked = %t, troubles = %v", step, locked.Load(), troubles)
			}
		}
	})
}

func TestSystemdInhibit(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	program := filepath.Join(dir, "systemd-inhibit")
	standIn := func(script string) {
		if err := os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	standIn(`echo "$1 $2" >"$0.lock"; shift 4; "$@"; rm "$0.lock"`)
	ctx, release := context.WithCancel(t.Context())
	defer release()
	var lock []byte
	err := systemdInhibit(ctx, func() {
		lock, _ = os.ReadFile(program + ".lock")
		release()
	})
	if _, gone := os.Stat(program + ".lock"); err != nil || gone == nil || string(lock) != "--what=sleep --mode=block\n" {
		t.Errorf("lock = %q, released: %t, %v", lock, gone != nil, err)
	}

	standIn("echo Access denied >&2; exit 1")
	err = systemdInhibit(t.Context(), func() { t.Error("a refused lock is held") })
	if !strings.Contains(fmt.Sprint(err), "Access denied") {
		t.Errorf("error = %v", err)
	}
}
