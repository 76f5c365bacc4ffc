package cloudformation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"uuid"

	"eucad/api/cloudformation/resource"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

// What follows a failed creation or update.
const (
	rollBack    = "ROLLBACK"
	deleteStack = "DELETE"
	doNothing   = "DO_NOTHING"
)

const userInitiated = "User Initiated"

// newOperation returns an operation that the caller of ctx asks for.
func newOperation(ctx context.Context, kind string) cfn.Operation {
	return cfn.Operation{ID: uuid.New().String(), Type: kind, Token: service.ClientToken(ctx), Caller: callerOf(ctx)}
}

// start begins an operation, and saves the stack.
func (s *server) start(
	ctx context.Context, tx store.Tx, st *cfn.Stack, op cfn.Operation, status cfn.Status,
) (err error) {
	if op.Restored, err = tx.RestoredAt(ctx); err != nil {
		return err
	}
	if d := st.Detection; d != nil && len(d.Left) > 0 {
		d.Left, d.Failure = nil, "An operation on the stack has interrupted the detection."
		if err := announceDetection(ctx, tx, st); err != nil {
			return err
		}
	}
	executed := st.Operation.ChangeSetID
	if st.Operation = op; executed != "" {
		err = cfn.DeleteChangeSets(ctx, tx, st.ID, func(id string) bool { return id == executed })
	}
	if err == nil {
		err = s.enter(ctx, tx, st, status, userInitiated)
	}
	if err != nil {
		return err
	}
	return st.Save(ctx, tx)
}

// startChange begins the creation or update that leads to a stored version.
func (s *server) startChange(ctx context.Context, tx store.Tx, st *cfn.Stack, op cfn.Operation, v *version) error {
	status := cfn.CreateInProgress
	if op.Type = "CREATE_STACK"; st.Status != cfn.ReviewInProgress {
		status, op.Type = cfn.UpdateInProgress, "UPDATE_STACK"
	}
	if status == cfn.UpdateInProgress || op.ChangeSetID != "" {
		st.Updated = tx.Now()
	}
	st.Target, st.Settings = v.id, v.Settings
	return s.start(ctx, tx, st, op, status)
}

// enter gives the stack a new status, and with that a new pass. The caller saves it.
func (s *server) enter(ctx context.Context, tx store.Tx, st *cfn.Stack, status cfn.Status, reason string) error {
	st.Pass++
	st.Status, st.Reason, st.Operation.Abort = status, reason, ""
	var err error
	switch status {
	case cfn.UpdateRollbackInProgress:
		var v *version
		if v, err = loadVersion(ctx, tx.Rx, st.Current); err == nil {
			st.Settings = v.Settings
		}
	case cfn.RollbackInProgress, cfn.DeleteInProgress:
		st.Deleted = tx.Now()
		err = publishExports(ctx, tx, st, nil, true)
	}
	if err == nil && !status.InProgress() {
		err = tidy(ctx, tx, st)
	}
	if err != nil {
		return err
	}
	return s.emit(ctx, tx, st, event{LogicalID: st.Name, PhysicalID: st.ID, Type: stackType, Status: status,
		Reason: reason})
}

// tidy deletes what a stack no longer needs when an operation has ended.
func tidy(ctx context.Context, tx store.Tx, st *cfn.Stack) error {
	var err error
	switch st.Status {
	case cfn.DeleteComplete:
		st.Deleted = tx.Now()
		err = cmp.Or(cfn.DeleteChangeSets(ctx, tx, st.ID, func(string) bool { return true }),
			cfn.ForgetDeleted(ctx, tx, st.AccountID))
		fallthrough
	case cfn.RollbackComplete:
		st.Outputs = nil
		err = cmp.Or(err, cfn.KeepImports(ctx, tx, st.ID, nil), dropExports(ctx, tx, st))
	}
	return cmp.Or(err, cfn.ForgetSignals(ctx, tx, st.ID), cfn.ForgetVersions(ctx, tx, st), cfn.ForgetEvents(ctx, tx, st))
}

// rollbackStatus returns the status in which a stack undoes its latest changes.
func rollbackStatus(st *cfn.Stack) cfn.Status {
	if st.Current == "" {
		return cfn.RollbackInProgress
	}
	return cfn.UpdateRollbackInProgress
}

// conclude returns how the pass ends, once it has no more steps. It returns nil to try again later.
func (r *run) conclude(ctx context.Context) (ending, error) {
	if reason := r.failure(); reason != "" {
		return func(ctx context.Context, tx store.Tx, st *cfn.Stack) error { return r.endFailed(ctx, tx, st, reason) }, nil
	}
	switch r.stack.Status {
	case cfn.RollbackInProgress:
		return r.ends(cfn.RollbackComplete), nil
	case cfn.DeleteInProgress:
		return r.ends(cfn.DeleteComplete), nil
	case cfn.UpdateCleanup, cfn.UpdateRollbackCleanup:
		return r.endCleanup, nil
	}
	return r.concludeConvergence(ctx)
}

func (r *run) ends(status cfn.Status) ending {
	return func(ctx context.Context, tx store.Tx, st *cfn.Stack) error { return r.enter(ctx, tx, st, status, "") }
}

// failure returns why the pass has failed, or "".
func (r *run) failure() string {
	if r.restored {
		return r.restoreReason()
	}
	reasons := []string{cmp.Or(r.stack.Operation.Abort, r.abort)}
	failed := r.failed()
	for _, verb := range []struct {
		name   string
		status cfn.Status
	}{{"create", cfn.CreateFailed}, {"update", cfn.UpdateFailed}, {"delete", cfn.DeleteFailed}} {
		names := slices.DeleteFunc(slices.Clone(failed), func(name string) bool {
			return !slices.ContainsFunc(r.rows, func(row *row) bool {
				return row.LogicalID == name && row.Pass == r.pass && row.Status == verb.status
			})
		})
		if len(names) > 0 {
			reasons = append(reasons, "The following resource(s) failed to "+verb.name+": ["+strings.Join(names, ", ")+"].")
		}
	}
	return strings.TrimSpace(strings.Join(reasons, " "))
}

// restoreReason says how to go on with an operation that a restore has stopped.
func (r *run) restoreReason() string {
	reason := "The cloud was restored from a backup that was made during this operation. Nothing was deleted. "
	switch r.stack.Status {
	case cfn.DeleteInProgress, cfn.RollbackInProgress:
		return reason + "Check the resources, and then delete the stack."
	case cfn.UpdateRollbackInProgress:
		reason += "Check the resources, and then continue the rollback."
	default:
		reason += "An update with rollback disabled continues it, but deletes and recreates the resources in " +
			"CREATE_FAILED, except nested stacks. Save their data first."
	}
	rolling := func(row *row) bool { return row.Type == groupType && row.Status == cfn.UpdateFailed }
	if slices.ContainsFunc(r.rows, rolling) {
		reason += " Until then, an Auto Scaling group keeps the size and the suspended processes of its rolling update."
	}
	return reason
}

// endFailed follows a failed pass with a rollback, or stops. After a restore nothing is deleted unasked, because the
// resources may have been in use since the backup.
func (r *run) endFailed(ctx context.Context, tx store.Tx, st *cfn.Stack, reason string) error {
	if st.Status.Cleanup() {
		return r.finishCleanup(ctx, tx, st, "Old resources were not deleted, because the cloud was restored from a "+
			"backup. The next update deletes them, and a change set lists them.")
	}
	next := map[cfn.Status]cfn.Status{cfn.CreateInProgress: cfn.CreateFailed, cfn.UpdateInProgress: cfn.UpdateFailed,
		cfn.RollbackInProgress: cfn.RollbackFailed, cfn.UpdateRollbackInProgress: cfn.UpdateRollbackFailed,
		cfn.DeleteInProgress: cfn.DeleteFailed}[st.Status]
	switch {
	case r.restored || next != cfn.CreateFailed && next != cfn.UpdateFailed:
	case st.Operation.OnFailure == deleteStack:
		next, reason = cfn.DeleteInProgress, reason+" Delete requested by user."
	case st.Operation.OnFailure == rollBack && st.Current == "":
		next, reason = cfn.RollbackInProgress, reason+" Rollback requested by user."
	case st.Operation.OnFailure == rollBack:
		next = cfn.UpdateRollbackInProgress
	}
	return r.enter(ctx, tx, st, next, reason)
}

// concludeConvergence publishes the outputs, and retires the resources that the template lacks.
func (r *run) concludeConvergence(ctx context.Context) (ending, error) {
	if r.stack.Operation.TagsOnly {
		return r.endConvergence, nil
	}
	env := r.environment(ctx)
	outputs, err := env.outputs()
	rollback := r.stack.Status == cfn.UpdateRollbackInProgress
	switch {
	case resource.IsThrottled(err):
		r.later(maxPoll)
		return nil, nil
	case rollback && cloud.FaultCode(err) != "": // an output must not keep a stack from being usable
		outputs = r.stack.Outputs
	case cloud.FaultCode(err) != "":
		r.abort = r.describe(err)
		return r.conclude(ctx)
	case err != nil:
		return nil, err
	}
	var removed []row
	for _, live := range r.live {
		if r.template.Resource(live.LogicalID) != nil {
			maps.Copy(env.used, live.Applied.Lookups)
		} else {
			removed = append(removed, *live)
			removed[len(removed)-1].Retired, removed[len(removed)-1].RetiredIn = cfn.Removed, r.pass
		}
	}
	r.version.Lookups = env.used
	return func(ctx context.Context, tx store.Tx, st *cfn.Stack) error {
		err := publishExports(ctx, tx, st, outputs, rollback)
		if cloud.FaultCode(err) == validationError {
			return r.endFailed(ctx, tx, st, r.describe(err))
		}
		for i := 0; i < len(removed) && err == nil; i++ {
			err = removed[i].save(ctx, tx)
		}
		if err == nil && len(env.used) > 0 {
			err = r.version.save(ctx, tx, st)
		}
		if st.Outputs = outputs; err != nil {
			return err
		}
		return r.endConvergence(ctx, tx, st)
	}, nil
}

func (r *run) endConvergence(ctx context.Context, tx store.Tx, st *cfn.Stack) error {
	switch st.Status {
	case cfn.CreateInProgress:
		st.Current, st.Target, st.Stable = st.Target, "", st.Pass
		return r.enter(ctx, tx, st, cfn.CreateComplete, "")
	case cfn.UpdateInProgress:
		return r.enter(ctx, tx, st, cfn.UpdateCleanup, "")
	}
	return r.enter(ctx, tx, st, cfn.UpdateRollbackCleanup, "")
}

func (r *run) endCleanup(ctx context.Context, tx store.Tx, st *cfn.Stack) error {
	var imports []string
	for key := range r.version.Lookups {
		if name, ok := strings.CutPrefix(key, importPrefix); ok {
			imports = append(imports, name)
		}
	}
	if err := cmp.Or(cfn.KeepImports(ctx, tx, st.ID, imports), publishExports(ctx, tx, st, st.Outputs, true)); err != nil {
		return err
	}
	var reason string
	if orphans := st.Operation.Orphans; len(orphans) > 0 {
		reason = "Update successful. One or more resources could not be deleted: [" + strings.Join(orphans, ", ") + "]."
	}
	return r.finishCleanup(ctx, tx, st, reason)
}

func (r *run) finishCleanup(ctx context.Context, tx store.Tx, st *cfn.Stack, reason string) error {
	status := cfn.UpdateRollbackComplete
	if st.Status == cfn.UpdateCleanup {
		status, st.Current = cfn.UpdateComplete, st.Target
	}
	st.Target, st.Stable = "", st.Pass
	return r.enter(ctx, tx, st, status, reason)
}
