package cloudformation

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"eucad/api/cloudformation/template"
	"eucad/store"
	"eucad/store/base/budget"
	cfn "eucad/store/module/cloudformation"
)

const (
	maxLoadedBytes = 48 << 20 // of the workspaces that stay in memory between turns
	storedCopies   = 3        // of a nested change set, while one transaction stores them all

	// turnTime is the estimated CPU time after which a turn starts no more nested stacks.
	turnTime = 20 * time.Millisecond

	// Unloaded stacks that wait are parsed again for each look. That may take one part in restFactor of the time.
	restFactor = 10
	maxRest    = time.Minute
)

// admit waits until the account's budget allows a template or a snippet to be parsed.
func admit(ctx context.Context, body []byte) error {
	memory, cpu := template.Cost(body)
	if err := budget.Reserve(ctx, memory); err != nil {
		return err
	}
	return budget.Spend(ctx, cpu)
}

func parse(ctx context.Context, body []byte) (*template.Document, error) {
	if err := admit(ctx, body); err != nil {
		return nil, err
	}
	return template.Parse(body)
}

// size is 0 for nil.
func (v *version) size() int64 {
	if v == nil {
		return 0
	}
	n := len(v.Body)
	for _, snippet := range v.Includes {
		n += len(snippet)
	}
	return int64(n)
}

// proposeNested previews a nested stack, and reports whether it would change. It keeps only what a change set needs,
// so that memory does not grow with the number of nested stacks.
func (p *proposal) proposeNested(ctx context.Context, name string, child *cfn.Stack, outer *request, c *config) (
	changed bool, _ error,
) {
	f, own := p.family, p.template.Memory()+p.version.size()+p.previous.size()
	defer func() { f.bytes -= own }() // it stays in memory only while its nested stacks are previewed
	if err := p.countMemory(ctx, own); err != nil {
		return false, err
	}
	inner, work := budget.Nest(ctx)
	defer work.End()
	in, err := p.childRequest(inner, &p.version.Settings, c.Properties, &p.redactor)
	if err != nil {
		return false, err
	}
	in.family, in.resourceTypes, in.changeSet, in.nestedSets = f, outer.resourceTypes, outer.changeSet, outer.nestedSets
	nested, err := p.propose(inner, inner, child, in)
	if err != nil {
		return false, err
	}
	if changed = nested.changed(); !in.nestedSets {
		return changed, nil
	}
	nested.template, nested.previous, nested.configs, nested.live = nil, nil, nil, nil
	p.nested[name] = nested
	changes, err := json.Marshal(nested.changes)
	size := nested.version.size() + int64(len(changes))
	if err := cmp.Or(err, p.countMemory(ctx, storedCopies*size)); err != nil {
		return false, err
	}
	return changed, budget.Reserve(ctx, 2*size)
}

// countMemory adds to the memory of the request's nested templates, and checks the account's quota.
func (p *proposal) countMemory(ctx context.Context, bytes int64) error {
	f, quota := p.family, &cfn.NestedTemplateQuota
	f.bytes += bytes
	return p.DB.Read(ctx, func(rx store.Rx) error {
		limits, err := rx.Limits(ctx, p.stack.AccountID)
		mib := limits.OfQuota(quota)
		if err != nil || f.bytes>>20 < mib {
			return err
		}
		f.overQuota = true
		return invalid("The nested templates need more than %d MiB of memory. Use fewer levels, create change sets "+
			"without IncludeNestedStacks, or ask the operator to raise the limit '%s'.", mib, quota.Kind)
	})
}

// admitAndPrepare is prepare within the account's budget.
func (w *workspace) admitAndPrepare(ctx context.Context) error {
	if converges(w.stack.Status) {
		if err := admit(ctx, w.version.Body); err != nil {
			return err
		}
	}
	err := w.prepare()
	w.templateBytes, w.loadTime = w.template.Memory()+w.version.size(), budget.Spent(ctx)
	return err
}

// runNested runs the steps of nested stacks one at a time, because each may parse a template. It returns the hosts
// without those that it has left for the next turn.
func runNested(ctx context.Context, hosts []*host) (taken []*host) {
	limit := budget.Spent(ctx) + turnTime
	for _, h := range hosts {
		if h.row.Type == stackType {
			if budget.Spent(ctx) > limit {
				continue
			}
			ctx, work := budget.Nest(ctx)
			h.err = h.execute(ctx)
			work.End()
		}
		taken = append(taken, h)
	}
	budget.Yield(ctx)
	return taken
}

// weigh records how much memory the workspace occupies after a turn.
func (w *workspace) weigh() {
	const perRow, decoded = 2 << 10, 4
	w.bytes = w.templateBytes
	for _, r := range w.rows {
		w.bytes += int64(perRow + decoded*r.size)
	}
}

// unloadLargest keeps the workspaces within maxLoadedBytes. Small stacks stay, so another account's large ones do not
// slow them.
func (s *server) unloadLargest() {
	var loaded []*run
	var total int64
	busy := map[string]time.Duration{} // the number of stacks, by account
	for _, r := range s.runs {
		if busy[r.account]++; r.workspace != nil {
			loaded, total = append(loaded, r), total+r.bytes
		}
	}
	if total <= maxLoadedBytes {
		return
	}
	slices.SortFunc(loaded, func(a, b *run) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), b.due.Compare(a.due)) })
	for ; total > maxLoadedBytes && len(loaded) > 1; loaded = loaded[1:] {
		r := loaded[0]
		if total -= r.bytes; r.due.After(s.DB.Now()) {
			r.rest = min(restFactor*busy[r.account]*r.loadTime, maxRest)
			r.due = r.due.Add(r.rest)
		}
		r.unload()
	}
}
