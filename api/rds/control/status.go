package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/api/rds/channel"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// setStatuses tells the owner how far each member and the cluster have come.
func (p *pass) setStatuses() {
	d := &p.d
	for n := range d.Members {
		m := &d.Members[n]
		p.findProblem(m)
		was, problem := m.Status, p.problems[m.ID]
		if m.Status = p.statusOf(m, problem); problem.text != m.Problem && problem.text != "" {
			p.event(d.MemberARN(m), "failure", 31, "%s", problem.text)
		}
		if m.Problem = problem.text; m.Status != was {
			p.announceStatus(m, was)
		}
		if !slices.Contains([]rds.Status{rds.Available, rds.Stopped, problem.status}, m.Status) {
			p.again(busyEvery)
		}
	}
	if d.Cluster != nil {
		was := d.Cluster.Status
		if d.Cluster.Status = p.clusterStatus(); was == rds.Creating && d.Cluster.Status == rds.Available {
			p.event(d.ARN(), "creation", 170, "DB cluster created")
		}
	}
}

// findProblem adds what a member's guest reports.
func (p *pass) findProblem(m *rds.Member) {
	if p.noKey != nil {
		p.problems[m.ID] = problem{rds.KeyUnavailable, "The database is stopped until its KMS key is enabled: " + p.d.KMSKey}
	}
	s := p.d.Serving(m.ID)
	if s == nil || p.halted() {
		return
	}
	failed := rds.Failed
	if p.d.Source != nil {
		failed = rds.RestoreFailed
	}
	switch status, machine := p.status(s), p.machines[s.ID]; {
	case p.seen[s.ID].restoreErr != nil:
		p.complain(m.ID, failed, "A part of the archived log is lost. Restore to an earlier time, or from a snapshot.")
	case !machine.Volume.Missing.IsZero():
		p.complain(m.ID, failed, "The volume's data is missing. Restore from a backup, or ask the cloud's operator.")
	case status == nil:
	case status.Phase == channel.Failing && status.Full:
		p.complain(m.ID, rds.StorageFull, "The volume is full.")
	case status.Phase == channel.Failing && p.elapsed(p.seen[s.ID].phaseSince) > failingTime:
		// The first text stands, or each attempt would add an event.
		p.complain(m.ID, failed, "%s", cmp.Or(m.Problem, fmt.Sprintf("The engine does not start: %.500s", status.Problem)))
	case status.Phase == channel.Failing:
		p.again(busyEvery)
	case !p.seen[s.ID].unarchived.IsZero() && p.elapsed(p.seen[s.ID].unarchived) < failingTime:
		p.again(busyEvery)
	case !p.seen[s.ID].unarchived.IsZero():
		p.complain(m.ID, "", "The cloud cannot store backups now, so the latest restorable time stands still and snapshots "+
			"wait. The log stays on the volume meanwhile. Ask the cloud's operator.")
	case status.Broken != "":
		p.complain(m.ID, "", "Replication has stopped: %.300s", status.Broken)
	}
}

func (p *pass) statusOf(m *rds.Member, problem problem) rds.Status {
	servers := p.d.ServersOf(m.ID)
	switch {
	case m.Deleting || p.d.Deleting:
		return rds.Deleting
	case p.halted() && slices.ContainsFunc(servers, func(s *rds.Server) bool { return !p.isOff(s) }):
		return rds.Stopping
	case problem.status != "":
		return problem.status
	case p.halted():
		return rds.Stopped
	case len(servers) > 0 && p.isReady(m, servers, problem):
		return rds.Available
	case m.Status == rds.Stopped || m.Status == rds.Stopping || m.Status == rds.KeyUnavailable:
		return rds.Starting
	case m.Status != rds.Available:
		return m.Status
	case len(servers) == 0 || !p.serves(servers[0]) && !p.isUnheard(servers[0]):
		return rds.Rebooting
	}
	return rds.Available
}

// isUnheard reports whether a server may well be serving, as just after the front end has started.
func (p *pass) isUnheard(s *rds.Server) bool {
	m := p.machines[s.ID]
	return m != nil && m.Instance.State == cloud.Running && !m.Instance.Impaired && p.status(s) == nil && s.Serving &&
		s.Stopping.IsZero() && !p.rolledBack(s)
}

// isReady reports whether a member has done all that its status has promised.
func (p *pass) isReady(m *rds.Member, servers []*rds.Server, problem problem) bool {
	d, s := &p.d, servers[0]
	if !p.serves(s) || !p.settled(s) || p.mustRestart(s, m) || d.Upgrade || d.FailOver != "" && s.ID == d.Primary ||
		p.machines[s.ID].Volume.SizeGiB < m.StorageGiB && problem.text == "" {
		return false
	}
	if m.Status != rds.Creating && m.Status != rds.Modifying {
		return true
	}
	if s.ID != d.Primary {
		return p.status(s).CaughtUp && (s.ID != d.Standby || d.Sync == rds.InSync)
	}
	restorable := d.RetentionDays == 0 || slices.ContainsFunc(p.snapshots, func(base rds.Snapshot) bool {
		if isBase(&base) && p.now.Before(usableFrom(&base)) {
			p.again(usableFrom(&base).Sub(p.now))
		}
		return base.Failure != "" || isBase(&base) && !p.now.Before(usableFrom(&base))
	})
	return restorable && (!m.MultiAZ || d.Sync == rds.InSync || problem.text != "")
}

func (p *pass) announceStatus(m *rds.Member, was rds.Status) {
	arn := p.d.MemberARN(m)
	switch {
	case m.Status == rds.Stopped:
		p.event(arn, "notification", 87, "DB instance stopped")
	case m.Status != rds.Available:
	case was == rds.Creating:
		p.event(arn, "creation", 5, "DB instance created")
	case was == rds.Starting:
		p.event(arn, "notification", 88, "DB instance started")
	case was == rds.Modifying:
		p.event(arn, "configuration change", 0, "Finished applying the modification")
	default:
		p.event(arn, "availability", 6, "DB instance restarted")
	}
}

func (p *pass) clusterStatus() rds.Status {
	d, writer := &p.d, p.d.Writer()
	switch {
	case d.Deleting:
		return rds.Deleting
	case p.halted() && slices.ContainsFunc(d.Servers, func(s rds.Server) bool { return !s.Retired && !p.isOff(&s) }):
		return rds.Stopping
	case p.noKey != nil:
		return rds.KeyUnavailable
	case p.halted():
		return rds.Stopped
	case writer == nil || writer.Deleting || !d.Initialized:
		return rds.Available
	case slices.ContainsFunc(d.Members, func(m rds.Member) bool { return m.Status == rds.Starting }):
		return rds.Starting
	case writer.Status == rds.Available && p.settled(p.primary()), p.problems[writer.ID].status != "":
		return rds.Available
	}
	return d.Cluster.Status
}

// noteProgress stores what the servers have done. That changes their desired states, so it follows the statuses.
func (p *pass) noteProgress() {
	d := &p.d
	for n := range d.Servers {
		s := &d.Servers[n]
		m, settled := d.Member(s.Member), p.settled(s)
		s.Acknowledges = s.ID == d.Standby || s.Acknowledges && !settled && !p.isOff(s)
		if s.Retired || !p.serves(s) || !settled {
			continue
		}
		if s.Serving = true; m != nil && d.ServersOf(m.ID)[0] == s {
			p.noteRejected(m, strings.Fields(p.status(s).Rejected))
		}
	}
	primary := p.primary()
	if !p.serves(primary) || !p.settled(primary) {
		return
	}
	if d.FailingOver {
		number := 49
		if d.Cluster != nil {
			number = 71
		}
		p.event(d.ARN(), "failover", number, "Failover completed")
		p.again(0)
	}
	if source := d.Source; source != nil && source.Until.IsZero() {
		p.event(d.ARN(), "restoration", 43, "Restored from the snapshot %s", p.source.Name)
	} else if source != nil {
		p.event(d.ARN(), "restoration", 19, "Restored from %s to %s", p.source.Source, source.Until.Format(time.RFC3339Nano))
	}
	if d.Password != nil && d.Initialized {
		p.event(d.ARN(), "configuration change", 16, "Reset master credentials")
	}
	d.Initialized, d.Source, d.Password, d.FailingOver = true, nil, nil, false
}

func (p *pass) noteRejected(m *rds.Member, names []string) {
	var rejected []string
	for _, name := range names {
		if _, ok := m.Parameters[name]; ok {
			rejected = append(rejected, name)
		}
	}
	if rejected != nil && !slices.Equal(rejected, m.Rejected) {
		p.event(p.d.MemberARN(m), "failure", 35, "The engine has refused the values of these parameters, and runs without "+
			"them: %s. Its error log has the reason.", strings.Join(rejected, ", "))
	}
	m.Rejected = rejected
}
