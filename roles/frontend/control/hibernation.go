package control

import (
	"cmp"
	"context"
	"log/slog"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// memoryFailures are what owners are told, who must learn nothing about hosts.
var memoryFailures = map[plan.MemoryOutcome]string{
	plan.MemoryNoGuest: "its guest had stopped or was rebooting",
	plan.MemoryStalled: "the zone's volume storage is full or unreachable",
	plan.MemoryFrozen:  "its guest agent did not thaw the file systems",
	plan.MemoryUsed:    "its host failed while the guest resumed, and memory is never resumed twice",
	plan.MemoryDamaged: "the image is missing or damaged",
}

// memoryOutcome returns what s, which may be nil, says of the image that the instance's node is working on.
func memoryOutcome(i cloud.Instance, s *plan.Status) plan.MemoryOutcome {
	if s == nil || s.Memory.VolumeID != i.Hibernation.Image.VolumeID || stale(i, s) || !i.SavingMemory() && !i.Resuming() {
		return ""
	}
	return s.Memory.Outcome
}

// settleMemory lets a guest shut down whose memory cannot be saved, and one boot whose memory cannot be loaded. It
// takes the instance after its step. The caller stores it.
func (c *Control) settleMemory(ctx context.Context, tx store.Tx, was cloud.Instance, i *cloud.Instance,
	s *plan.Status) error {
	outcome := memoryOutcome(was, s)
	why := cmp.Or(memoryFailures[outcome], "an internal error occurred")
	switch {
	case outcome != "" && outcome != plan.MemorySaved:
		slog.Warn("cannot use a memory image", "instance", i.ID, "node", i.Node, "err", s.Memory.Err)
		err := ec2.Note(ctx, tx, i.ID, cloud.Event{Kind: cloud.EventMemoryFailed, At: tx.Now(), Boot: i.Boot,
			Text: "on " + i.Node + ": " + s.Memory.Err})
		if err != nil {
			return err
		}
		if outcome == plan.MemoryIncompatible && i.Resuming() {
			return ec2.ResumeElsewhere(ctx, tx, i, cmp.Or(c.opt.Policy, place.DefaultPolicy))
		}
	case i.SavingMemory() && i.Cut: // by its deadline
		why, i.Cut = "saving the memory took too long", false
	default:
		return nil
	}
	i.Since, i.Late = tx.Now(), "" // the shutdown or boot has its whole time
	return ec2.DiscardMemory(ctx, tx, i, why)
}

// noteClock tells the owner of a resumed instance that its clock could not be set. s may be nil.
func noteClock(i *cloud.Instance, s *plan.Status) {
	if s != nil && s.ClockRefused && s.Boot == i.Boot && i.State == cloud.Running {
		i.Hibernation.Failure = "The instance resumed, but its guest agent refused to set the clock, which may lag until " +
			"NTP steps it. The agent needs hwclock: on Ubuntu and Debian, install util-linux-extra."
	}
}
