package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"eucad/api/rds/channel"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/rds"
)

// A pass is one transaction of a controller. It calls no guest. Its first error ends it.
type pass struct {
	*controller
	ctx context.Context
	tx  store.Tx
	now time.Time
	err error

	seen         map[string]report // by server
	log          archive
	noSupervisor error

	d         rds.Database
	machines  map[string]*serviceguest.Machine // by server
	snapshots []rds.Snapshot                   // oldest first
	source    rds.Snapshot                     // of d.Source
	owner     cloud.Account
	doubts    deletion.Clock
	noKey     error

	undecided bool               // other volumes may yet prove the primary's outdated
	problems  map[string]problem // by member

	orders       map[string]orders // by server
	sleep        time.Duration
	gone, sweeps bool
}

// A problem keeps a member from being what it should be.
type problem struct {
	status rds.Status // "" if it can still serve
	text   string
}

func (p *pass) run() error {
	p.sleep, p.problems = idleEvery, map[string]problem{}
	before, found, err := rds.Databases.Find(p.ctx, p.tx, p.id)
	if p.gone = !found; p.gone {
		return err
	}
	if p.load(); p.err != nil || p.owner.State != cloud.AccountActive { // its deletion ends the guests
		p.machines = nil
		return p.err
	}
	for _, step := range []func(){p.copyMachines, p.maintain, p.choosePrimary, p.planServers, p.synchronize, p.runGuests,
		p.followLog, p.takeSnapshots, p.setStatuses, p.noteProgress, p.finishDeletion, p.expireSnapshots} {
		if step(); p.err != nil {
			return p.err
		}
	}
	if p.gone {
		return cmp.Or(p.d.Put(p.ctx, p.tx), rds.Databases.Delete(p.ctx, p.tx, p.d))
	}
	if p.d.Due = false; !reflect.DeepEqual(before, p.d) {
		p.check(p.d.Put(p.ctx, p.tx))
	}
	p.makeOrders()
	return p.err
}

func (p *pass) check(err error) { p.err = cmp.Or(p.err, err) }

// try undoes f if it returns a Fault, and returns that.
func (p *pass) try(f func() error) *cloud.Fault {
	err := p.tx.Try(p.ctx, f)
	fault, ok := errors.AsType[*cloud.Fault](err)
	if ok {
		p.again(retryEvery)
	} else {
		p.check(err)
	}
	return fault
}

// again asks for another pass within some time.
func (p *pass) again(d time.Duration) { p.sleep = min(p.sleep, max(d, time.Millisecond)) }

func (p *pass) load() {
	ctx, rx := p.ctx, p.tx.Rx
	var err1, err2, err3, err4 error
	p.d, _, err1 = rds.Databases.Find(ctx, rx, p.id)
	p.owner, _, err2 = store.Accounts.Find(ctx, rx, p.account)
	p.snapshots, err3 = rds.SnapshotsOf(p.account, p.id).All(ctx, rx)
	p.doubts, err4 = deletion.ClockOf(ctx, rx, deletion.Scope{Account: p.account})
	p.check(cmp.Or(err1, err2, err3, err4))
	slices.SortStableFunc(p.snapshots, func(a, b rds.Snapshot) int { return a.Created.Compare(b.Created) })
	if p.d.Source != nil {
		p.source, _, err1 = rds.Snapshots.Find(ctx, rx, p.d.Source.Snapshot)
		p.check(err1)
	}
	if p.noKey = serviceguest.CheckKey(ctx, rx, p.d.KMSKey); cloud.FaultCode(p.noKey) == "" {
		p.check(p.noKey)
	}
	p.machines = map[string]*serviceguest.Machine{}
	for _, s := range p.d.Servers {
		p.inspect(&s)
	}
}

func (p *pass) inspect(s *rds.Server) {
	if s.Guest == "" && s.Volume == "" {
		return
	}
	m, err := serviceguest.Inspect(p.ctx, p.tx.Rx, s.Guest, s.Volume)
	p.machines[s.ID] = &m
	p.check(err)
}

// copyMachines keeps in the row what DNS and the API need.
func (p *pass) copyMachines() {
	for n := range p.d.Servers {
		s := &p.d.Servers[n]
		if m := p.machines[s.ID]; m != nil && !m.Gone() {
			s.Volume, s.SizeGiB, s.Zone, s.VpcID = m.Volume.ID, m.Volume.SizeGiB, m.Instance.Zone, m.Instance.VpcID
			s.Address, s.Public, s.Peer = m.Interface.PrivateIP, m.Public, m.Peer.PrivateIP
		}
		// The store has been restored, or this front end has been deposed. Then this write fails.
		if status := p.status(&p.d.Servers[n]); status != nil && status.Version > p.d.Version {
			p.d.Version = min(status.Version, 1<<62)
		}
	}
}

// status returns a server's last, or nil without a connection.
func (p *pass) status(s *rds.Server) *channel.Status {
	if s == nil || p.machines[s.ID] == nil || p.machines[s.ID].Instance.State != cloud.Running {
		return nil
	}
	return p.seen[s.ID].status
}

// serves reports whether a server's engine answers clients.
func (p *pass) serves(s *rds.Server) bool {
	status := p.status(s)
	return status != nil && status.Phase == channel.Serving && status.Epoch == p.d.Epoch && s.Stopping.IsZero() &&
		status.Database == p.id
}

// settled reports whether a server has carried out all that the row now asks of it.
func (p *pass) settled(s *rds.Server) bool {
	status := p.status(s)
	return status != nil && status.Applied == p.desired(s).Digest()
}

func (p *pass) primary() *rds.Server { return p.d.Server(p.d.Primary) }

// halted reports whether no engine may run.
func (p *pass) halted() bool { return p.d.Stopped || p.d.Suspended || p.d.Deleting || p.noKey != nil }

// complain notes a member's first problem.
func (p *pass) complain(member string, status rds.Status, format string, args ...any) {
	if _, has := p.problems[member]; !has {
		p.problems[member] = problem{status, fmt.Sprintf(format, args...)}
	}
}

// event adds one. The numbers are AWS's.
func (p *pass) event(arn, category string, number int, format string, args ...any) {
	p.check(rds.Event{AccountID: p.account, ARN: arn, Category: category, Number: number,
		Message: fmt.Sprintf(format, args...)}.Add(p.ctx, p.tx))
}

// arnOf returns that of a server's member, or else of the database.
func (p *pass) arnOf(s *rds.Server) string {
	if m := p.d.Member(s.Member); m != nil {
		return p.d.MemberARN(m)
	}
	return p.d.ARN()
}
