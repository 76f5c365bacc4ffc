package ec2_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/api/ec2/action"
)

var (
	askedFor = regexp.MustCompile(`(?m)^Action=(\w+)`)
	refused  = regexp.MustCompile(`(?m)^----\n4`)
)

// TestEveryActionHasAScript looks for each action that is served in testdata, so
// that none is added untested: one answer at least, and one refusal. A dry run
// is no refusal.
func TestEveryActionHasAScript(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	answered, faulted := map[string]bool{}, map[string]bool{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for block := range strings.SplitSeq(string(text), "\n\n") {
			switch name := askedFor.FindStringSubmatch(block); {
			case name == nil || strings.Contains(block, "<Code>DryRunOperation<"):
			case refused.MatchString(block):
				faulted[name[1]] = true
			default:
				answered[name[1]] = true
			}
		}
	}
	for _, name := range bareService(&action.Env{}).Served() {
		if !answered[name] {
			t.Errorf("no script in testdata has %s succeed", name)
		}
		if !faulted[name] {
			t.Errorf("no script in testdata has %s refused", name)
		}
	}
}
