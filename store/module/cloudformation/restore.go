package cloudformation

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"eucad/store"
)

var restorePolicies = []store.RestorePolicy{
	store.Merge(Stacks, mergeStack),
	store.Merge(Resources, mergeResource).Silently(),
	store.RollBack(EventBatches).Silently(), // markSuperseded reads the newer ones
	store.RollBack(ChangeSets),
	store.RollBack(Exports),
	store.Bookkeeping(KindVersion),
	store.Bookkeeping(KindImport),
	store.Bookkeeping(KindSignal),
	store.Bookkeeping(KindDrift),
}

var restoreRules = []store.RestoreRule{noteChangedStacks, markSuperseded}

func mergeStack(s, newest *Stack) {
	s.Protected = s.Protected || newest.Protected
	if newest.ID != "" {
		s.Policy, s.RoleARN = newest.Policy, newest.RoleARN
	}
}

// retentions are the deletion policies that keep something, the weakest first.
var retentions = []string{"Snapshot", "RetainExceptOnCreate", "Retain"}

func stronger(a, b string) string {
	if slices.Index(retentions, b) > slices.Index(retentions, a) {
		return b
	}
	return a
}

func mergeResource(r, newest *Resource) {
	deletion := stronger(r.DeletionPolicy, newest.DeletionPolicy)
	replacement := stronger(r.UpdateReplacePolicy, newest.UpdateReplacePolicy)
	r.PoliciesKept = r.PoliciesKept || deletion != r.DeletionPolicy || replacement != r.UpdateReplacePolicy
	r.DeletionPolicy, r.UpdateReplacePolicy, r.Superseded = deletion, replacement, r.Superseded || newest.Superseded
}

// SetPolicies applies a template's policies. Those that a restore has kept hold until a template has them too.
func (r *Resource) SetPolicies(deletion, replacement string) {
	if !r.PoliciesKept {
		r.DeletionPolicy, r.UpdateReplacePolicy = "", ""
	}
	r.DeletionPolicy = stronger(deletion, r.DeletionPolicy)
	r.UpdateReplacePolicy = stronger(replacement, r.UpdateReplacePolicy)
	r.PoliciesKept = r.DeletionPolicy != deletion || r.UpdateReplacePolicy != replacement
}

// noteChangedStacks names the stacks that were created or changed since the backup. What they have created since can
// outlive the restore, and then belongs to no stack.
func noteChangedStacks(_ context.Context, r *store.Restoration) error {
	var names []string
	for c := range store.ChangesOf(r, Stacks) {
		if c.Backup == nil && c.Newest.Status != DeleteComplete || c.Modified() && c.Newest.Pass > c.Backup.Pass {
			names = append(names, c.Account+"/"+c.Newest.Name)
		}
	}
	r.NoteList("Warning: these stacks were created, changed or deleted after the backup. Buckets, queues, roles and "+
		"instances that they made since belong to no stack, and deploying again does not reuse them", names)
	return nil
}

// markSuperseded keeps stacks from deleting the resources that they have given up since the backup. A stack regains
// only what its events show as deleted, and only if no newer resource has that name.
func markSuperseded(ctx context.Context, r *store.Restoration) error {
	var givenUp []*Resource
	err := store.EachRestored(ctx, r, Resources, func(res, newest *Resource) error {
		if newest == nil {
			givenUp = append(givenUp, res)
		}
		return nil
	})
	if len(givenUp) == 0 {
		return err
	}
	deleted, newer := deletedResources(r), r.NewerNames()
	services := map[string]string{} // of the superseded resources, by ID
	for _, res := range givenUp {
		if !deleted[resourceKey{res.StackID, res.LogicalID, res.PhysicalID}] || res.nameReused(newer) {
			services[res.ID] = res.service()
		}
	}
	var names []string
	for _, res := range givenUp {
		// A queue's policy and a log group's filters come with the newer one.
		part := strings.HasSuffix(res.Type, "Policy") || strings.HasSuffix(res.Type, "Filter")
		part = part && slices.ContainsFunc(res.Needs, func(id string) bool { return services[id] == res.service() })
		if _, superseded := services[res.ID]; err == nil && (superseded || part) {
			res.Superseded = true
			names, err = append(names, cmp.Or(res.PhysicalID, res.LogicalID)), Resources.Put(ctx, r.Tx, *res)
		}
	}
	r.NoteList("Stacks gave up these resources after the backup, and will not delete them", names)
	return err
}

type resourceKey struct{ stack, logicalID, physicalID string }

// deletedResources returns the resources that stacks have deleted since the backup, and never retained.
func deletedResources(r *store.Restoration) map[resourceKey]bool {
	deleted := map[resourceKey]bool{}
	for c := range store.ChangesOf(r, EventBatches) {
		if c.Newest == nil {
			continue
		}
		var events []struct {
			LogicalID, PhysicalID string
			Status                Status
		}
		text, err := r.Unseal(c.Newest.Sealed, SealLabel(c.ID))
		if err != nil || json.Unmarshal(text, &events) != nil {
			continue // its resources count as retained
		}
		for _, e := range events {
			key := resourceKey{c.Newest.StackID, e.LogicalID, e.PhysicalID}
			if _, seen := deleted[key]; e.Status == DeleteSkipped || e.Status == DeleteComplete && !seen {
				deleted[key] = e.Status == DeleteComplete
			}
		}
	}
	return deleted
}

// service returns the middle of the type in lower case, which is also the name of the module: "sqs".
func (r *Resource) service() string {
	service, _, _ := strings.Cut(strings.TrimPrefix(r.Type, "AWS::"), "::")
	return strings.ToLower(service)
}

// nameReused reports whether the physical ID may stand for a newer resource. A bucket needs no such check, because it
// records which resource has created it.
func (r *Resource) nameReused(newer map[store.ResourceName]bool) bool {
	name := strings.TrimPrefix(r.PhysicalID, "/")
	switch r.Type {
	case "AWS::Logs::LogStream", "AWS::S3::BucketPolicy": // these are in other databases
		return true
	case "AWS::SQS::Queue", "AWS::IAM::ManagedPolicy": // a URL or an ARN
		name = path.Base(name)
	}
	return newer[store.ResourceName{Module: r.service(), Account: r.AccountID, Name: name}]
}
