package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
)

const (
	guardEvery = 100 * time.Millisecond
	watchEvery = time.Second
	idleEvery  = 10 * time.Second // for the state of an engine that does not replicate

	stallTime = 10 * time.Second // without a confirmation from the standby
	hangTime  = 30 * time.Second // without an answer from the engine or the volume

	// A replica that applies more slowly than its primary writes never gets within caughtUpLag. What it has received
	// protects commits all the same.
	caughtUpLag, receiveTime = 5 * time.Second, 30 * time.Second
)

// guard renews the lease, and kills the engine without one. It never waits for the volume.
func (s *Server) guard(ctx context.Context) {
	var asked, last, lastHost time.Time
	for pause(ctx, guardEvery, nil) {
		has, lost, silent := s.lease.partner()
		if !has {
			last = time.Time{}
			s.update(func(status *channel.Status) { status.StandbyLost, status.PrimarySilent = false, false })
			continue
		}
		now, host := time.Now(), hostClock()
		if paused := host.Sub(lastHost) - now.Sub(last); !last.IsZero() && paused > 3*time.Second/2 {
			s.lease.shorten(paused + time.Second)
		}
		last, lastHost = now, host
		if !s.lease.allows() && s.Engine.Running() {
			s.Engine.Kill()
			s.setPhase(channel.NoLease, errNoLease)
			signal(s.wake)
		}
		if now.Sub(asked) >= askEvery {
			s.lease.ask()
			asked = now
		}
		s.update(func(status *channel.Status) {
			status.StandbyLost, status.PrimarySilent = lost || s.stalled, silent
		})
	}
}

// hostClock returns the time of the hardware clock, in whole seconds. Unlike the kernel's, it runs while the guest is
// paused. Without one, the time is constant.
func hostClock() time.Time {
	text, _ := os.ReadFile("/sys/class/rtc/rtc0/since_epoch")
	seconds, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return time.Unix(seconds, 0)
}

// watchEngine reports on replication, and has an engine restarted that has ended.
func (s *Server) watchEngine(ctx context.Context) {
	var seen *channel.Desired
	var asked, answered, progressed, streams time.Time
	var last engine.State
	for pause(ctx, watchEvery/4, nil) {
		s.mu.Lock()
		d := s.applied
		s.mu.Unlock()
		if d == nil || d.Role == channel.Stopped || !s.Engine.Running() {
			s.update(func(status *channel.Status) {
				s.state, s.stalled, status.CaughtUp, status.Hangs = engine.State{}, false, false, false
			})
			if seen = nil; d != nil && d.Role != channel.Stopped {
				signal(s.wake)
			}
			continue
		}
		every := idleEvery
		if d.Role == channel.Replica || d.Standby != "" {
			every = watchEvery
		}
		if d != seen {
			seen, answered, progressed, streams = d, time.Now(), time.Now(), time.Now()
		} else if time.Since(asked) < every {
			continue
		}
		asked = time.Now()
		brief, cancel := context.WithTimeout(ctx, hangTime)
		state, err := s.Engine.State(brief)
		cancel()
		if err != nil {
			s.update(func(status *channel.Status) { status.Hangs = time.Since(answered) > hangTime })
			continue
		}
		if answered = time.Now(); state.StandbyConnected && (!state.Waiting || state.Acknowledged != last.Acknowledged) {
			progressed = answered
		}
		if last = state; !state.Streaming {
			streams = answered
		}
		s.update(func(status *channel.Status) {
			s.state, s.stalled, status.Hangs = state, d.Standby != "" && answered.Sub(progressed) > stallTime, false
			status.CaughtUp = s.applied == d && state.Received &&
				(state.Lag < caughtUpLag || answered.Sub(streams) > receiveTime)
			status.Broken = state.Broken
			if s.applied == d && s.desired.Term == d.Term && s.desired.Standby != "" && d.Standby != "" && state.StandbyHasAll {
				status.InSyncTerm = d.Term
			}
		})
	}
}

// watchVolume reports its free space. With a standby, it also reports a volume that takes no writes.
func (s *Server) watchVolume(ctx context.Context) {
	for pause(ctx, watchEvery, nil) {
		s.update(s.measureSpace())
		s.mu.Lock()
		replaceable := s.desired != nil && s.desired.Standby != ""
		s.mu.Unlock()
		if !replaceable {
			continue
		}
		hangs := time.AfterFunc(hangTime, func() { s.update(func(status *channel.Status) { status.VolumeFails = true }) })
		err := s.probeVolume()
		hangs.Stop()
		s.update(func(status *channel.Status) { status.VolumeFails = err != nil && !errors.Is(err, unix.ENOSPC) })
		pause(ctx, 2*watchEvery, nil)
	}
}

func (s *Server) probeVolume() error {
	f, err := os.OpenFile(filepath.Join(s.Dir, "probe"), os.O_WRONLY|os.O_CREATE|unix.O_DSYNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte{0})
	return errors.Join(err, f.Close())
}

// measureSpace returns a change of the status. A fifth should be free, and 2 GiB of all but the smallest volumes.
func (s *Server) measureSpace() func(*channel.Status) {
	var fs unix.Statfs_t
	err := unix.Statfs(s.Dir, &fs)
	size, free := int64(fs.Blocks)*fs.Bsize, int64(fs.Bavail)*fs.Bsize
	return func(status *channel.Status) {
		if err == nil {
			status.SizeGiB, status.Full = (size+1<<30-1)>>30, free < 32<<20
			status.NeedsSpace = free < max(size/5, min(2<<30, size*2/5))
		}
	}
}
