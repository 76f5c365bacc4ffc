package stack

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestLeaves(t *testing.T) {
	t.Parallel()
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	const hidden = "It has a secret, so its change cannot be shown."
	for _, tt := range []struct{ name, path, before, after, want string }{
		{"scalar", "Delay", "5", "7", "Delay: 5 → 7"},
		{"nested", "P", `{"A":{"B":1,"C":2},"D":3}`, `{"A":{"B":1,"C":9},"E":""}`,
			"P.A.C: 2 → 9|P.D: 3 → none|P.E: none → empty"},
		{"number as text", "P", `{"A":1,"B":1}`, `{"A":"1","B":2}`, "P.B: 1 → 2"},
		{"insertion", "P", `["b","c"]`, `["a","b","c"]`, "P[0]: none → a"},
		{"order", "P", `["a","b"]`, `["b","a"]`, `P: ["a","b"] → ["b","a"]`},
		{"tags", "Tags", `[{"Key":"a","Value":"1"},{"Key":"b","Value":"2"}]`, `[{"Key":"b","Value":"3"}]`,
			`Tags[b].Value: 2 → 3|Tags[a]: {"Key":"a","Value":"1"} → none`},
		{"unknown", "P", `{"Version":"1"}`, `{"Version":"` + unknown + `"}`, "P.Version: 1 → known after the update"},
		{"secret", "P", `{"A":"****","B":1}`, `{"A":"****","B":2}`, "P.A: " + hidden + "|P.B: 1 → 2"},
		{"user data gets a secret", "UserData", encode("password=x"), masked, "UserData: " + hidden},
		{"binary", "UserData", encode("\x1f\x8b"), encode("a"), "UserData: 2 bytes of binary data → a"},
		{"lines", "UserData", encode("1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n11\n"), encode("1\n2\n3\nx\n5\n6\n7\n8\n9\n11\n"),
			"UserData: The lines that change are below.  …\n  2\n  3\n- 4\n+ x\n  5\n  6\n  …\n  8\n  9\n- 10\n  11\n"},
	} {
		var got []string
		for _, l := range leaves(tt.path, &tt.before, &tt.after) {
			got = append(got, l.path+": "+l.summary+l.lines)
		}
		if got := strings.Join(got, "|"); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
