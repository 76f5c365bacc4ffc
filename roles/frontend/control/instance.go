package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Each state that waits has a deadline, after which the instance moves to a
// named end.
const (
	launchTime = 10 * time.Minute  // from pending until its node has it running
	stopTime   = plan.ShutdownTime // for the guest to shut down; then it is cut

	// usualTime is what every state that waits is over in, on a host that is not
	// overloaded. After it the user is told what the instance waits for.
	usualTime = 20 * time.Second
)

// launchLimit returns for how long an instance may be pending.
func launchLimit(i *cloud.Instance) time.Duration {
	if i.AwaitsVolumes() {
		return 24 * time.Hour // to copy the largest disk
	}
	return launchTime + i.MemoryTime() + hyper.PinTime(i.MemoryMiB, i.Devices.Count)
}

// instanceSteps say how an instance gets from one state to the next.
func (c *Control) instanceSteps() *steps[cloud.Instance, plan.Status] {
	return &steps[cloud.Instance, plan.Status]{
		db: c.db, table: ec2.Instances,
		waiting: func(ctx context.Context, rx store.Rx) ([]cloud.Instance, error) { return ec2.InstancesMoving(ctx, rx) },
		node: func(i *cloud.Instance) string {
			if i.Fencing { // it is being taken from its node
				return ""
			}
			return i.Node
		},
		visit: func(i *cloud.Instance) visit {
			if i.State.AtRest() {
				return visit{id: i.ID}
			}
			return visit{i.ID, string(i.State), i.Since}
		},
		step:  stepInstance,
		due:   func(was, next *cloud.Instance, _ *plan.Status) bool { return differs(was, next) },
		apply: c.applyInstance,
		noted: c.forgetSent,
		limits: func(i *cloud.Instance) []time.Duration {
			switch i.State {
			case cloud.Pending:
				return []time.Duration{usualTime, launchLimit(i)}
			case cloud.Stopping, cloud.ShuttingDown:
				return []time.Duration{usualTime, stopTime + i.MemoryTime()}
			}
			return []time.Duration{usualTime}
		},
	}
}

// stepInstance returns the instance as it should now be stored, given what its
// node last reported (nil: nothing new), for how long it has waited in its
// state, and what the clock says, which nothing is decided by. It is a pure
// function, so one table tests it all.
func stepInstance(i cloud.Instance, s *plan.Status, waited time.Duration, now time.Time) cloud.Instance {
	if s != nil && s.State == "" { // it is about something else, such as a console
		s = nil
	}
	if s != nil {
		i.Spot.Interruption.Confirm(s.Notice, now)
		followRestore(&i, s)
	}
	if s != nil && s.State == hyper.Running && s.Boot > i.Boot {
		return outrun(i, s, now)
	}
	for { // one report may be worth two moves
		was := i.State
		i = stepOnce(i, s, waited, now)
		if i.State == was {
			i.Late = late(i, s, waited)
			noteClock(&i, s)
			noteCheck(&i, s, now)
			if s != nil && i.State == cloud.Running {
				i.Paused = s.Paused
			}
			return i
		}
		waited = 0
	}
}

// followRestore allows for starts and stops that a restored store does not know.
func followRestore(i *cloud.Instance, s *plan.Status) {
	switch {
	case s.State == hyper.Running && s.Boot >= i.Boot:
		i.Restored = false
	case ended(*i, s) && i.Restored && i.State == cloud.Pending: // a node never repeats a boot that has ended
		i.Boot, i.Restored = s.Boot+1, false
	case ended(*i, s):
		i.Boot = s.Boot
	}
}

// outrun returns an instance that runs since a later start than is known of it, for
// the store was restored: what it was before that is over, but for its end.
func outrun(i cloud.Instance, s *plan.Status, now time.Time) cloud.Instance {
	i.Boot = s.Boot
	switch i.State {
	case cloud.Pending, cloud.Stopping, cloud.Stopped:
		i.State, i.Since, i.StatusSince = cloud.Running, now, now
		i.Cut, i.Impaired, i.Late, i.Reason = false, false, "", nil
	}
	return i
}

// late says what an instance waits for when that takes longer than usual, and
// "" before.
func late(i cloud.Instance, s *plan.Status, waited time.Duration) string {
	switch {
	case i.State.AtRest() || waited <= usualTime:
		return ""
	case s != nil && s.Err != "" && !stale(i, s):
		return "its node reports: " + s.Err
	case i.Late != "": // what was said last
		return i.Late
	case i.AwaitsVolumes():
		return "its volumes are moving from its node to the volume server"
	case i.Preempting:
		return "preempted Spot instances have not left its node " + i.Node + " yet"
	case i.Fencing:
		return "its previous node is lost, and the guest there is not yet confirmed to have stopped"
	case i.State == cloud.Pending:
		return "its node " + i.Node + " has not yet reported it as running"
	case i.SavingMemory():
		return "its node " + i.Node + " is saving its memory"
	case i.State == cloud.Stopping, i.Graceful:
		return cloud.LateGuest
	}
	return "its node " + i.Node + " has not yet reported it as removed"
}

func stepOnce(i cloud.Instance, s *plan.Status, waited time.Duration, now time.Time) cloud.Instance {
	nowhere := i.Node == "" && !i.Fencing
	switch i.State {
	case cloud.Pending:
		return stepPending(i, s, waited, now)
	case cloud.Running:
		if s != nil && ended(i, s) {
			return guestEnded(i, s, now)
		}
	case cloud.Stopping:
		switch {
		case nowhere, poweredOff(i, s):
			if memoryOutcome(i, s) == plan.MemorySaved {
				i.Hibernation.Image.Saved = true
			}
			i.Move(cloud.Stopped, now)
		case waited > stopTime+i.MemoryTime():
			i.Cut = true
		}
	case cloud.ShuttingDown:
		switch {
		case nowhere, s != nil && s.Ended:
			i.Move(cloud.Terminated, now)
		case i.Graceful && (poweredOff(i, s) || waited > stopTime):
			i.Graceful, i.Late = false, ""
		}
	}
	return i
}

func stepPending(i cloud.Instance, s *plan.Status, waited time.Duration, now time.Time) cloud.Instance {
	switch {
	case s != nil && s.State == hyper.Running && s.Boot >= i.Boot:
		i.Move(cloud.Running, now)
		i.StatusSince = now
	case s != nil && ended(i, s):
		return guestEnded(i, s, now)
	case s != nil && s.Final && s.Err != "" && !stale(i, s):
		return launchFailed(i, s.Err, s.Refusal, now)
	case waited > launchLimit(&i):
		why, told := "its node has not answered", hyper.Refusal("")
		if s != nil && s.Err != "" {
			why, told = s.Err, s.Refusal
		}
		return launchFailed(i, fmt.Sprintf("not running after %s: %s", launchLimit(&i), why), told, now)
	}
	return i
}

// stale reports whether s is of what the node was told before the instance came
// into its state. Nodes of an older eucad do not say. Since only tells one visit
// in a state from another: the clock may have been set back in between.
func stale(i cloud.Instance, s *plan.Status) bool {
	return !s.Since.IsZero() && !s.Since.Equal(i.Since)
}

// ended reports whether s says that the guest, as last started, is over.
func ended(i cloud.Instance, s *plan.Status) bool {
	return s.Boot >= i.Boot && (s.State == hyper.ShutDown || s.State == hyper.Crashed)
}

// poweredOff reports whether s says that a guest which was asked to shut down no longer runs.
func poweredOff(i cloud.Instance, s *plan.Status) bool {
	return s != nil && (ended(i, s) || s.State != hyper.Running && s.Err == "" && !stale(i, s))
}

// guestEnded follows a guest that shut itself down or died, as its
// InstanceInitiatedShutdownBehavior says.
func guestEnded(i cloud.Instance, s *plan.Status, now time.Time) cloud.Instance {
	i.Reason = &cloud.StateReason{
		Code:    "Client.InstanceInitiatedShutdown",
		Message: "Client.InstanceInitiatedShutdown: Instance initiated shutdown",
	}
	to := cloud.Stopping
	switch {
	case s.State == hyper.Crashed:
		i.Reason = &cloud.StateReason{Code: "Server.InternalError", Message: "Server.InternalError: The guest crashed"}
	case i.ShutdownTerminates && !i.Restored: // its owner may have stopped it since the backup
		to = cloud.ShuttingDown
	}
	i.Move(to, now)
	return i
}

// launchFailed gives up a start: a first launch is terminated, a later one
// goes back to stopped, for its disk may hold data.
func launchFailed(i cloud.Instance, why string, told hyper.Refusal, now time.Time) cloud.Instance {
	const code = "Server.InternalError"
	i.Reason = &cloud.StateReason{Code: code, Message: code + ": The instance could not be started.", Detail: why}
	if told != "" {
		i.Reason.Message = code + ": The instance could not be started: " + string(told)
	}
	to := cloud.ShuttingDown
	if i.Boot > 1 {
		to, i.Cut = cloud.Stopping, true
	}
	i.Move(to, now)
	return i
}

// applyInstance writes an instance that was stepped and, when it comes to an
// end, lets go of what it held. It reports whether it wrote to its history.
func (c *Control) applyInstance(ctx context.Context, tx store.Tx, was, next cloud.Instance, seen *plan.Status) (
	noted bool, err error,
) {
	if was, next, err = recordEviction(ctx, tx, was, next, seen); err != nil {
		return false, err
	}
	if seen != nil && seen.Console != nil {
		next.NotePassword(*seen.Console, tx.Now())
		if err := ec2.PutConsole(ctx, tx, was, *seen.Console); err != nil {
			return false, err
		}
	}
	if seen != nil && len(seen.NVRAM) > 0 {
		if err := ec2.PutNVRAM(ctx, tx, was, seen.NVRAM); err != nil {
			return false, err
		}
	}
	if seen != nil && len(seen.Taken) > 0 {
		if err := c.loseAddresses(ctx, tx, was, seen.Taken); err != nil {
			return false, err
		}
	}
	if seen != nil && seen.Sent > 0 && next.Next() != "" {
		t := *next.Relocation
		t.Sent = seen.Sent
		next.Relocation = &t
	}
	if seen != nil && seen.State == "" {
		seen = nil
	}
	if seen != nil && seen.Disks != nil {
		if err := ec2.SettleVolumes(ctx, tx, &next, seen.Disks); err != nil {
			return false, err
		}
		if seen.Err == "" {
			if err := ec2.NoteDiskSizes(ctx, tx, was.ID, seen.Disks, seen.DiskBytes); err != nil {
				return false, err
			}
		}
	}
	if seen != nil && seen.CPU != nil && seen.Boot == next.Boot {
		if next.GuestCPU, err = ec2.PutCPU(ctx, tx, *seen.CPU); err != nil {
			return false, err
		}
	}
	if err := c.settleMemory(ctx, tx, was, &next, seen); err != nil {
		return false, err
	}
	if err := noteUnstartable(ctx, tx, &next, seen); err != nil {
		return false, err
	}
	if err := excuseStalledDisks(ctx, tx, &was, &next); err != nil {
		return false, err
	}
	if err := relocate(ctx, tx, &next, seen); err != nil {
		return false, err
	}
	if was.Late == "" && next.Late != "" {
		n, ok, err := ec2.Nodes.Find(ctx, tx, next.Node)
		if err != nil {
			return false, err
		}
		if !next.Fencing && (!ok || n.Lost) {
			next.Late = "its node " + next.Node + " is unreachable"
		}
	}
	events := c.events(was, next, seen, tx.Now())
	noted = len(events) > 0
	if !differs(&was, &next) {
		if noted {
			err = ec2.Note(ctx, tx, was.ID, events...)
		}
		return noted, err
	}
	if next.State != was.State {
		slog.Info("instance state changed", "instance", was.ID, "node", was.Node, "from", was.State, "to", next.State)
	}
	if next.State == cloud.Stopped {
		next.Cut = false
	}
	return noted, errors.Join(ec2.Release(ctx, tx, &next), ec2.UpdateInstance(ctx, tx, next, events...))
}

// noteUnstartable fails the status check of an instance that runs only on record, as one does that was terminated after
// the backup of a restored store. A missing volume alone does not count, because its pool may only be unmounted.
func noteUnstartable(ctx context.Context, tx store.Tx, i *cloud.Instance, seen *plan.Status) (err error) {
	if seen == nil {
		return nil
	}
	var volumes []cloud.Volume
	if i.State == cloud.Running && seen.State == hyper.Absent && (seen.Err != "" || i.Unstartable) {
		volumes, err = ec2.VolumesOfInstance(ctx, tx.Rx, i.ID)
	}
	lost := slices.ContainsFunc(volumes, func(v cloud.Volume) bool { return !v.Missing.IsZero() && v.RestoreFrom == "" })
	if len(i.PCI) > 0 && i.State == cloud.Running && seen.State != hyper.Running { // its host came back without a device
		lost = lost || seen.Refusal != "" || i.Unstartable
	}
	if lost != i.Unstartable {
		i.Unstartable, i.StatusSince = lost, tx.Now()
	}
	return err
}

// differs reports whether a step made anything of the instance different.
func differs(was, next *cloud.Instance) bool {
	return next.State != was.State || next.Cut != was.Cut || next.Late != was.Late || next.Boot != was.Boot ||
		next.Relocation != was.Relocation || next.Graceful != was.Graceful || next.Spot != was.Spot ||
		next.Unstartable != was.Unstartable || next.Hibernation != was.Hibernation || next.Password != was.Password ||
		next.Restored != was.Restored || next.GuestCPU != was.GuestCPU || next.FailedBoot != was.FailedBoot ||
		next.Paused != was.Paused
}
