package cloudformation

import "slices"

// retentions are the deletion policies that keep something, the weakest first.
var retentions = []string{"Snapshot", "RetainExceptOnCreate", "Retain"}

func stronger(a, b string) string {
	if slices.Index(retentions, b) > slices.Index(retentions, a) {
		return b
	}
	return a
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
