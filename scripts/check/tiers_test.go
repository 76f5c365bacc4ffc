package check

import (
	"encoding/json"
	"go/ast"
	"go/types"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

var defaultGuestTests = []string{"TestAWS", "TestFileSurvivesCopyAndRestore"}

// A test that requires a tier is skipped everywhere else, so scripts/test must select it for that tier.
func TestEveryTestHasATier(t *testing.T) {
	t.Parallel()
	tracked(t, "go.mod") // skips outside a checkout
	script := exec.Command("bash", "-c", `. scripts/test.d/run.sh; . scripts/test.d/tiers.sh
		for tier in $(all_tiers); do
			declare -f "tier_$tier" >/dev/null || exit
			! declare -f "tier_$tier" | grep -q "run_required $tier" || required_tests "$tier" | sed "s/^/$tier /"
		done`)
	script.Dir = "../.."
	selected, err := script.Output()
	if err != nil {
		t.Fatalf("a tier has no function: %v", err)
	}
	c := load(t)
	for _, u := range c.packages {
		for _, f := range slices.Concat(u.testFiles, u.files) {
			for _, d := range f.Decls {
				function := "a variable"
				if fn, ok := d.(*ast.FuncDecl); ok {
					function = fn.Name.Name
				}
				required := requiredTiers(d)
				if u.path == "scripts/e2e" && strings.HasPrefix(function, "Test") && len(required) == 0 &&
					!slices.Contains(defaultGuestTests, function) {
					t.Errorf("%s: %s would boot guests in the default tier: call tier.Require", c.place(d.Pos()), function)
				}
				for _, name := range required {
					line := regexp.MustCompile(`(?m)^` + name + ` \./` + u.path + ` .*[(|]` + function + `[|)]`)
					if !line.Match(selected) && !strings.HasPrefix(function, "Benchmark") {
						t.Errorf("%s: the tier %s does not run %s: call tier.Require in the Test function itself",
							c.place(d.Pos()), name, function)
					}
				}
			}
		}
	}
}

func requiredTiers(d ast.Decl) (names []string) {
	for n := range ast.Preorder(d) {
		if call, ok := n.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "tier.Require" {
			for _, arg := range call.Args[1:] {
				names = append(names, strings.ToLower(strings.TrimPrefix(types.ExprString(arg), "tier.")))
			}
		}
	}
	return names
}

func TestOnlyTimeoutsRunAgain(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("jq"); err != nil {
		tier.Missing(t, "no jq: install jq to run this")
	}
	type event struct {
		Action, Package, Test, Output string `json:",omitempty"`
	}
	timeout := []event{{"output", "p", "TestA/one", "a_test.go:1: the only failure is a timeout\n"},
		{"fail", "p", "TestA/one", ""}, {"fail", "p", "TestA", ""}, {"fail", "p", "", ""}}
	for _, tt := range []struct {
		name string
		also event
		want string
	}{
		{"a timeout alone", event{"pass", "p", "TestB", ""}, "p TestA\n"},
		{"another subtest fails", event{"fail", "p", "TestA/two", ""}, ""},
		{"another test fails", event{"fail", "p", "TestAB", ""}, ""},
		{"another package does not build", event{"fail", "q", "", ""}, ""},
		{"a data race", event{"output", "p", "TestA/one", "WARNING: DATA RACE\n"}, ""},
		{"a panic", event{"output", "p", "", "panic: test timed out\n"}, ""},
	} {
		events, _ := json.Marshal(append(timeout, tt.also))
		jq := exec.Command("jq", "-r", "-f", "../test.d/timeouts.jq")
		jq.Stdin = strings.NewReader(string(events))
		if got, err := jq.CombinedOutput(); err != nil || string(got) != tt.want {
			t.Errorf("%s: got %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}
