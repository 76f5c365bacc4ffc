package control

import (
	"cmp"
	"slices"

	"eucad/api/rds/engine"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/rds"
)

// upgradePrefix begins the names of the snapshots that precede newer packs.
const upgradePrefix = "rds:preupgrade-"

// installedVersion returns that of the engine's pack, or "" if there is none.
func (p *pass) installedVersion() string {
	version, err := p.Guests.PackVersion(p.ctx, p.tx.Rx, p.d.Pack)
	if cloud.FaultCode(err) == "" {
		p.check(err)
	}
	return version
}

// outdated reports whether a server's guest should have the installed packs. It never gets an older engine.
func (p *pass) outdated(s *rds.Server) bool {
	m := p.machines[s.ID]
	if m == nil || m.Gone() || s.Retired {
		return false
	}
	outdated, err := p.Guests.Outdated(p.ctx, p.tx.Rx, m)
	p.check(err)
	return outdated && engine.CompareVersions(p.installedVersion(), p.d.Running) >= 0
}

// upgrades reports whether a server gets the installed packs now.
func (p *pass) upgrades(s *rds.Server) bool {
	before := p.snapshot(p.d.BeforeUpgrade)
	return p.d.Upgrade && before != nil && before.Usable() && p.outdated(s)
}

// maintain applies pending changes and newer packs in the window.
func (p *pass) maintain() {
	d := &p.d
	if d.Outdated = ""; slices.ContainsFunc(d.Servers, func(s rds.Server) bool { return p.outdated(&s) }) {
		d.Outdated = p.installedVersion()
	}
	start := d.Maintenance.Last(p.now, rds.Week)
	open := p.isOpen(d.Maintenance) && !start.Equal(d.Maintained)
	automatic := d.Cluster == nil || d.Cluster.Recorded["AutoMinorVersionUpgrade"] != "false"
	for n := range d.Members {
		m := &d.Members[n]
		switch own := m.Maintenance.Length > 0; {
		case m.Pending == (rds.Pending{}):
		case own && p.isOpen(m.Maintenance):
			d.ApplyPending(m)
			m.Status = rds.Modifying
		case !own && open:
			d.ApplyPending(m)
			m.Status, d.Maintained = rds.Modifying, start
		}
		if open && d.Outdated != "" && m == d.Writer() && m.AutoUpgrade && automatic {
			d.Upgrade, d.Maintained = true, start
		}
	}
	if d.Upgrade {
		p.upgrade()
	}
}

// isOpen reports whether a maintenance window may be used now, and asks for a pass when it next begins.
func (p *pass) isOpen(w rds.Window) bool {
	start := w.Last(p.now, rds.Week)
	p.again(start.Add(rds.Week).Sub(p.now))
	return p.now.Sub(start) < w.Length && !p.halted() && p.d.Initialized &&
		p.doubts.Stopped(deletion.Hold, deletion.Suspension, deletion.Outage) == ""
}

func (p *pass) upgrade() {
	d := &p.d
	switch before := p.snapshot(d.BeforeUpgrade); {
	case d.Outdated == "" || d.Deleting:
		if before != nil && !d.Deleting {
			p.event(d.ARN(), "maintenance", 268, "The packs have been updated. The engine's version is %s.", d.Running)
		}
		d.Upgrade, d.BeforeUpgrade = false, ""
	case before == nil:
		d.BeforeUpgrade = p.requestSnapshot(upgradePrefix, rds.Automated)
		for n := range d.Members {
			if m := &d.Members[n]; m.Status == rds.Available {
				m.Status = rds.Upgrading
			}
		}
	case before.Failure != "":
		p.event(d.ARN(), "maintenance", 270, "The packs were not updated, because the snapshot failed: %s", before.Failure)
		d.Upgrade, d.BeforeUpgrade = false, ""
	}
}

// mayUseInstalledPack reports whether a new guest of the primary may start. It can have no other pack.
func (p *pass) mayUseInstalledPack(s *rds.Server, member *rds.Member) bool {
	d := &p.d
	version := cmp.Or(p.installedVersion(), d.Running)
	switch order := engine.CompareVersions(version, d.Running); {
	case order < 0 && (d.Initialized || d.Source != nil):
		p.complain(member.ID, rds.Failed, "The data has been used by version %s, and the cloud's pack %s has only %s. "+
			"Ask the operator to import a newer one.", d.Running, d.Pack, version)
		return false
	case order > 0 && s.Volume != "":
		before := p.snapshot(d.BeforeUpgrade)
		if before == nil || before.Failure != "" {
			d.BeforeUpgrade = p.requestSnapshot(upgradePrefix, rds.Automated)
		}
		if before == nil || !before.Usable() {
			return false
		}
		d.BeforeUpgrade = ""
	}
	d.Running = version
	return true
}
