package lend

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"eucad/store/base/clock"
)

const (
	inhibitEvery   = time.Second      // between checks whether the host must stay awake
	inhibitRetry   = 30 * time.Second // after a failure
	inhibitTrouble = "the workstation's sleep inhibitor"
)

// KeepAwake keeps the host from suspending until ctx ends, except while it is reclaimed and has no guests. That
// includes the time outside its windows, because nothing would wake it for the next one.
func (l *Lender) KeepAwake(ctx context.Context, hasGuests func() bool) {
	if l.opt.Inhibit == nil || l.opt.Batch != nil { // a batch system manages its nodes' power
		return
	}
	needed := func() bool { return l.State().Reason != Reclaimed || hasGuests() }
	for wait := time.Duration(0); clock.Sleep(ctx, l.opt.Clock, wait); {
		if wait = inhibitEvery; !needed() {
			l.opt.Troubles.Clear(inhibitTrouble)
		} else if err := l.inhibitWhile(ctx, needed); err != nil {
			wait = inhibitRetry
			l.opt.Troubles.Set(inhibitTrouble, err,
				"make `systemd-inhibit --what=sleep true` work for root; until then, turn off automatic suspension")
		}
	}
}

func (l *Lender) inhibitWhile(ctx context.Context, needed func() bool) error {
	ctx, release := context.WithCancel(ctx)
	defer release()
	ended := make(chan error, 1)
	go func() { ended <- l.opt.Inhibit(ctx, func() { l.opt.Troubles.Clear(inhibitTrouble) }) }()
	ticks, stop := l.opt.Clock.Tick(inhibitEvery)
	defer stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-ticks:
			if !needed() {
				release()
			}
		}
	}
}

// InhibitSleep is Options.Inhibit for this host. Without logind it returns at once.
func InhibitSleep(ctx context.Context, held func()) error {
	if !hasLogind("/") {
		return nil
	}
	return systemdInhibit(ctx, held)
}

// systemdInhibit holds logind's lock for as long as a child reads from a pipe, so the lock also ends if eucad is
// killed. It does not inhibit "idle", which the screen lock and the idle detection need.
func systemdInhibit(ctx context.Context, held func()) error {
	cmd := exec.CommandContext(ctx, "systemd-inhibit", "--what=sleep", "--mode=block", "--who=eucad",
		"--why=This workstation is lent to the cloud. To take it back: eucad node reclaim", "sh", "-c", "echo; exec cat")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	var stderr strings.Builder
	cmd.Stdout, cmd.Stderr, cmd.Cancel, cmd.WaitDelay = onWrite(held), &stderr, stdin.Close, logindTime
	if err = cmd.Run(); ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("systemd-inhibit has ended (%v), so the host may suspend: %s", err,
		strings.TrimSpace(stderr.String()))
}

type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}
