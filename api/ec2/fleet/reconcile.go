package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/backoff"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

const (
	passEvery    = 5 * time.Second
	retryAfter   = 30 * time.Second // for a fleet that could not reach its target
	checkInstant = 10 * time.Minute // how often an instant or abandoned fleet checks whether it still has instances
	keepDeleted  = time.Hour
	maxBackoff   = 30 * time.Minute
	earlyFailure = 30 * time.Minute // a later failure says nothing about the next launch
	unhealthyFor = 5 * time.Minute  // longer than a failover takes, which keeps the instance
)

const noCapacity = "InsufficientInstanceCapacity"

// The types of events in a fleet's history.
const (
	fleetChange    = "fleet-change"
	instanceChange = "instance-change"
	serviceError   = "service-error"
)

// Controller starts, maintains, expires and forgets fleets.
func (s *Server) Controller() service.Controller {
	return service.Controller{Name: "fleets", On: []store.Kind{ec2.KindFleet}, Every: passEvery, Due: ec2.FleetsDue,
		Step: s.attend, Replan: replan, Suspended: service.Wait, InDoubt: service.Continue}
}

func (s *Server) attend(ctx context.Context, item store.Due) error {
	var steady bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		steady, err = isSteady(ctx, rx, item.ID)
		return err
	})
	if err != nil || steady {
		return err
	}
	return s.DB.Write(ctx, func(tx store.Tx) error { return s.step(ctx, tx, item.ID) })
}

// isSteady reports whether a fleet needs nothing, so that a pass over fleets at their target writes nothing.
func isSteady(ctx context.Context, rx store.Rx, id string) (bool, error) {
	row, ok, err := ec2.Fleets.Find(ctx, rx, id)
	if err != nil || !ok || !row.Due.IsZero() {
		return !ok, err
	}
	f, err := decode(rx, row)
	if err != nil {
		return false, err
	}
	f.Members = slices.Clone(f.Members)
	instances, err := f.refresh(ctx, rx)
	for n, i := range instances {
		if f.retires(f.Members[n], i, rx.Now()) {
			return false, nil
		}
	}
	return slices.Equal(f.Members, row.Members) && !f.expired(rx.Now()), err
}

func (s *Server) step(ctx context.Context, tx store.Tx, id string) error {
	row, ok, err := ec2.Fleets.Find(ctx, tx, id)
	if err != nil || !ok || row.Due.After(tx.Now()) {
		return err
	}
	if row.State == cloud.FleetDeleted {
		return ec2.Fleets.Delete(ctx, tx, row)
	}
	if err := tx.CheckAccountActive(ctx, row.AccountID); cloud.FaultCode(err) != "" {
		return nil // since the runner has looked; nothing may launch after a suspension
	}
	f, err := decode(tx.Rx, row)
	if err != nil {
		return err
	}
	if f.expired(tx.Now()) && query.Val(f.config.TerminateInstancesWithExpiration) {
		if paused, err := deletion.Paused(ctx, tx.Rx); paused {
			return err
		}
	}
	if err := s.reconcile(ctx, tx, f); err != nil {
		return err
	}
	return f.put(ctx, tx)
}

// reconcile does what is due for a fleet, and sets when to look at it again. The caller stores f.
func (s *Server) reconcile(ctx context.Context, tx store.Tx, f *fleet) error {
	ctx, err := s.ActFor(ctx, tx.Rx, f.AccountID, f.approval.Origin)
	if err != nil {
		return err
	}
	now := tx.Now()
	if f.expired(now) {
		return f.close(ctx, tx, query.Val(f.config.TerminateInstancesWithExpiration))
	}
	if f.State == cloud.FleetSubmitted {
		if f.Due = query.Val(f.config.ValidFrom); f.Due.After(now) {
			return nil
		}
		f.move(cloud.FleetActive, now)
	}
	instances, err := f.refresh(ctx, tx.Rx)
	if err != nil {
		return err
	}
	if !f.Open() || f.Type == cloud.FleetInstant {
		f.await(now)
		return nil
	}
	if err := s.shrink(ctx, tx, f, instances); err != nil {
		return err
	}
	f.Due, f.Activity, f.LacksSpot = time.Time{}, "fulfilled", false
	if !f.fulfilled() {
		err = s.grow(ctx, tx, f)
	} else if f.Type == cloud.FleetRequest && len(f.Members) == 0 {
		f.move(cloud.FleetDeleted, now)
	}
	if f.postponed && f.Due.IsZero() {
		f.Due = now.Add(retryAfter)
	}
	f.noteReplacements(now)
	return err
}

// noteReplacements starts the TerminationDelay of the instances at risk that the fleet can now do without.
func (f *fleet) noteReplacements(now time.Time) {
	missing := f.missing(f.market(true))
	for n, m := range slices.Backward(f.Members) {
		switch {
		case !m.AtRisk || !m.Replaced.IsZero():
		case missing > epsilon:
			missing -= m.Weight
		default:
			f.Members[n].Replaced = now
		}
	}
}

// grow launches what is missing, and records why if that fails.
func (s *Server) grow(ctx context.Context, tx store.Tx, f *fleet) error {
	if f.Resume.After(tx.Now()) {
		f.retryAt(f.Resume)
		return nil
	}
	if err := s.restartInterrupted(ctx, tx, f); err != nil || f.fulfilled() {
		return err
	}
	a, err := s.allocate(ctx, tx, f)
	fault, _ := errors.AsType[*cloud.Fault](err) // such as a template that has been deleted
	if err != nil && fault == nil || f.fulfilled() {
		return err
	}
	if fault == nil {
		unmet := func(e failure) bool { return f.missing(f.market(e.spot)) > 0 }
		fault = a.failures[slices.IndexFunc(a.failures, unmet)].fault
		f.LacksSpot = slices.ContainsFunc(a.failures, func(e failure) bool {
			return e.spot && unmet(e) && e.fault.Code == noCapacity
		})
	}
	f.retryAt(tx.Now().Add(retryAfter))
	e := cloud.FleetEvent{At: tx.Now(), Type: serviceError, SubType: fault.Code, Text: fault.Msg}
	if last := f.History[len(f.History)-1]; last.SubType != e.SubType {
		f.Record(e)
	}
	return nil
}

// retryAt marks a fleet that is below its target, and leaves it alone until a time or until it expires.
func (f *fleet) retryAt(t time.Time) {
	f.Activity, f.Due = "error", t
	if until := f.config.ValidUntil; until != nil && until.Before(t) {
		f.Due = *until
	}
}

// backOff delays launches if i, which no longer counts, failed on its node soon after its launch. The delay doubles
// once for each round of launches that fails.
func (f *fleet) backOff(i *cloud.Instance, now time.Time) {
	if f.Type != cloud.FleetMaintain || i == nil || i.Reason == nil || i.Reason.Code != cloud.ReasonFailed ||
		i.Since.Sub(i.Created) > earlyFailure || i.Created.Before(f.Resume) {
		return
	}
	if i.Created.Sub(f.Resume) > earlyFailure { // launches have worked since
		f.Backoff = 0
	}
	f.Backoff = backoff.Next(f.Backoff, retryAfter, maxBackoff)
	f.Resume = now.Add(f.Backoff)
	f.Record(cloud.FleetEvent{At: now, Type: serviceError, SubType: i.Reason.Code, InstanceID: i.ID,
		Text: fmt.Sprintf("The instance failed soon after its launch. Launches resume in %s.", f.Backoff)})
}

// AddRecommendations gives Spot instances on a workstation that is closing the rebalance recommendation that their
// guests see. The node issues it by itself, so the instance's row does not have it.
func AddRecommendations(ctx context.Context, rx store.Rx, instances map[string]*cloud.Instance) error {
	var names []string
	for _, i := range instances {
		names = append(names, i.Node)
	}
	nodes, err := ec2.Nodes.Among(ctx, rx, names)
	for _, i := range instances {
		n := nodes[i.Node]
		if n != nil && n.IsWorkstation() && n.Lending.State != cloud.LendingOpen && i.IsSpot() && i.Spot.Rebalance.IsZero() {
			i.Spot.Rebalance = n.Lending.Since
		}
	}
	return err
}

// refresh drops the members that have ended and marks those that do not count. It returns the members' instances.
func (f *fleet) refresh(ctx context.Context, rx store.Rx) (instances []*cloud.Instance, err error) {
	ids := make([]string, len(f.Members))
	for n, m := range f.Members {
		ids[n] = m.ID
	}
	byID, err := ec2.Instances.Among(ctx, rx, ids)
	rebalances := rebalancing(f.config).ReplacementStrategy != nil
	if err == nil && rebalances {
		err = AddRecommendations(ctx, rx, byID)
	}
	if err != nil {
		return nil, err
	}
	kept := f.Members[:0]
	for _, m := range f.Members {
		i := byID[m.ID]
		if i == nil || i.State == cloud.Terminated || i.Ending() && f.Open() {
			f.lose(m, i, rx.Now())
			f.backOff(i, rx.Now())
			continue
		}
		stopped := (i.State == cloud.Stopping || i.State == cloud.Stopped) && i.Imaging == "" && !i.Restarts()
		if stopped && !m.Idle {
			f.backOff(i, rx.Now())
		}
		if m.AtRisk = rebalances && !i.Spot.Rebalance.IsZero(); !m.AtRisk {
			m.Replaced = time.Time{}
		}
		idle := f.Type == cloud.FleetMaintain && (stopped || m.AtRisk || f.unhealthy(i, rx.Now()))
		m.Idle, f.returned = idle, f.returned || m.Idle && !idle
		kept, instances = append(kept, m), append(instances, i)
	}
	f.Members = kept
	return instances, nil
}

// lose records the end of a member. Its instance is nil if that has been forgotten.
func (f *fleet) lose(m cloud.FleetMember, i *cloud.Instance, now time.Time) {
	switch {
	case f.Type != cloud.FleetRequest:
	case m.Spot:
		f.EndedSpot += m.Weight
	default:
		f.EndedOnDemand += m.Weight
	}
	e := cloud.FleetEvent{At: now, Type: instanceChange, SubType: "terminated", InstanceID: m.ID}
	if i != nil && i.Reason != nil {
		e.Text = i.Reason.Message
	}
	f.Record(e)
}

func (f *fleet) expired(now time.Time) bool {
	return f.Open() && f.config.ValidUntil != nil && !now.Before(*f.config.ValidUntil)
}

// close ends a fleet, with or without its instances. It leaves those that are protected from termination.
func (f *fleet) close(ctx context.Context, tx store.Tx, terminate bool) error {
	instances, err := f.refresh(ctx, tx.Rx)
	if err != nil {
		return err
	}
	if err := cancelRequests(ctx, tx, instances); err != nil {
		return err
	}
	state := cloud.FleetTerminating
	for _, i := range instances {
		if !i.Ending() && (!terminate || i.TerminationProtected) {
			state = cloud.FleetAbandoned
		} else if err := f.terminate(ctx, tx, i); err != nil {
			return err
		}
	}
	if f.postponed {
		f.Due = tx.Now().Add(retryAfter)
		return nil
	}
	if len(instances) > 0 {
		f.move(state, tx.Now())
	}
	f.await(tx.Now())
	return nil
}

// await schedules a fleet that only waits for its instances to end, or deletes it if they have.
func (f *fleet) await(now time.Time) {
	switch {
	case len(f.Members) == 0:
		f.move(cloud.FleetDeleted, now)
	case f.State == cloud.FleetTerminating:
		f.Due, f.Activity = time.Time{}, "pending_termination"
	default:
		f.Due = now.Add(checkInstant)
	}
}

func (f *fleet) move(to cloud.FleetState, now time.Time) {
	if f.State == to {
		return
	}
	if f.State = to; to == cloud.FleetDeleted {
		f.Due = now.Add(keepDeleted)
		if f.Activity == "pending_termination" {
			f.Activity = "fulfilled"
		}
	}
	f.Record(cloud.FleetEvent{At: now, Type: fleetChange, SubType: string(to)})
}
