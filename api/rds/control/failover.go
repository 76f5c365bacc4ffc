package control

import (
	"slices"
	"time"

	"eucad/api/rds/channel"
	"eucad/store/module/deletion"
	"eucad/store/module/rds"
)

const (
	// reportTime is how long a server that has just connected waits for the others, if the order of their boots matters.
	reportTime = time.Minute

	restartTime = 3 * time.Minute  // for which a planned restart of the primary is no reason to fail over
	failingTime = 10 * time.Second // for which an engine may fail to start
)

// rolledBack reports whether a server's volume has been recreated from one of the cloud's backups.
func (p *pass) rolledBack(s *rds.Server) bool {
	m := p.machines[s.ID]
	return m != nil && !m.Gone() && !m.Volume.Recreated.Equal(s.Recreated)
}

// choosePrimary fails over, and corrects a store that is older than the volumes.
func (p *pass) choosePrimary() {
	primary, standby := p.primary(), p.d.Server(p.d.Standby)
	if primary == nil || primary.Retired {
		p.d.FailOver = ""
		return
	}
	newest, epoch, unheard := primary, p.d.Epoch, false
	for n := range p.d.Servers {
		s := &p.d.Servers[n]
		status := p.status(s)
		switch {
		case s.Retired || s.Guest == "":
		case status == nil:
			unheard = true
		case status.Database == p.id && status.Epoch > epoch && status.Epoch < 1<<62:
			newest, epoch = s, status.Epoch
		}
	}
	restored := p.doubts.Stopped(deletion.Pause) != "" || p.rolledBack(primary)
	if seen := p.seen[primary.ID]; restored && unheard && seen.status != nil && p.elapsed(seen.since) < reportTime &&
		(seen.status.Version == 0 || seen.status.StandbyLost && p.d.Sync != rds.Async) {
		p.undecided = true
		p.again(busyEvery)
		return
	}
	other := p.status(standby)
	intact := other != nil && !p.rolledBack(standby)
	works := intact && !p.halted() && standby.Stopping.IsZero() && other.Broken == "" && other.Phase != channel.Failing
	promotable := works && p.d.Sync == rds.InSync
	switch {
	case epoch > p.d.Epoch:
		p.d.Epoch = epoch
		p.promote(newest, "its volume shows that it was promoted after the cloud's records were saved")
	case p.rolledBack(primary) && promotable:
		p.promote(standby, "the primary's volume was lost")
	case p.rolledBack(primary) && intact && (standby.Serving || other.Database == p.id && other.Epoch == p.d.Epoch):
		p.promote(standby, "the primary's volume was lost. The standby was not in sync, so the last commits may be missing")
	case p.rolledBack(primary) && p.status(primary) != nil:
		p.event(p.arnOf(primary), "recovery", 21, "The volume was lost, and has been recreated from the cloud's backup. "+
			"It lacks the commits after %s.", p.machines[primary.ID].Volume.RolledBackTo.UTC().Format(time.RFC3339))
		p.promote(primary, "")
	case promotable:
		if why := p.reasonToFailOver(primary, standby); why != "" {
			p.promote(standby, why)
		}
	case !works || !p.d.Doubted || p.status(primary) != nil || !other.PrimarySilent:
	case p.d.FailOver != "":
		p.promote(standby, "its owner has asked for it. The standby may not have been in sync, so commits may be missing")
	default:
		p.complain(primary.Member, "", "The primary has not answered since the cloud's records were restored. The standby "+
			"may lack later commits, so it takes over only if you force a failover.")
	}
}

func (p *pass) reasonToFailOver(primary, standby *rds.Server) string {
	status, m := p.status(primary), p.d.Member(primary.Member)
	if p.d.FailOver == rds.AnyMember || p.d.FailOver == standby.Member {
		return "its owner has asked for it"
	}
	if m != nil && m.Deleting && !p.d.Member(standby.Member).Deleting {
		return "the writer is being deleted"
	}
	if status != nil && status.Phase == channel.Failing {
		p.again(busyEvery)
	}
	switch {
	case p.isOff(primary) && primary.Stopping.IsZero() && primary.Serving:
		return "the primary's guest has stopped"
	case status != nil && status.Phase == channel.Failing && p.elapsed(p.seen[primary.ID].phaseSince) > failingTime:
		return "the primary's engine does not start"
	case status != nil && status.Hangs:
		return "the primary's engine does not answer"
	case status != nil && status.VolumeFails:
		return "the primary's volume takes no writes"
	case status != nil && status.StandbyLost, !p.status(standby).PrimarySilent:
		return ""
	}
	p.again(busyEvery)
	restarts := p.now.Sub(primary.Stopping) < restartTime || !primary.Serving && p.now.Sub(primary.Started) < restartTime
	i := p.machines[primary.ID].Instance
	bothBoot := p.elapsed(p.seen[standby.ID].booted) < min(reportTime, p.now.Sub(p.d.Synced)) // as after a power failure
	if (restarts || bothBoot) && !i.Impaired {
		return ""
	}
	return "the primary does not answer"
}

// promote begins an epoch. Any other server may have commits that the new primary lacks, so all are replaced.
func (p *pass) promote(s *rds.Server, why string) {
	d := &p.d
	if s.ID != d.Primary {
		number := 13
		if d.Cluster != nil {
			number, d.Cluster.Status = 73, rds.FailingOver
		}
		p.event(d.ARN(), "failover", number, "Failover to %s in %s started, because %s.",
			d.Member(s.Member).Name, s.Zone, why)
		d.Member(s.Member).Status = rds.Rebooting
		d.FailingOver = true
	}
	for n := range d.Servers {
		if other := &d.Servers[n]; other != s {
			other.Retired = true
		}
	}
	s.Recreated = p.machines[s.ID].Volume.Recreated
	d.Primary, d.Epoch, d.Standby, d.Sync, d.FailOver = s.ID, d.Epoch+1, "", rds.Async, ""
	p.endChain()
}

// synchronize chooses the standby, and moves it into and out of sync. Only the primary's word makes it InSync.
func (p *pass) synchronize() {
	d, primary := &p.d, p.primary()
	if p.undecided || primary == nil {
		return
	}
	best, standby, status := p.bestStandby(), d.Server(d.Standby), p.status(primary)
	switch {
	case best != standby:
		d.Standby, d.Sync = "", rds.Async
		if best != nil {
			d.Standby = best.ID
		}
	case standby == nil:
	case d.Sync != rds.Async && status != nil && (status.StandbyLost || p.serves(primary) && p.isOff(standby)):
		if d.Sync == rds.InSync {
			p.event(d.ARN(), "availability", 0, "The standby does not answer. Commits continue without it, and there is "+
				"no failover until it has caught up.")
		}
		d.Sync = rds.Async
	case d.Sync == rds.Async && p.serves(primary) && !status.StandbyLost && p.serves(standby) &&
		p.settled(standby) && p.status(standby).CaughtUp && !p.status(standby).PrimarySilent && p.onlyStandbyAcknowledges():
		d.Sync, d.Term = rds.Syncing, max(d.Term, status.InSyncTerm)+1
	case d.Sync == rds.Syncing && status != nil && status.InSyncTerm == d.Term:
		d.Sync, d.Synced = rds.InSync, p.now
		p.event(d.ARN(), "availability", 0, "The standby in %s has every commit.%s", standby.Zone, p.shared(primary, standby))
	}
	d.Doubted = d.Doubted && d.Sync == rds.Syncing
	target := d.Member(d.FailOver)
	gone := d.FailOver != rds.AnyMember && (target == nil || target.Deleting)
	if gone || best == nil && !p.awaitsReplica() || d.FailOver == primary.Member && d.Cluster != nil {
		d.FailOver = ""
	}
}

func (p *pass) awaitsReplica() bool {
	return slices.ContainsFunc(p.d.Servers, func(s rds.Server) bool { return !s.Retired && s.Guest == "" })
}

// bestStandby returns the replica that should be the standby, or nil.
func (p *pass) bestStandby() (best *rds.Server) {
	d := &p.d
	rank := func(s *rds.Server) []int {
		current := s.ID == d.Standby
		return []int{flag(s.Member != d.FailOver), flag(!p.serves(s) && !(current && d.Sync != rds.Async)),
			d.Member(s.Member).Tier, flag(!current)}
	}
	for n := range d.Servers {
		s := &d.Servers[n]
		m := d.Member(s.Member)
		if s.ID == d.Primary || s.Retired || !s.Peer.IsValid() || m == nil || m.Deleting ||
			d.Cluster == nil && s.Member != p.primary().Member {
			continue
		}
		if best == nil || slices.Compare(rank(s), rank(best)) < 0 {
			best = s
		}
	}
	return best
}

func flag(b bool) int {
	if b {
		return 1
	}
	return 0
}

// onlyStandbyAcknowledges reports whether each other replica is known not to. MySQL takes any replica's word.
func (p *pass) onlyStandbyAcknowledges() bool {
	return !slices.ContainsFunc(p.d.Servers, func(s rds.Server) bool {
		return s.Acknowledges && s.ID != p.d.Standby && s.ID != p.d.Primary && !s.Retired
	})
}

// shared returns a sentence on what two servers would lose together, or "".
func (p *pass) shared(a, b *rds.Server) string {
	first, second := p.machines[a.ID], p.machines[b.ID]
	switch {
	case first.Instance.Node == second.Instance.Node:
		return " It runs on the primary's host, so it does not protect against the loss of that host."
	case a.Zone == b.Zone:
		return " It is in the primary's zone, so their volumes may share a storage pool."
	}
	return ""
}
