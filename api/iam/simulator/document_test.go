package simulator

import (
	"testing"

	"eucad/api/policy"
)

// Each statement of a valid policy has a start and an end.
func FuzzStatementBounds(f *testing.F) {
	f.Add(`{"Statement": {"Sid": "}é", "Effect": "Allow", "Action": "*", "Condition": {"Bool": {"a:b": true}}}}`)
	f.Add("{\"Statement\": [{\"Effect\": \"Deny\", \"Action\": \"*\"},\n{\"Effect\": \"Deny\", \"Action\": \"*\"\n}]}")
	f.Fuzz(func(t *testing.T, text string) {
		bounds := statementBounds(text)
		if p, err := policy.Parse(text); err == nil && len(bounds) < 2*len(p.Statements) {
			t.Errorf("%d positions for %d statements", len(bounds), len(p.Statements))
		}
	})
}
