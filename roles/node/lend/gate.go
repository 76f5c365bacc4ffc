package lend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/store/base/clock"
	"eucad/store/base/file"
	"eucad/store/cloud"
)

// GateDir is fixed and in memory, so that a reclaim needs neither the configuration nor the state directory nor disk
// space, and a reboot closes the node.
const GateDir = "/run/eucad-batch"

// The files of a Gate. The hook script in roles/command/slurm knows some of them, and sites keep old copies of it.
const (
	enabledFile  = "enabled" // eucad last started as a batch node; it holds the Rebinder
	grantFile    = "grant"   // a job holds the node
	revokedFile  = "revoked" // the former grant, until the node is empty; the daemon touches it while it evicts
	reboundFile  = "rebound" // the Rebinder that has yet to return the devices
	refusalFile  = "refusal" // why the last placeholder did not open the node
	startPrefix  = "start."  // see BeginStart
	killedPrefix = "killed." // see TakeKilled
)

// A Gate keeps guests off a batch node, except while a job holds the node for them. It is a directory that the batch
// system's hooks share with the daemon.
//
// A start announces itself and then checks the grant. A reclaim revokes the grant, looks for starts, and then for
// guests' processes. So either the start is refused or the reclaim sees it, whatever becomes of the daemon.
type Gate struct {
	Dir   string
	Proc  string // where procfs is mounted
	Clock clock.Clock
	Kill  func(pid int) error
}

// HostGate returns this host's Gate.
func HostGate() *Gate { return &Gate{Dir: GateDir, Proc: "/proc", Clock: clock.System, Kill: kill} }

// A grant lends the node for as long as a job holds it.
type grant struct {
	Job   string
	Boot  string
	Until time.Time `json:",omitzero"`
}

func (g *Gate) path(name string) string { return filepath.Join(g.Dir, name) }

// mayHave reports whether a file exists, or that cannot be ruled out.
func (g *Gate) mayHave(name string) bool {
	_, err := os.Lstat(g.path(name))
	return !errors.Is(err, fs.ErrNotExist)
}

func (g *Gate) write(name string, b []byte) error {
	if err := file.MakeDir(g.Dir, 0o700); err != nil {
		return err
	}
	return file.Write(g.path(name), b)
}

func (g *Gate) touch(name string) error {
	now := g.Clock.Wall()
	return os.Chtimes(g.path(name), now, now)
}

// Enable allows reclaims to kill this host's guests. Hooks also run on hosts whose guests are none of their business.
func (g *Gate) Enable(r Rebinder) error {
	if was, err := os.ReadFile(g.path(enabledFile)); err == nil && string(was) == r.String() {
		return nil
	}
	if !g.Enabled() {
		guests, err := g.Guests()
		if err != nil {
			return err
		}
		if len(guests) > 0 {
			return fmt.Errorf("--lend-batch needs an empty node, but this one runs %s; start eucad without the option, "+
				"and drain the node first", strings.Join(guests, ", "))
		}
	}
	return g.write(enabledFile, []byte(r.String()))
}

// Disable undoes Enable.
func (g *Gate) Disable() error {
	err := errors.Join(removeIfExists(g.path(enabledFile)), removeIfExists(g.path(refusalFile)))
	os.Remove(g.Dir) // unless a job's epilog has yet to clean up
	return err
}

// Enabled reports whether eucad has started as a batch node since the host booted.
func (g *Gate) Enabled() bool { return g.mayHave(enabledFile) }

// Grant opens the node until the job is reclaimed, the host reboots, or the time until, unless that is zero.
func (g *Gate) Grant(ctx context.Context, job string, until time.Time) error {
	if !cloud.IsJobID(job) {
		return fmt.Errorf("the job ID %.100q must have 1 to 100 printable ASCII characters, and no spaces", job)
	}
	boot, err := g.bootID()
	if err != nil {
		return err
	}
	b, err := json.Marshal(grant{Job: job, Boot: boot, Until: until.UTC()})
	if err != nil {
		return err
	}
	if err := g.takeDevices(ctx); err != nil {
		return err
	}
	return g.write(grantFile, b)
}

// Revoke closes the node. It needs no free space.
func (g *Gate) Revoke() error {
	if err := os.Rename(g.path(grantFile), g.path(revokedFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Job returns the ID of the job that holds the node, or "".
func (g *Gate) Job() string { return g.read().Job }

// read returns the zero grant unless there is a sound one from this boot.
func (g *Gate) read() (held grant) {
	b, err := os.ReadFile(g.path(grantFile))
	if err != nil || json.Unmarshal(b, &held) != nil {
		return grant{}
	}
	if boot, err := g.bootID(); err != nil || boot != held.Boot {
		return grant{}
	}
	return held
}

func (g *Gate) bootID() (string, error) {
	b, err := os.ReadFile(filepath.Join(g.Proc, "sys/kernel/random/boot_id"))
	return strings.TrimSpace(string(b)), err
}

// State returns what the grant allows now.
func (g *Gate) State(now time.Time) cloud.Lending {
	held := g.read()
	s := cloud.Lending{State: cloud.LendingOpen, Batch: true, Job: held.Job, Until: held.Until}
	switch {
	case held.Job == "":
		s.State, s.Reason = cloud.LendingClosed, NoPlaceholder
	case held.Until.IsZero():
	case !now.Before(held.Until):
		s.State, s.Reason = cloud.LendingClosed, PlaceholderExpired
	case held.Until.Sub(now) <= WarnTime:
		s.State, s.Reason = cloud.LendingClosing, PlaceholderEnding
	}
	return s
}

// heartbeat tells a waiting reclaim that the daemon is evicting. It reports whether the node has been handed back
// instead, so that jobs may be running.
func (g *Gate) heartbeat() (handedBack bool) {
	return !g.mayHave(grantFile) && errors.Is(g.touch(revokedFile), fs.ErrNotExist)
}

// SetRefusal records why a placeholder did not open the node, or with nil that it did. Batch systems discard the
// output of a hook that succeeds.
func (g *Gate) SetRefusal(why error) error {
	if why == nil {
		return removeIfExists(g.path(refusalFile))
	}
	return g.write(refusalFile, []byte(why.Error()))
}

// Refusal returns what SetRefusal has recorded, or "".
func (g *Gate) Refusal() string {
	b, _ := os.ReadFile(g.path(refusalFile))
	return string(b)
}
