package control

import (
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"eucad/store/module/rds"
)

const (
	rebuildEvery = time.Minute     // limits the replacement of broken replicas
	absenceTime  = 5 * time.Minute // after which a replica on a lost node is replaced

	// maxRetired stops replacements from piling up on nodes that do not answer.
	maxRetired = 16
)

// planServers gives each member its servers, and retires the others.
func (p *pass) planServers() {
	d := &p.d
	if d.Deleting {
		return
	}
	first := slices.IndexFunc(d.Members, func(m rds.Member) bool { return !m.Deleting })
	switch primary := p.primary(); {
	case first < 0:
	case primary == nil:
		d.Primary, d.Epoch = p.addServer(d.Members[first].ID), 1
	case primary.Member == "":
		for _, s := range d.ServersOf(d.Members[first].ID) {
			s.Retired = true
		}
		primary.Member = d.Members[first].ID
	}
	retired := 0
	for n := range d.Servers {
		s := &d.Servers[n]
		if s.ID != d.Primary && !s.Retired && !p.undecided {
			s.Retired = p.isSurplus(s) || p.isBroken(s)
		}
		retired += flag(s.Retired)
	}
	for _, m := range d.Members {
		for !m.Deleting && len(d.ServersOf(m.ID)) < m.Copies() && retired < maxRetired {
			p.addServer(m.ID)
		}
	}
}

func (p *pass) addServer(member string) (id string) {
	id = strings.ToLower(rand.Text()[:12])
	p.d.Servers = append(p.d.Servers, rds.Server{ID: id, Member: member})
	return id
}

func (p *pass) isSurplus(s *rds.Server) bool {
	m := p.d.Member(s.Member)
	return m == nil || m.Deleting || slices.Index(p.d.ServersOf(m.ID), s) >= m.Copies()
}

// isBroken reports whether a replica must be replaced now. That needs a primary to copy.
func (p *pass) isBroken(s *rds.Server) bool {
	status, m := p.status(s), p.machines[s.ID]
	var why string
	switch {
	case m == nil:
		return false
	case p.rolledBack(s):
		p.event(p.arnOf(s), "recovery", 20, "A replica is being replaced, because its volume was lost.")
		return true
	case status != nil && status.Broken != "":
		why = status.Broken
	case !m.Volume.Missing.IsZero(), m.Gone() && m.Volume.ID == "":
		why = "its volume has failed"
	case m.Instance.Impaired && p.now.Sub(m.Instance.StatusSince) > absenceTime:
		why = "its host does not answer"
	default:
		return false
	}
	if p.again(retryEvery); !p.serves(p.primary()) || p.owner.Suspended || p.now.Sub(p.d.Rebuilt) < rebuildEvery {
		return false
	}
	p.d.Rebuilt = p.now
	p.event(p.arnOf(s), "recovery", 20, "A replica is being replaced: %.300s", why)
	return true
}

// finishDeletion removes the members that have no servers any more, and at last the database.
func (p *pass) finishDeletion() {
	d := &p.d
	if d.Deleting && p.finalSnapshotsDone() {
		for n := range d.Servers {
			if s := &d.Servers[n]; !s.Retired {
				s.Retired = true
				p.again(0)
			}
		}
	}
	if s := p.primary(); s != nil && !d.Deleting && p.leavesVolume(s) && p.isOff(s) {
		s.Member, d.FailingOver = "", false
	}
	name, arn := d.Identifier(), d.ARN()
	if d.Deleting && len(d.Servers) > 0 {
		p.again(busyEvery)
		return
	}
	d.Members = slices.DeleteFunc(d.Members, func(m rds.Member) bool {
		gone := (m.Deleting || d.Deleting) &&
			!slices.ContainsFunc(d.Servers, func(s rds.Server) bool { return s.Member == m.ID })
		if gone {
			p.event(d.MemberARN(&m), "deletion", 3, "DB instance deleted")
		}
		return gone
	})
	if !d.Deleting || !d.Deleted.IsZero() || !p.finalSnapshotsDone() {
		return
	}
	if d.Cluster != nil {
		p.event(arn, "deletion", 171, "DB cluster deleted")
	}
	if d.Secret != nil {
		p.check(p.DeleteSecret(p.ctx, p.tx, d.Secret.ARN))
		d.Secret = nil
	}
	p.endChain()
	d.Deleted, d.FormerName, d.Source, d.Password, d.Replication = p.now, name, nil, nil, rds.Replication{}
}

// leavesVolume reports whether the primary belongs to a member that is being deleted, with no reader to fail over to.
func (p *pass) leavesVolume(primary *rds.Server) bool {
	m := p.d.Member(primary.Member)
	if m == nil || !m.Deleting {
		return false
	}
	return !slices.ContainsFunc(p.d.Servers, func(s rds.Server) bool {
		other := p.d.Member(s.Member)
		return !s.Retired && other != nil && !other.Deleting && p.d.Initialized && primary.Stopping.IsZero()
	})
}

func (p *pass) finalSnapshotsDone() bool {
	return !slices.ContainsFunc(p.snapshots, func(s rds.Snapshot) bool { return s.IsManual() && !s.Done })
}
