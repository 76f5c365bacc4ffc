package check

import (
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// Each link of the front end costs about as much as the tests of a small service, in each build mode.
const maxFrontEndLinks = 22

var listTests = sync.OnceValues(
	exec.Command("go", "list", "-test", "-f", `{{.ImportPath}},{{join .Deps ","}},`, module+"...").Output)

// testDependencies returns, for each package with tests, what its test binary links, with commas around each name.
func testDependencies(t *testing.T) map[string]string {
	t.Helper()
	out, err := listTests()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if pkg, deps, ok := strings.Cut(line, ".test,"); ok {
			all[strings.TrimPrefix(pkg, module)] = "," + deps
		}
	}
	return all
}

// If a package has internal tests, and external ones that import its users, Go compiles everything between them again.
// That costs about 15 CPU seconds where it reaches the front end, or starts as low as the store or the protocols.
func TestFrontEndIsCompiledOnce(t *testing.T) {
	t.Parallel()
	variant := regexp.MustCompile(`,eucad/([^ ,]+) \[`)
	for tested, deps := range testDependencies(t) {
		for _, m := range variant.FindAllStringSubmatch(deps, -1) {
			rebuilt := strings.TrimSuffix(m[1], "_test")
			costly := rebuilt == "roles/frontend" || rebuilt == "roles/sim" || tested == "store" || tested == "api/protocol"
			if costly && rebuilt != tested {
				t.Errorf("the tests of %s compile %s again: move the external ones to another package", tested, rebuilt)
			}
		}
	}
}

func TestFewSuitesLinkTheFrontEnd(t *testing.T) {
	t.Parallel()
	// These run in tiers of their own, and never with the race detector.
	exempt := map[string]bool{"scripts/browser": true, "scripts/tofu": true, "scripts/manual": true}
	frontEnd := regexp.MustCompile(`,eucad/roles/frontend[ ,]`)
	var suites []string
	for tested, deps := range testDependencies(t) {
		if frontEnd.MatchString(deps) && !exempt[tested] {
			suites = append(suites, tested)
		}
	}
	if len(suites) == 0 || len(suites) > maxFrontEndLinks {
		t.Errorf("%d suites link the front end, want 1 to %d; put new tests in api/integration or "+
			"roles/frontend/integration: %v", len(suites), maxFrontEndLinks, suites)
	}
}
