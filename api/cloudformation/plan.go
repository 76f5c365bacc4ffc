package cloudformation

import (
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	cfn "eucad/store/module/cloudformation"
)

// This file is the planner. Its functions are pure. Operations and change sets both use them.

// An action is what has to happen to a resource. Stored steps have these names.
type action string

const (
	keep    action = ""
	record  action = "record" // only the row changes
	create  action = "create"
	update  action = "update"
	replace action = "replace"
	remove  action = "delete"
)

func (a action) creates() bool { return a == create || a == replace }

// decide compares a resource of the template with its row, which may be nil.
func decide(k *kind, def *template.Resource, live *row, next *config) action {
	if live == nil || startsOver(live) {
		return create
	}
	old := &live.Applied
	changed := changedProperties(old, next)
	switch {
	case slices.ContainsFunc(changed, func(name string) bool { return k.recreation(name, old, next) != resource.Never }):
		return replace
	case len(changed) > 0, live.Dirty, k.tagged() && !maps.Equal(old.Tags, next.Tags):
		return update
	case !resource.Equal(old.Metadata, next.Metadata), !resource.Equal(old.CreationPolicy, next.CreationPolicy),
		!resource.Equal(old.UpdatePolicy, next.UpdatePolicy), live.DeletionPolicy != def.DeletionPolicy,
		live.UpdateReplacePolicy != def.UpdateReplacePolicy, live.Status.Failed():
		return record
	}
	return keep
}

// followed returns a property of Type.Follows that names an updated resource, or "".
func (k *kind) followed(c *config, live map[string]*row, updated func(*row) bool) string {
	for _, property := range slices.Sorted(maps.Keys(k.Follows)) {
		for _, other := range live {
			named := other.PhysicalID != "" && strings.EqualFold(other.PhysicalID, c.Properties.String(property))
			if named && other.Type == k.Follows[property] && updated(other) {
				return property
			}
		}
	}
	return ""
}

// startsOver reports whether a resource whose creation has failed is deleted and created again. A nested stack is
// updated instead, so that it keeps the resources that it has completed.
func startsOver(r *row) bool {
	return r.Incomplete && (r.Type != stackType || r.PhysicalID == "" || r.Status == cfn.DeleteFailed)
}

// changedProperties returns the top-level properties that differ, sorted.
func changedProperties(old, next *config) (names []string) {
	for name, value := range next.Properties {
		if !resource.Equal(old.Properties[name], value) {
			names = append(names, name)
		}
	}
	for name, value := range old.Properties {
		if _, kept := next.Properties[name]; !kept && value != nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// launchProperties are those of a group whose change an update policy acts on.
var launchProperties = []string{"LaunchConfigurationName", "LaunchTemplate", "MixedInstancesPolicy", "PlacementGroup",
	"VPCZoneIdentifier"}

func (k *kind) recreation(property string, old, next *config) resource.Recreation {
	if k.name == groupType && next.UpdatePolicy.Bool("AutoScalingReplacingUpdate.WillReplace") &&
		slices.Contains(launchProperties, property) {
		return resource.Always
	}
	return k.Recreation(k.schema, property, old.Properties, next.Properties)
}

// withoutReplacement keeps the properties whose change would replace a resource, and returns their names. A rollback
// uses it, because it must not delete a resource that existed before the update.
func withoutReplacement(k *kind, old, next *config) (kept []string) {
	for _, name := range changedProperties(old, next) {
		if k.recreation(name, old, next) != resource.Never {
			if kept = append(kept, name); next.Properties == nil {
				next.Properties = resource.Values{}
			}
			next.Properties.Set(name, old.Properties[name])
		}
	}
	return kept
}

// restoreOrigin gives old the properties of Type.Origin that an update has dropped, and reports whether there were any.
// If a rollback left them out, the next update would replace the resource.
func restoreOrigin(k *kind, old, next *config) (restored bool) {
	for name := range strings.FieldsSeq(k.Origin) {
		if k.recreation(name, next, old) == resource.Never && k.recreation(name, old, next) != resource.Never {
			old.Properties.Set(name, next.Properties[name])
			restored = true
		}
	}
	return restored
}

// startingPoint returns what an update has to assume. After a failed one, each property has either of two values, so
// it assumes one that differs from the goal.
func startingPoint(k *kind, live *row, next *config) *config {
	from := live.Applied
	if !live.Dirty || k.Recreate {
		return &from
	}
	tried, prior, mixed := from.values(), live.Prior.values(), resource.Values{}
	maps.Copy(mixed, tried)
	for _, name := range slices.Concat(slices.Collect(maps.Keys(tried)), slices.Collect(maps.Keys(prior))) {
		if resource.Equal(tried[name], next.values()[name]) {
			mixed.Set(name, prior[name])
		}
	}
	if from.Resolved = mixed; maps.Equal(from.Tags, next.Tags) {
		from.Tags = live.Prior.Tags
	}
	return &from
}

// retirement returns what becomes of a row when a pass begins, and whether that is a change. A rollback discards what
// was created since the stack was last stable, and brings back what that has replaced.
func retirement(st *cfn.Stack, r *row) (cfn.Retirement, bool) {
	rollback := st.Status == cfn.UpdateRollbackInProgress || st.Status == cfn.RollbackInProgress
	recent := func(pass int64) bool { return st.Stable < pass && pass < st.Pass }
	switch {
	case rollback && recent(r.Born):
		return cfn.Discarded, r.Retired != cfn.Discarded
	case rollback && recent(r.RetiredIn),
		st.Status == cfn.UpdateInProgress && r.Retired == cfn.Removed && recent(r.RetiredIn):
		return "", true
	}
	return r.Retired, false
}

// deletable returns those of the doomed rows that no other of them needs, and whose deletion has not begun in a pass.
func deletable(doomed []*row, pass int64) (ready []*row) {
	needed := map[string]bool{}
	for _, r := range doomed {
		for _, id := range r.Needs {
			needed[id] = true
		}
	}
	begun := false
	for _, r := range doomed {
		if begun = begun || r.Pass == pass; r.Pass != pass && !needed[r.ID] {
			ready = append(ready, r)
		}
	}
	if !begun && len(ready) == 0 { // rows of two versions form a cycle; deletions retry while something depends on them
		return doomed
	}
	return ready
}

// policyFor returns what to do with a doomed resource: Delete, Retain or Snapshot.
func policyFor(op *cfn.Operation, r *row) string {
	policy := r.DeletionPolicy
	if r.Retired == cfn.Replaced {
		policy = r.UpdateReplacePolicy
	}
	if k := kindOf(r.Type); policy == "" && k != nil && k.SnapshotByDefault != nil &&
		k.SnapshotByDefault(r.Applied.Properties) {
		policy = "Snapshot"
	}
	undone := r.Retired == cfn.Discarded || r.Incomplete || op.Undoes
	switch {
	case r.Superseded, policy == "RetainExceptOnCreate" && !undone,
		policy == "Retain" && !(undone && op.RetainExceptOnCreate):
		return "Retain"
	case policy == "Snapshot" && !r.Incomplete:
		return policy
	}
	return "Delete"
}
