package resource

import (
	"context"
	"strings"
)

// Attempt precedes a creation that has no transaction in the store. It stores the journal, and reports whether an
// earlier run has come this far, and so may have made the call.
func (s *Step) Attempt(ctx context.Context) (repeated bool, _ error) {
	repeated = true
	Remember(s, "attempt", func() (bool, error) { // it cannot fail
		repeated = false
		return true, nil
	})
	return repeated, s.Checkpoint(ctx)
}

// Require returns a Problem for each listed property that is missing, where AWS's schema calls it optional.
func Require(p Values, properties string) (found []Problem) {
	for name := range strings.FieldsSeq(properties) {
		if p[name] == nil {
			found = append(found, Problem{name, "is required"})
		}
	}
	return found
}

// Unset gives the value nil to those of the listed members that a description lacks, for Type.Actual.
func (v Values) Unset(members string) {
	for name := range strings.FieldsSeq(members) {
		if _, ok := v[name]; !ok {
			v[name] = nil
		}
	}
}

// Optional returns a Type.Actual for a description that omits the listed properties if they are not set.
func Optional(properties string) func(context.Context, *Step, Values) error {
	return func(_ context.Context, _ *Step, item Values) error {
		item.Unset(properties)
		return nil
	}
}
