package cloudformation

import (
	"context"
	"crypto/rand"
	"maps"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/base/budget"
	cfn "eucad/store/module/cloudformation"
)

// This file is the update that the Tagging API starts. An ordinary update evaluates the template again, and so picks up
// changed parameters, secrets, attributes and nested templates, any of which can replace a resource. This one evaluates
// nothing: each resource keeps the properties that were last applied, and the stack keeps its outputs.

// tagsOnlyKey marks the context of such an UpdateStack.
type tagsOnlyKey struct{}

// proposeTags proposes a copy of a stack's version with other tags.
func (s *server) proposeTags(ctx context.Context, st *cfn.Stack, next map[string]string) (*proposal, error) {
	if err := budget.Reserve(ctx, maxObject); err != nil {
		return nil, err
	}
	p := &proposal{evaluator: evaluator{server: s, stack: st}, tagsOnly: true}
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if err := checkSettled(ctx, rx, st); err != nil {
			return err
		}
		p.version, err = loadVersion(ctx, rx, st.Current)
		return err
	})
	if err != nil {
		return nil, err
	}
	p.version.id, p.version.Settings.Tags = cfn.Key(st.ID, rand.Text()), next
	return p, nil
}

// checkSettled refuses a stack in which any update would finish an earlier one, and so change more than tags.
func checkSettled(ctx context.Context, rx store.Rx, st *cfn.Stack) error {
	if err := checkUpdatable(st, false); err != nil {
		return err
	}
	resources, err := cfn.ResourcesOf(ctx, rx, st.ID)
	if err != nil {
		return err
	}
	for _, r := range resources {
		if r.Dirty || r.Incomplete || r.Retired != "" {
			return invalid("An earlier operation has left the resource %s of the stack %s unfinished, and tagging could "+
				"replace or delete it. Update the stack first.", r.LogicalID, st.Name)
		}
	}
	children, err := cfn.Children(ctx, rx, st.ID)
	for i := 0; i < len(children) && err == nil; i++ {
		err = checkSettled(ctx, rx, &children[i])
	}
	return err
}

// proposeChildTags passes the change of a stack's tags on to a nested stack, which keeps its own.
func (h *host) proposeChildTags(ctx context.Context, s *resource.Step, child *cfn.Stack) (*proposal, error) {
	before, after := childTags(h.row.From.Tags, s.New), childTags(h.stack.Tags, s.New)
	next := maps.Clone(after)
	for key, value := range child.Tags {
		inherited, had := before[key]
		if now, has := after[key]; had == has && inherited == now {
			next[key] = value
		}
	}
	if len(next) > tags.Max {
		return nil, invalid("A stack can have at most %d tags.", tags.Max)
	}
	return h.proposeTags(ctx, child, next)
}

// beginTagging is begin for an operation that is TagsOnly.
func (r *run) beginTagging(def *template.Resource, live *row) error {
	if live == nil {
		r.done[def.Name] = true
		return nil
	}
	k, next := kindOf(def.Type), live.Applied
	next.Tags = r.version.Settings.Tags
	// A dirty or failed resource is one that this update has begun to tag.
	if !k.tagged() || maps.Equal(live.Applied.Tags, next.Tags) && !live.Dirty && !live.Status.Failed() {
		live.Applied, r.changed[live], r.done[def.Name] = next, true, true
		return nil
	}
	if err := r.checkChange(k, live, &next, update); err != nil {
		return err
	}
	live.startUpdate(k, &next)
	live.Applied = next
	r.beginStep(live, update, cfn.UpdateInProgress, "")
	return nil
}
