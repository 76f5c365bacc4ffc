package cloudformation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
	"eucad/store/module/deletion"
)

// maxSteps is how many steps a turn begins, and how many it runs, so that a large stack does not hold up others.
const maxSteps = 64

// A workspace is a stack during one pass.
type workspace struct {
	evaluator // without a template, unless the pass converges on one
	pass      int64
	rows      []*row
	done      map[string]bool // logical IDs that need nothing more in this pass
	redactor  redactor
	policy    *stackPolicy

	stopped  bool   // the running steps have been woken to be cancelled
	restored bool   // the store was restored during the operation, which must therefore stop
	refusal  string // why the stack's principal can do nothing

	clock deletion.Clock // of this turn
	held  bool           // its rollback waits

	templateBytes, bytes int64         // see weigh
	loadTime             time.Duration // estimated

	batch
}

// A batch is what a turn has yet to commit.
type batch struct {
	changed map[*row]bool // false for a row to delete
	events  []event
	abort   string
	orphans []string
}

// turn runs the steps that are due, begins those that have become ready, and commits the results.
func (r *run) turn(ctx context.Context) error {
	r.due = r.DB.Now().Add(recheck)
	if active, err := r.load(ctx); err != nil || !active {
		return err
	}
	if !r.stack.Status.InProgress() {
		return r.detectDrift(ctx)
	}
	if r.holdsRollback() {
		return r.commit(ctx, nil)
	}
	ctx = deletion.Exempt(ctx)
	acting, err := r.actAs(ctx, r.stack, r.stack.Operation.Caller, &r.refusal)
	if err != nil {
		return err
	}
	if timeout := r.stack.Operation.TimeoutMinutes; timeout > 0 && r.stack.Status == cfn.CreateInProgress &&
		r.stack.Operation.Abort == "" && r.waited(r.stack.Created).Minutes() >= float64(timeout) {
		r.abort = "Stack creation time exceeded the specified timeout."
	}
	if err := r.runSteps(acting); err != nil {
		return err
	}
	end, err := r.advance(acting)
	if err != nil {
		return err
	}
	if err := r.commit(ctx, end); err != nil {
		return err
	}
	if !r.stopped && r.stopping() {
		r.stopped = true
		r.wake()
	}
	for _, row := range r.rows {
		if row.Step != nil {
			r.later(max(row.due.Sub(r.DB.Now()), 0))
		}
	}
	return nil
}

// load reads the stack, and its rows unless they are in memory. It reports whether there is anything to do now.
func (r *run) load(ctx context.Context) (active bool, err error) {
	if r.workspace == nil { // decoding a version costs as much as parsing it
		defer budget.Yield(ctx)
		if err := budget.TakeTurn(ctx); err != nil {
			return false, err
		}
	}
	var w *workspace
	err = r.DB.Read(ctx, func(rx store.Rx) error {
		st, err := cfn.FindStack(ctx, rx, r.account, r.id)
		if st == nil || !st.Busy() {
			r.workspace = nil
			return err
		}
		if err := rx.CheckAccountActive(ctx, r.account); cloud.FaultCode(err) != "" {
			r.workspace, r.waits = nil, nil
			return nil
		} else if err != nil {
			return err
		}
		if active = true; r.workspace != nil && r.pass == st.Pass {
			r.stack = st
			return r.readClock(ctx, rx)
		}
		w = &workspace{evaluator: evaluator{server: r.server, stack: st}, pass: st.Pass, done: map[string]bool{},
			batch: batch{changed: map[*row]bool{}}}
		return cmp.Or(w.read(ctx, rx), w.readClock(ctx, rx))
	})
	if err != nil || w == nil {
		return active, err
	}
	for _, row := range w.rows {
		waiting := cmp.Or(r.waits[row.ID], row)
		row.due, row.progressed = waiting.due, cmp.Or(waiting.progressed, r.DB.Now())
	}
	r.workspace, r.waits = w, nil
	return true, w.admitAndPrepare(ctx)
}

func (w *workspace) read(ctx context.Context, rx store.Rx) error {
	restored, err := rx.RestoredAt(ctx)
	if err != nil {
		return err
	}
	w.restored = !restored.Equal(w.stack.Operation.Restored)
	if w.version, err = loadVersion(ctx, rx, latestVersion(w.stack)); err != nil {
		return err
	}
	w.rows, err = loadRows(ctx, rx, w.stack.ID)
	return err
}

// prepare does what a pass needs once. Doing it again changes nothing.
func (w *workspace) prepare() (err error) {
	st := w.stack
	for _, r := range w.rows {
		w.redactor.add(r.secrets())
		if retired, changed := retirement(st, r); changed {
			if r.Retired == cfn.Replaced && retired == "" {
				w.report(r, cfn.UpdateComplete, "")
			}
			w.retire(r, retired)
		}
	}
	w.live, w.lookups = liveRows(w.rows), map[string]string{}
	if !converges(st.Status) {
		return nil
	}
	if st.Status == cfn.UpdateRollbackInProgress {
		maps.Copy(w.lookups, w.version.Lookups)
	}
	if w.template, err = w.bind(st, w.version); err != nil { // a later release may refuse what an earlier one stored
		w.abort = w.describe(err)
		return nil
	}
	w.redactor.add(w.template.Secrets())
	if st.Status != cfn.UpdateInProgress {
		return nil
	}
	if w.policy, err = parsePolicy(cmp.Or(st.Operation.Policy, st.Policy)); err != nil {
		return err
	}
	for _, r := range w.rows {
		if r.Retired == "" && w.template.Resource(r.LogicalID) == nil && st.Operation.Abort == "" {
			if denial := w.policy.check("Update:Delete", r); denial != "" {
				w.report(r, cfn.UpdateFailed, denial)
				r.Pass = w.pass
			}
		}
	}
	return nil
}

// converges reports whether a status is that of a pass that makes the resources match a template.
func converges(s cfn.Status) bool {
	return s == cfn.CreateInProgress || s == cfn.UpdateInProgress || s == cfn.UpdateRollbackInProgress
}

func (w *workspace) retire(r *row, why cfn.Retirement) {
	if r.Retired, r.RetiredIn = why, w.pass; why == "" {
		r.RetiredIn = 0
	}
	w.changed[r] = true
}

// forget deletes a row.
func (w *workspace) forget(r *row) {
	w.rows, w.changed[r] = slices.DeleteFunc(w.rows, func(other *row) bool { return other == r }), false
	if w.live[r.LogicalID] == r {
		delete(w.live, r.LogicalID)
	}
}

// failed returns the logical IDs of the resources that have failed in this pass, sorted.
func (w *workspace) failed() (names []string) {
	for _, r := range w.rows {
		if r.Pass == w.pass && r.Status.Failed() {
			names = append(names, r.LogicalID)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// stopping reports whether the pass has failed, and begins nothing more. Passes that no rollback follows instead do
// all that does not depend on a failed resource.
func (w *workspace) stopping() bool {
	st := w.stack
	if w.restored || w.abort != "" || st.Operation.Abort != "" {
		return true
	}
	forward := st.Status == cfn.CreateInProgress || st.Status == cfn.UpdateInProgress
	return forward && (st.Operation.OnFailure != doNothing || st.ParentID != "") && slices.ContainsFunc(w.rows,
		func(r *row) bool { return r.Pass == w.pass && r.Status.Failed() })
}

// advance begins the steps that are ready. If the pass is over, it returns the change to make to the stack.
func (r *run) advance(ctx context.Context) (end ending, err error) {
	running := func() bool { return slices.ContainsFunc(r.rows, func(row *row) bool { return row.Step != nil }) }
	finished := true
	switch {
	case slices.ContainsFunc(r.rows, func(row *row) bool { return row.Step != nil && row.Pass != r.pass }):
		return nil, nil // the steps of an interrupted pass end first
	case r.stopping():
	case converges(r.stack.Status):
		finished, err = r.converge(ctx)
	default:
		finished, err = r.destroy(ctx)
	}
	if err != nil || !finished || running() {
		return nil, err
	}
	return r.conclude(ctx)
}

// An ending finishes a pass, in the transaction of its last turn.
type ending func(context.Context, store.Tx, *cfn.Stack) error

// commit stores the batch. A request may have changed the stack since the turn began.
func (r *run) commit(ctx context.Context, end ending) error {
	if len(r.changed) == 0 && len(r.events) == 0 && r.abort == "" && end == nil {
		return nil
	}
	var st *cfn.Stack
	var seen int64
	err := r.DB.Write(ctx, func(tx store.Tx) (err error) {
		if st, err = cfn.FindStack(ctx, tx.Rx, r.account, r.id); st == nil {
			return cmp.Or(err, invalid("the stack is gone"))
		}
		seen = st.Revision
		for row, kept := range r.changed {
			if kept {
				err = row.save(ctx, tx)
			} else {
				err = cfn.Resources.Delete(ctx, tx, row.Resource)
			}
			if err != nil {
				return err
			}
		}
		if err := r.emit(ctx, tx, st, r.events...); err != nil {
			return err
		}
		if op := &st.Operation; st.Pass == r.pass {
			cancelled := op.Abort != r.stack.Operation.Abort
			op.Abort, op.Orphans = cmp.Or(op.Abort, r.abort), append(op.Orphans, r.orphans...)
			if end != nil && !cancelled {
				if err := end(ctx, tx, st); err != nil {
					return err
				}
			}
		}
		return st.Save(ctx, tx)
	})
	if err != nil {
		return err
	}
	if seen == r.revision { // otherwise the next pass notices the request
		r.revision = st.Revision
	}
	if r.stack, r.batch = st, (batch{changed: map[*row]bool{}}); end != nil {
		r.due, r.pass = r.DB.Now(), -1 // the next turn loads the stack again
	}
	return nil
}

// later schedules another turn.
func (r *run) later(d time.Duration) { r.due = clock.Earliest(r.due, r.DB.Now().Add(d)) }
