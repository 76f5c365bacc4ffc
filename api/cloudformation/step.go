package cloudformation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/cloudformation/resource"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

const (
	parallelSteps = 16
	maxRunTime    = time.Minute // of one run of a handler

	// stepTimeout fails a step that makes no progress, unless it has a deadline of its own.
	stepTimeout = 20 * time.Minute

	// A step that waits runs again after a quarter of the time that it has waited, within these limits.
	minPoll, maxPoll = 20 * time.Millisecond, 2 * time.Second

	// slowWait is after what time without progress the stack's events say what a step waits for.
	slowWait = 30 * time.Second

	// cleanupTries is how often a cleanup tries a deletion before it gives the resource up, as on AWS.
	cleanupTries = 3
)

// A host runs one step.
type host struct {
	*run
	row  *row
	step resource.Step
	err  error

	cancelled bool                     // it fails instead of waiting
	refreshed map[*row]resource.Values // the attributes of other resources that it has changed
}

// runSteps runs the steps that are due, and puts their results into the batch.
func (r *run) runSteps(ctx context.Context) error {
	now, stopping := r.DB.Now(), r.stopping()
	var hosts []*host
	for _, row := range r.rows {
		if row.Step != nil && (!row.due.After(now) || row.due.After(now.Add(recheck))) { // the clock may be set back
			hosts = append(hosts, &host{run: r, row: row, cancelled: stopping || row.Pass != r.pass})
		}
	}
	slices.SortStableFunc(hosts, func(a, b *host) int { return a.row.due.Compare(b.row.due) })
	hosts = runNested(ctx, hosts[:min(len(hosts), maxSteps)])
	var steps errgroup.Group
	steps.SetLimit(parallelSteps)
	for _, h := range hosts {
		if h.row.Type == stackType {
			continue
		}
		steps.Go(func() error {
			h.err = h.execute(ctx)
			return nil
		})
	}
	steps.Wait()
	for _, h := range hosts { // after all of them, because several can affect one resource
		if h.err == nil {
			h.err = h.refreshAffected(ctx)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, h := range hosts {
		h.finish()
	}
	return nil
}

// stepFor returns what a handler sees of a row.
func (s *server) stepFor(st *cfn.Stack, r *row, h resource.Host) resource.Step {
	inherit := func(c *config) map[string]string {
		tags := map[string]string{"aws:cloudformation:stack-name": st.Name, "aws:cloudformation:stack-id": st.ID,
			"aws:cloudformation:logical-id": r.LogicalID}
		maps.Copy(tags, c.Tags)
		return tags
	}
	step := resource.Step{Deps: s.Deps, Account: st.AccountID, StackName: st.Name, StackID: st.ID, LogicalID: r.LogicalID,
		Unique: r.unique(), ID: r.PhysicalID, Attributes: r.Attributes, New: r.Applied.values(),
		Inherited: inherit(&r.Applied), CreationPolicy: r.Applied.CreationPolicy, UpdatePolicy: r.Applied.UpdatePolicy,
		Rollback: st.Status == cfn.UpdateRollbackInProgress || r.Retired == cfn.Discarded || st.Operation.Undoes,
		Now:      s.DB.Now(), Host: h, Journal: resource.Journal{}}
	step.Dirty = r.Dirty && !st.Operation.TagsOnly // some types recreate a dirty resource
	maps.Copy(step.Journal, r.Journal)
	if r.Step != nil {
		step.ID, step.Token, step.Started = r.Step.From, r.Step.Token, r.Step.Started
	}
	if r.From != nil {
		step.Old, step.OldInherited = resource.Values{}, inherit(r.From)
		maps.Copy(step.Old, r.From.values())
	}
	if k := kindOf(r.Type); k != nil {
		step.New, step.Old = step.New.WithPlainNumbers(k.schema), step.Old.WithPlainNumbers(k.schema)
	}
	return step
}

func (h *host) execute(ctx context.Context) (err error) {
	defer func() {
		if p := recover(); p != nil {
			slog.Error("resource handler panicked", "account", h.account, "stack", h.id, "resource", h.row.LogicalID,
				"err", h.Redact(fmt.Sprintf("%v\n%s", p, debug.Stack())))
			err = resource.Failf("An internal error has occurred. The operator's log has the cause.")
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, maxRunTime)
	defer cancel()
	k, a := kindOf(h.row.Type), action(h.row.Step.Action)
	h.step = h.stepFor(h.stack, h.row, h)
	h.step.Now = h.step.Started.Add(h.waited(h.step.Started)) // so every handler's deadlines stand still in doubt
	h.step.Doomed, h.step.Follows = h.doomed, h.follows(k, &h.row.Applied)
	switch {
	case a.creates(): // also when it is cancelled, because only the handler can find the physical ID in its journal
		return k.RunCreate(ctx, &h.step)
	case h.restored:
		h.step.ID = h.row.PhysicalID
		return resource.Wait("the cloud was restored")
	case a == update:
		return k.RunUpdate(ctx, &h.step)
	}
	return k.RunDelete(ctx, &h.step, policyFor(&h.stack.Operation, h.row) == "Snapshot" && k.Snapshot != nil)
}

// doomed is resource.Step.Doomed.
func (h *host) doomed(id string) bool {
	op, status := &h.stack.Operation, h.stack.Status
	return slices.ContainsFunc(h.rows, func(r *row) bool {
		removed := converges(status) && h.template != nil && h.template.Resource(r.LogicalID) == nil
		deleted := status == cfn.DeleteInProgress && !slices.Contains(op.Skip, r.LogicalID)
		return r.PhysicalID == id && (r.Retired != "" || removed || deleted) && policyFor(op, r) != "Retain"
	})
}

// refreshAffected reads the attributes that the step has changed in other resources, such as an instance's address.
func (h *host) refreshAffected(ctx context.Context) error {
	if action(h.row.Step.Action) == remove {
		return nil
	}
	for property := range strings.FieldsSeq(kindOf(h.row.Type).Affects) {
		for _, other := range h.live {
			if other.Step != nil || other.PhysicalID == "" || other.PhysicalID != h.step.New.String(property) {
				continue
			}
			step := h.stepFor(h.stack, other, readOnly{&h.redactor})
			if err := kindOf(other.Type).RunRefresh(ctx, &step); err != nil {
				return err
			}
			if h.refreshed == nil {
				h.refreshed = map[*row]resource.Values{}
			}
			h.refreshed[other] = step.Attributes
		}
	}
	return nil
}

// readOnly is the resource.Host of a step that only reads.
type readOnly struct{ *redactor }

var errReadOnly = errors.New("a handler tried to write or to wait for signals during a read")

func (readOnly) Save(context.Context, store.Tx, resource.Journal) error { return errReadOnly }
func (readOnly) Signals(context.Context) ([]resource.Signal, error)     { return nil, errReadOnly }
func (r readOnly) Redact(s string) string                               { return r.text(s) }

// Save implements resource.Host.
func (h *host) Save(ctx context.Context, tx store.Tx, journal resource.Journal) error {
	h.row.Step.Wrote = true
	saved := *h.row
	saved.Journal = journal
	return saved.save(ctx, tx)
}

// Signals implements resource.Host.
func (h *host) Signals(ctx context.Context) ([]resource.Signal, error) {
	return h.signalsTo(ctx, h.id, h.row.Step.Token)
}

// Redact implements resource.Host.
func (h *host) Redact(s string) string { return h.redactor.text(s) }

// finish takes the result of a run.
func (h *host) finish() {
	r, s, now := h.row, &h.step, h.DB.Now()
	progressed := !maps.EqualFunc(r.Journal, s.Journal, func(a, b json.RawMessage) bool { return bytes.Equal(a, b) })
	if progressed || r.PhysicalID != s.ID || !resource.Equal(r.Attributes, s.Attributes) {
		h.changed[r], r.progressed = true, now
	}
	initiated := r.Incomplete && r.PhysicalID == "" && s.ID != ""
	r.PhysicalID, r.Attributes, r.Journal = s.ID, s.Attributes, s.Journal
	h.redactor.add(r.secrets())
	if initiated {
		h.report(r, r.Status, "Resource creation Initiated")
	}
	for _, text := range s.Events {
		h.report(r, r.Status, text)
	}
	waiting, waits := errors.AsType[*resource.Waiting](h.err)
	transient := h.err != nil && !waits && (cloud.FaultCode(h.err) == "" || resource.IsThrottled(h.err))
	switch {
	case h.err == nil:
		h.succeed()
	case waits && h.cancelled:
		h.fail(map[action]string{create: "Resource creation cancelled", replace: "Resource update cancelled",
			update: "Resource update cancelled", remove: "Resource deletion cancelled"}[action(r.Step.Action)])
	case waits && h.standsStill():
		r.due = h.nextPoll(now)
	case waits && waiting.Until.After(s.Now):
		r.progressed = later(r.progressed, now.Add(-4*maxPoll))
		r.due = clock.Earliest(now.Add(waiting.Until.Sub(s.Now)), h.nextPoll(now))
	case (waits || transient) && h.waited(r.progressed) < stepTimeout:
		if r.due = h.nextPoll(now); transient && cloud.FaultCode(h.err) == "" && r.logged != r.Step {
			r.logged = r.Step
			slog.Error("resource step failed and will be retried", "account", h.account, "stack", h.id,
				"resource", r.LogicalID, "err", h.Redact(h.err.Error()))
		}
		if waits && r.explained != r.progressed && h.waited(r.progressed) >= slowWait {
			r.explained = r.progressed
			h.report(r, r.Status, "Waiting: "+h.redactor.message(waiting.Reason))
		}
	case waits:
		h.fail("The resource did not stabilize within " + stepTimeout.String() + ": " + waiting.Reason)
	default:
		h.fail(h.describe(h.err))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (h *host) nextPoll(now time.Time) time.Time {
	return now.Add(min(max(now.Sub(h.row.progressed)/4, minPoll), maxPoll))
}

// describe returns an error as a status reason.
func (w *workspace) describe(err error) string {
	if cloud.IsDenial(cloud.FaultCode(err)) && w.refusal != "" {
		return w.refusal
	}
	return w.redactor.message(resource.Describe(err))
}

func (h *host) succeed() {
	r := h.row
	step := r.Step
	h.endCall(step.Token)
	if action(step.Action) == remove {
		h.deleted(r, cfn.DeleteComplete, "")
		return
	}
	for other, attributes := range h.refreshed {
		other.Attributes, h.changed[other] = attributes, true
	}
	if action(step.Action) == update && r.PhysicalID != step.From && kindOf(r.Type).name == customType {
		r = h.splitReplacement()
	}
	r.Step, r.Incomplete, r.Dirty = nil, false, false
	r.state = state{Applied: r.Applied, Attributes: r.Attributes}
	if action(step.Action) == create {
		h.report(r, cfn.CreateComplete, "")
	} else {
		h.report(r, cfn.UpdateComplete, "")
	}
}

// splitReplacement gives the new physical ID that a custom resource's update has returned a row of its own.
func (h *host) splitReplacement() *row {
	old := h.row
	fresh := h.newRow(old.LogicalID, old.Type)
	fresh.PhysicalID, fresh.Needs, fresh.state = old.PhysicalID, old.Needs, old.state
	fresh.DeletionPolicy, fresh.UpdateReplacePolicy = old.DeletionPolicy, old.UpdateReplacePolicy
	old.PhysicalID, old.Step, old.Dirty, old.Status = old.Step.From, nil, false, cfn.UpdateComplete
	old.Needs, old.state = old.PriorNeeds, state{Applied: *old.Prior, Attributes: old.Attributes.Map(formerAttributes)}
	delete(fresh.Attributes, formerAttributes)
	h.retire(old, cfn.Replaced)
	return fresh
}

func (h *host) fail(reason string) {
	r, op := h.row, &h.stack.Operation
	step, status := r.Step, cfn.UpdateFailed
	h.endCall(step.Token)
	switch action(step.Action) {
	case create:
		status = cfn.CreateFailed
	case remove:
		status = cfn.DeleteFailed
	case update:
		if !step.Wrote || kindOf(r.Type).StillOld(&h.step) {
			r.Applied, r.PhysicalID = *r.From, step.From
		}
		if r.Dirty = r.Dirty || step.Wrote; !r.Dirty {
			r.Prior, r.PriorNeeds = nil, nil
		}
	}
	r.Step, r.From, r.Journal = nil, nil, nil
	h.report(r, status, reason)
	switch {
	case status != cfn.DeleteFailed || h.restored:
	case h.stack.Status.Cleanup() && step.Tries+1 < cleanupTries:
		h.beginStep(r, remove, cfn.DeleteInProgress, "")
		r.Step.Tries, r.due = step.Tries+1, h.DB.Now().Add(maxPoll)
	case h.stack.Status.Cleanup():
		// Keeping the row would be worse: its name may be reused by the time of the next cleanup.
		h.orphans = append(h.orphans, r.LogicalID)
		h.forget(r)
	case op.Force && h.stack.Status == cfn.DeleteInProgress:
		h.deleted(r, cfn.DeleteSkipped, "")
	}
}
