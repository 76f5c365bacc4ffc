package main

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

func TestAlertRules(t *testing.T) {
	t.Parallel()
	const tests = "scripts/manual/testdata/alerts_test.yml"
	rules, metrics := read(t, "docs/alerts.yml"), read(t, "docs/reference/metrics.md")
	for _, name := range regexp.MustCompile(`eucad_\w+`).FindAllString(rules, -1) {
		if !strings.Contains(metrics, "`"+name+"`") {
			t.Errorf("a rule uses %s, which is not a metric", name)
		}
	}
	for _, alert := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(rules, -1) {
		if !strings.Contains(read(t, tests), alert[1]) {
			t.Errorf("%s has no case for %s", tests, alert[1])
		}
	}
	if _, err := exec.LookPath("promtool"); err != nil {
		tier.Missing(t, "testing the alert rules needs promtool: run scripts/test tools")
	}
	for _, args := range [][]string{{"check", "rules", "docs/alerts.yml"}, {"test", "rules", tests}} {
		cmd := exec.Command("promtool", args...)
		cmd.Dir = root
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", cmd, err, out)
		}
	}
}
