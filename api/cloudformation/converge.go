package cloudformation

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

// converge begins the steps of the resources whose dependencies are done. It reports whether none is left that could.
func (r *run) converge(ctx context.Context) (finished bool, _ error) {
	begun := 0
	for _, def := range r.template.Resources {
		if r.done[def.Name] {
			continue
		}
		live := r.live[def.Name]
		if live != nil && live.Pass == r.pass {
			r.done[def.Name] = live.Step == nil && !live.Status.Failed()
			continue
		}
		if slices.ContainsFunc(def.Needs, func(name string) bool { return !r.done[name] }) {
			continue
		}
		if begun == maxSteps {
			r.later(0)
			return false, nil
		}
		switch err := r.begin(ctx, def, live); {
		case resource.IsThrottled(err):
			r.later(time.Second)
			return false, nil
		case cloud.FaultCode(err) != "":
			if r.refuse(def, r.live[def.Name], err); r.stopping() {
				return true, nil
			}
		case err != nil:
			return false, err
		case !r.done[def.Name]:
			begun++
		}
	}
	return true, nil
}

// begin evaluates a resource, and starts the step that it needs, if any.
func (r *run) begin(ctx context.Context, def *template.Resource, live *row) error {
	rollback := r.stack.Status == cfn.UpdateRollbackInProgress
	if live != nil && startsOver(live) { // a retry deletes what is left of the failed one, which may hold its name
		if r.beginDeletion(live); live.Step != nil {
			return nil
		}
		live = r.live[def.Name]
	}
	if rollback && live != nil && slices.Contains(r.stack.Operation.Skip, def.Name) {
		r.report(live, cfn.UpdateComplete, "Resource skipped during UpdateRollback")
		live.Pass, r.done[def.Name] = r.pass, true
		return nil
	}
	if r.stack.Operation.TagsOnly {
		return r.beginTagging(def, live)
	}
	k := kindOf(def.Type)
	next, err := r.config(ctx, def)
	if err != nil {
		return err
	}
	r.redactor.add(next.Secrets)
	var note string
	if rollback && live != nil {
		if restoreOrigin(k, &live.Applied, next) {
			r.changed[live] = true
		}
		if kept := withoutReplacement(k, &live.Applied, next); len(kept) > 0 {
			note = "Not rolled back, because that would replace the resource: " + strings.Join(kept, ", ")
		}
	}
	a := decide(k, def, live, next)
	if k.name == stackType && (a == keep || a == record) && (!rollback || live.Pass > r.stack.Stable) {
		a = update // its template may have changed
	}
	if (a == keep || a == record) && r.follows(k, next) {
		a = update
	}
	if a == keep || a == record {
		r.note(def, live, next, a, note)
		return nil
	}
	if err := r.checkChange(k, live, next, a); err != nil {
		return err
	}
	err = r.resolveSecrets(ctx, next)
	if r.redactor.add(next.Secrets); err != nil {
		return err
	}
	if problems := k.validate(next.values()); len(problems) > 0 {
		return invalid("Property %s %s.", problems[0].Path, problems[0].Message)
	}
	r.beginChange(def, live, next, a, note)
	return nil
}

// follows is resource.Step.Follows. It includes the updates of a failed operation that this one retries.
func (r *run) follows(k *kind, c *config) bool {
	return !r.stack.Operation.TagsOnly &&
		k.followed(c, r.live, func(other *row) bool { return other.Pass > r.stack.Stable }) != ""
}

// checkChange refuses what the stack policy forbids, and a replacement that needs the name of the old resource.
func (r *run) checkChange(k *kind, live *row, next *config, a action) error {
	if a == create {
		return nil
	}
	verb := "Update:Modify"
	if a == replace || k.Recreate && len(changedProperties(&live.Applied, next)) > 0 {
		verb = "Update:Replace"
	}
	if denial := r.policy.check(verb, live); denial != "" {
		return invalid("%s", denial)
	}
	if name := next.Properties.String(k.Name); a == replace && k.Name != "" && name != "" &&
		name == live.Applied.Properties.String(k.Name) && !k.SharedName {
		return invalid("CloudFormation cannot update a stack when a custom-named resource requires replacing. "+
			"Rename %s and update the stack again.", name)
	}
	return nil
}

// note updates the row of a resource that needs no step.
func (r *run) note(def *template.Resource, live *row, next *config, a action, reason string) {
	r.done[def.Name] = true
	needs, secrets := r.needs(def), union(next.Secrets, live.Applied.Secrets)
	if a == keep && reason == "" && slices.Equal(needs, live.Needs) && maps.Equal(next.Tags, live.Applied.Tags) &&
		maps.Equal(next.Lookups, live.Applied.Lookups) && slices.Equal(secrets, union(live.Applied.Secrets, nil)) {
		return
	}
	next.Resolved, next.Secrets = live.Applied.Resolved, secrets
	live.Applied, live.Needs, r.changed[live] = *next, needs, true
	live.SetPolicies(def.DeletionPolicy, def.UpdateReplacePolicy)
	if a == record || reason != "" {
		r.report(live, cfn.UpdateInProgress, "")
		r.report(live, cfn.UpdateComplete, reason)
	}
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (r *run) needs(def *template.Resource) (ids []string) {
	for _, name := range def.Needs {
		ids = append(ids, r.live[name].ID)
	}
	return ids
}

func (r *run) beginChange(def *template.Resource, live *row, next *config, a action, reason string) {
	status := cfn.UpdateInProgress
	switch a {
	case create:
		live, status = r.newRow(def.Name, def.Type), cfn.CreateInProgress
	case replace:
		r.retire(live, cfn.Replaced)
		live = r.newRow(def.Name, def.Type)
		reason = "Requested update requires the creation of a new physical resource; hence creating one."
	default:
		live.startUpdate(kindOf(def.Type), next)
	}
	live.Applied, live.Needs = *next, r.needs(def)
	live.SetPolicies(def.DeletionPolicy, def.UpdateReplacePolicy)
	r.beginStep(live, a, status, reason)
}

// startUpdate records what an update in place starts from.
func (r *row) startUpdate(k *kind, next *config) {
	r.From = startingPoint(k, r, next)
	if !r.Dirty {
		r.Prior, r.PriorNeeds = r.From, r.Needs
	}
}

func (r *run) newRow(logicalID, typeName string) *row {
	fresh := &row{Resource: cfn.Resource{ID: cfn.Key(r.id, rand.Text()[:12]), AccountID: r.account, StackID: r.id,
		LogicalID: logicalID, Type: typeName, Born: r.pass, Pass: r.pass, Incomplete: true}}
	r.rows, r.live[logicalID] = append(r.rows, fresh), fresh
	return fresh
}

func (r *run) beginStep(target *row, a action, status cfn.Status, reason string) {
	now := r.DB.Now()
	target.Pass, target.Journal, target.due, target.progressed = r.pass, nil, time.Time{}, now
	target.Step = &cfn.Step{Action: string(a), Token: rand.Text(), From: target.PhysicalID, Started: now}
	r.report(target, status, reason)
}

// refuse fails a resource whose step cannot begin.
func (r *run) refuse(def *template.Resource, live *row, err error) {
	status := cfn.UpdateFailed
	if live == nil {
		live, status = r.newRow(def.Name, def.Type), cfn.CreateFailed
	}
	live.Pass = r.pass
	r.report(live, status, r.describe(err))
}

// destroy begins the deletions that are ready. It reports whether none is left that could begin.
func (r *run) destroy(ctx context.Context) (finished bool, err error) {
	cleanup := r.stack.Status.Cleanup()
	if cleanup {
		if waiting, err := r.releaseChildren(ctx); err != nil || waiting {
			return false, err
		}
	}
	for begun := 0; ; {
		doomed := slices.Clone(r.rows)
		if cleanup {
			doomed = slices.DeleteFunc(doomed, func(row *row) bool { return row.Retired == "" })
		}
		before := len(r.rows)
		for _, row := range deletable(doomed, r.pass) {
			if begun++; begun > maxSteps {
				r.later(0)
				return false, nil
			}
			r.beginDeletion(row)
		}
		if len(r.rows) == before { // a row that needed no step may have freed others
			return true, nil
		}
	}
}

func (r *run) beginDeletion(doomed *row) {
	op := &r.stack.Operation
	skipped := r.stack.Status == cfn.DeleteInProgress && slices.Contains(op.Skip, doomed.LogicalID)
	switch {
	case doomed.PhysicalID == "":
		r.deleted(doomed, cfn.DeleteComplete, "")
	case doomed.Superseded:
		r.deleted(doomed, cfn.DeleteSkipped, "The stack gave this resource up after the backup from which the cloud "+
			"was restored. What has its name now may be newer, and is kept.")
	case skipped || policyFor(op, doomed) == "Retain":
		r.deleted(doomed, cfn.DeleteSkipped, "")
	default:
		r.beginStep(doomed, remove, cfn.DeleteInProgress, "")
	}
}

// deleted forgets a resource. If a retry has deleted a failed replacement, the resource before it is live again.
func (r *run) deleted(gone *row, status cfn.Status, reason string) {
	r.report(gone, status, reason)
	r.forget(gone)
	if !converges(r.stack.Status) {
		return
	}
	var last *row
	for _, old := range r.rows {
		if old.LogicalID == gone.LogicalID && old.Retired == cfn.Replaced && old.RetiredIn > r.stack.Stable &&
			(last == nil || old.RetiredIn > last.RetiredIn) {
			last = old
		}
	}
	if last != nil {
		r.retire(last, "")
		r.live[last.LogicalID] = last
	}
}

// releaseChildren lets the nested stacks clean up, and reports whether one has yet to finish. They go first, because
// their old resources may depend on this stack's. From here on, the update cannot be rolled back.
func (r *run) releaseChildren(ctx context.Context) (waiting bool, _ error) {
	var children []cfn.Stack
	err := r.DB.Read(ctx, func(rx store.Rx) (err error) {
		children, err = cfn.Children(ctx, rx, r.id)
		return err
	})
	held := false
	for _, child := range children {
		held, waiting = held || child.Operation.Held, waiting || child.Status.Cleanup()
	}
	if err != nil || !held {
		return waiting, err
	}
	return waiting, r.DB.Write(ctx, func(tx store.Tx) error {
		children, err := cfn.Children(ctx, tx.Rx, r.id)
		for i := 0; i < len(children) && err == nil; i++ {
			if op := &children[i].Operation; op.Held {
				op.Held, op.Restored = false, r.stack.Operation.Restored
				err = children[i].Save(ctx, tx)
			}
		}
		return err
	})
}
