package control

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"eucad/api/rds/channel"
	"eucad/api/serviceguest"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/rds"
)

const (
	stopTime = time.Minute      // for an engine's clean shutdown, after which recovery makes up for it
	dialTime = 15 * time.Second // for a connection that is needed to ask for that

	failedStartRest = 15 * time.Second
)

// runGuests launches, restarts, stops and removes the servers' guests.
func (p *pass) runGuests() {
	d := &p.d
	for n := range d.Servers {
		s := &d.Servers[n]
		switch m, member := p.machines[s.ID], d.Member(s.Member); {
		case s.Retired:
			p.remove(s)
		case m == nil || m.Gone():
			p.launch(s, member)
		default:
			p.power(s, m, member)
			if member != nil && !d.Deleting && !m.Instance.Ending() {
				p.updateNetwork(s, m, member)
				p.resize(s, m, member)
			}
		}
	}
	d.Servers = slices.DeleteFunc(d.Servers, func(s rds.Server) bool {
		return s.Retired && (p.machines[s.ID] == nil || p.machines[s.ID].Gone())
	})
	if standby := d.Server(d.Standby); standby == nil || !standby.Stopping.IsZero() {
		d.Sync = rds.Async
	}
	p.copyMachines()
}

func (p *pass) remove(s *rds.Server) {
	m := p.machines[s.ID]
	if s.Serving = false; m == nil {
		return
	}
	member := p.d.Member(s.Member)
	// Until the new primary serves, the former one's volume may be the only one that works.
	if m.Gone() || p.d.Deleting || !p.d.FailingOver || member == nil || member.Deleting {
		p.check(m.Remove(p.ctx, p.tx, "its database no longer needs it"))
	} else {
		p.try(func() error { return m.PowerOff(p.ctx, p.tx, "its database has failed over") })
	}
	p.again(retryEvery)
}

func (p *pass) isOff(s *rds.Server) bool {
	m := p.machines[s.ID]
	return m == nil || m.Gone() || m.Instance.State == cloud.Stopped
}

func sizeOf(c rds.Class) serviceguest.Size {
	return serviceguest.Size{CPUs: c.CPUs, MemoryMiB: c.MemoryMiB,
		SharedCores: cloud.SharesCores(strings.TrimPrefix(c.Class, "db."))}
}

func (p *pass) spec(member *rds.Member) serviceguest.Spec {
	arn := p.d.MemberARN(member)
	return serviceguest.Spec{Tenant: p.account, Service: "rds", Pack: p.d.Pack, Resource: arn,
		Size:    sizeOf(member.Class),
		Network: serviceguest.Network{Groups: member.Groups, Manager: arn, Description: "RDSNetworkInterface"}}
}

// launch gives a server its first guest, or another in place of one that has been terminated.
func (p *pass) launch(s *rds.Server, member *rds.Member) {
	if s.Serving = false; member == nil || member.Deleting || p.halted() {
		return
	}
	want := serviceguest.Durable{Spec: p.spec(member), Public: member.Public, Set: p.id}
	zone, ready := p.chooseDisk(s, member, &want.Disk)
	if !ready {
		return
	}
	for _, other := range p.d.Servers {
		if other.ID == p.d.Primary && other.ID != s.ID {
			want.Apart = slices.Insert(want.Apart, 0, other.Guest)
		} else if other.ID != s.ID && other.Guest != "" && !other.Retired && s.ID != p.d.Primary {
			want.Apart = append(want.Apart, other.Guest)
		}
	}
	if s.ID == p.d.Primary && !p.mayUseInstalledPack(s, member) {
		return
	}
	group, err := rds.SubnetGroups.Get(p.ctx, p.tx, p.account,
		rds.ARN(p.d.Region, p.account, rds.TypeSubnetGroup, member.SubnetGroup))
	var id string
	if fault := p.try(func() error {
		if err = cmp.Or(err, p.noSupervisor); err != nil {
			return cloud.Faultf(serviceguest.WrongState, "%v", err)
		}
		if want.Network.Subnets, err = serviceguest.SubnetsIn(p.ctx, p.tx.Rx, group.Subnets, zone); err == nil {
			id, err = p.Guests.Launch(p.ctx, p.tx, want)
		}
		return err
	}); fault != nil || p.err != nil {
		p.refused(s, fault)
		return
	}
	s.Guest, s.Seed = id, ""
	p.started(s, member)
}

// chooseDisk describes a server's volume, and returns the zone that it must be in.
func (p *pass) chooseDisk(s *rds.Server, member *rds.Member, disk *serviceguest.Disk) (zone string, ready bool) {
	if s.Volume != "" {
		disk.Existing = s.Volume
		return "", true
	}
	seed, size := &p.source, member.StorageGiB
	if s.ID != p.d.Primary {
		seed, size = p.snapshot(s.Seed), max(size, p.primary().SizeGiB)
	} else if p.d.Source != nil {
		size = max(size, p.d.Source.SizeGiB)
	}
	switch {
	case s.ID == p.d.Primary && p.d.Source == nil:
	case s.ID == p.d.Primary && (seed.ARN == "" || seed.Failure != ""):
		p.complain(member.ID, rds.RestoreFailed, "The snapshot %s cannot be used: %s.", p.d.Source.Snapshot,
			cmp.Or(seed.Failure, "it has been deleted"))
		return "", false
	case seed == nil || !seed.Usable():
		p.again(busyEvery)
		return "", false
	}
	*disk = serviceguest.Disk{VolumeKind: volumeKind(member, max(size, seed.SizeGiB)), Snapshot: seed.Disk,
		KMSKey: p.d.KMSKey}
	if p.d.ServersOf(member.ID)[0] != s {
		return "", true
	}
	return member.Zone, true
}

// refused notes why a guest cannot start.
func (p *pass) refused(s *rds.Server, fault *cloud.Fault) {
	if fault == nil {
		return
	}
	status := rds.NoNetwork
	switch fault.Code {
	case serviceguest.NoCapacity:
		status = rds.NoCapacity
	case serviceguest.NoPack, serviceguest.WrongState:
		status = rds.Failed
	}
	if p.d.ServersOf(s.Member)[0] == s {
		p.complain(s.Member, status, "%s", fault.Msg)
	} else {
		p.complain(s.Member, "", "The standby cannot start: %s", fault.Msg)
	}
}

func (p *pass) started(s *rds.Server, member *rds.Member) {
	if p.d.ServersOf(member.ID)[0] == s {
		member.TakeParameters()
	}
	s.Class, s.Port, s.Reboots = member.Class, member.Port, member.Reboots
	s.Started, s.Stopping, s.Serving = p.now, time.Time{}, false
	p.inspect(s)
	p.again(busyEvery)
}

// power stops a guest that must not run, or must restart, and starts one that is stopped.
func (p *pass) power(s *rds.Server, m *serviceguest.Machine, member *rds.Member) {
	i, idle := &m.Instance, p.halted() || member == nil || s.ID == p.d.Primary && p.leavesVolume(s)
	if s.Stopping.IsZero() && (idle || p.mustRestart(s, member) && p.isTurnOf(s)) {
		s.Stopping = p.now
	}
	switch status := p.status(s); {
	case i.State == cloud.Stopped:
		s.Serving = false
		if !idle {
			p.restart(s, m, member)
		}
	case i.State != cloud.Running && s.Stopping.IsZero(), i.State == cloud.Stopping, i.Ending():
		p.again(busyEvery)
	case s.Stopping.IsZero():
		if status == nil {
			p.again(retryEvery)
		}
	case status != nil && status.Phase == channel.Idle && p.settled(s), p.now.Sub(s.Stopping) > stopTime,
		status == nil && p.now.Sub(s.Stopping) > dialTime:
		p.try(func() error { return m.PowerOff(p.ctx, p.tx, "its database has stopped it") })
		p.again(busyEvery)
	default:
		p.again(busyEvery)
	}
}

func (p *pass) mustRestart(s *rds.Server, member *rds.Member) bool {
	i, status := &p.machines[s.ID].Instance, p.status(s)
	hangs := p.seen[s.ID].hangs || status != nil && status.Hangs
	return s.Class != member.Class || s.Port != member.Port || s.Reboots != member.Reboots || p.upgrades(s) ||
		hangs && i.State == cloud.Running && !i.Impaired && i.Paused == "" && p.machines[s.ID].Volume.Stalled.IsZero()
}

// isTurnOf has replicas restart before their primary, so that none is ever older or smaller than it.
func (p *pass) isTurnOf(s *rds.Server) bool {
	for n := range p.d.Servers {
		other := &p.d.Servers[n]
		member := p.d.Member(other.Member)
		if s.ID != p.d.Primary || other == s || other.Retired || other.Guest == "" || member == nil || p.isOff(other) {
			continue
		}
		if since := later(other.Started, other.Stopping); p.mustRestart(other, member) && other.Stopping.IsZero() ||
			!p.serves(other) && p.now.Sub(since) < restartTime {
			p.again(busyEvery)
			return false
		}
	}
	return true
}

func (p *pass) restart(s *rds.Server, m *serviceguest.Machine, member *rds.Member) {
	i := &m.Instance
	switch rest := failedStartRest - p.now.Sub(s.Started); {
	case deletion.StoppedByOperator(i) && s.Stopping.IsZero():
		p.refused(s, &cloud.Fault{Code: serviceguest.WrongState,
			Msg: "The cloud's operator has stopped it. A reboot starts it."})
		p.again(retryEvery)
		return
	case s.Stopping.IsZero() && rest > 0:
		p.again(rest)
		return
	}
	upgrade := p.upgrades(s)
	restart := func(c rds.Class) *cloud.Fault {
		return p.try(func() error {
			return p.Guests.Restart(p.ctx, p.tx, m, sizeOf(c), upgrade)
		})
	}
	fault := restart(member.Class)
	if fault != nil && s.Class != member.Class && restart(s.Class) == nil {
		p.event(p.arnOf(s), "failure", 0, "The class stays %s: %s", s.Class.Class, fault.Msg)
		member.Class, fault = s.Class, nil
	}
	if p.refused(s, fault); fault != nil || p.err != nil {
		return
	}
	if upgrade {
		p.d.Running = cmp.Or(p.installedVersion(), p.d.Running)
	}
	p.started(s, member)
}

func (p *pass) updateNetwork(s *rds.Server, m *serviceguest.Machine, member *rds.Member) {
	if spec := p.spec(member); m.Differs(spec, member.Public) {
		if fault := p.try(func() error { return p.Guests.Update(p.ctx, p.tx, m, spec, member.Public) }); fault != nil {
			p.complain(member.ID, rds.NoNetwork, "%s", fault.Msg)
		}
		p.inspect(s)
	}
}
