package lend

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"eucad/store/base/clock"
	"eucad/store/base/lazy"
)

const (
	// EvictionTime is how long after a node has closed its daemon cuts the guests' power.
	EvictionTime = 250 * time.Second

	// ReclaimTime is when a reclaim gives up. A large guest needs a while to free its memory.
	ReclaimTime = 290 * time.Second

	// DaemonTimeout is how long a reclaim waits for a daemon that shows no sign of life. It allows for a restart.
	DaemonTimeout = 30 * time.Second

	killAfter    = EvictionTime + 5*time.Second
	reclaimEvery = 250 * time.Millisecond
)

// Reclaim is Evict, after which it hands the node and its devices back.
func (g *Gate) Reclaim(ctx context.Context) (killed []string, err error) {
	if killed, err = g.Evict(ctx); err != nil {
		return killed, err
	}
	return killed, errors.Join(g.returnDevices(ctx), removeIfExists(g.path(revokedFile)))
}

// Evict closes the node, and returns nil once it has no guest and can get none. The daemon evicts the guests. If it
// is silent or late, Evict kills their processes, which needs no libvirt, and returns their instance IDs.
func (g *Gate) Evict(ctx context.Context) (killed []string, err error) {
	now := g.Clock.Now()
	r := reclaim{Gate: g, began: now, heard: now, killed: map[string]bool{}}
	err = r.run(ctx)
	return slices.Sorted(maps.Keys(r.killed)), err
}

type reclaim struct {
	*Gate
	began, heard time.Time // by Clock.Now
	lastBeat     time.Time
	guests       map[int]string // instance IDs by process ID
	killed       map[string]bool
}

func (r *reclaim) run(ctx context.Context) error {
	for {
		if err := r.Revoke(); err != nil || !r.Enabled() {
			return err
		}
		starts, err := r.starts()
		if err != nil {
			return err
		}
		if r.guests, err = r.findGuests(r.guests); err != nil {
			return err
		}
		left := slices.Sorted(maps.Values(r.guests))
		starts = slices.DeleteFunc(starts, func(s start) bool { // a start creates only one process
			return slices.Contains(left, s.instance) && removeIfExists(r.path(s.file)) == nil
		})
		for _, s := range starts {
			left = append(left, s.instance+" (starting)")
		}
		if len(left) == 0 {
			return nil
		}
		if r.daemonFailed() {
			err = r.killAll(starts)
		}
		if clock.Since(r.Clock, r.began) >= ReclaimTime || !clock.Sleep(ctx, r.Clock, reclaimEvery) {
			return errors.Join(fmt.Errorf("this node still has %s; run eucad node reclaim --wait again, or reboot it",
				strings.Join(left, ", ")), err, ctx.Err())
		}
	}
}

func (r *reclaim) daemonFailed() bool {
	if info, err := os.Stat(r.path(revokedFile)); err == nil && !info.ModTime().Equal(r.lastBeat) {
		r.lastBeat, r.heard = info.ModTime(), r.Clock.Now()
	}
	return clock.Since(r.Clock, r.heard) >= DaemonTimeout || clock.Since(r.Clock, r.began) >= killAfter
}

// killAll kills the guests, and a daemon that is stuck in a start, which it could complete at any later time.
func (r *reclaim) killAll(starts []start) (err error) {
	for _, s := range starts {
		if s.caller > 0 {
			r.touch(s.file)
			err = errors.Join(err, r.Kill(s.caller))
		}
	}
	for pid, id := range r.guests {
		os.WriteFile(r.path(killedPrefix+id), nil, 0o600) // without it, the instance only gets another state reason
		r.killed[id] = true
		err = errors.Join(err, r.Kill(pid))
	}
	return err
}

func kill(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("kill process %d: %w", pid, err)
	}
	return nil
}

// guestCommand matches the arguments that libvirt gives the QEMU of one of eucad's guests.
var guestCommand = lazy.Regexp(`(?s)\x00-name\x00guest=(i-[0-9a-f]{17})[,\x00].*,product=eucad,`)

// Guests returns the IDs of the instances that have a QEMU process on this host.
func (g *Gate) Guests() ([]string, error) {
	all, err := g.findGuests(nil)
	return slices.Sorted(maps.Values(all)), err
}

// findGuests needs its last result, because a process loses its arguments before it has freed its memory.
func (g *Gate) findGuests(known map[int]string) (map[int]string, error) {
	all, err := processes(g.Proc)
	found := map[int]string{}
	for _, p := range all {
		if p.exited || !strings.HasPrefix(p.name, "qemu") && p.name != "kvm" {
			continue // reading the arguments of a process that hangs can block
		}
		args, _ := os.ReadFile(filepath.Join(g.Proc, strconv.Itoa(p.pid), "cmdline"))
		if m := guestCommand().FindSubmatch(args); m != nil {
			found[p.pid] = string(m[1])
		} else if len(args) == 0 && known[p.pid] != "" {
			found[p.pid] = known[p.pid]
		}
	}
	return found, err
}
