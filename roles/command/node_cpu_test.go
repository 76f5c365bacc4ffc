package command

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
)

func TestMixedCPUs(t *testing.T) {
	t.Parallel()
	c := newTenant(t, "--sim-nodes", "2", "--sim-cpus", "EPYC-Milan,EPYC-Rome", "--cpu-model", "common")
	const drain = "node drain sim-eucad-1a-1 --dry-run"
	c.prints("node groups", "^eucad-1a/amd EPYC-Milan sim-eucad-1a-2 EPYC-Rome common lacks the CPU features erms")
	c.until(func() bool { return strings.Contains(c.eucad(strings.Fields(drain)...), "lacks") })
	c.prints(drain, c.id+` alice restart sim-eucad-1a-2 .*lacks the CPU features erms`)
	c.prints(drain+" --live", c.id+` alice stay - .*lacks`)
	c.prints(drain+" --stop", c.id+` alice stop`)
	c.prints("node drain missing --dry-run", "There is no node")
	c.prints("node list", "^sim-eucad-1a-1 .* in service")
	c.prints("node baseline missing", "There is no migration group")
	c.prints("node baseline eucad-1a/amd --dry-run", "^removed erms")
	var found []admin.Finding
	err := admin.NewClient(c.dir).Call(t.Context(), "GET", "/cloud/doctor", &found)
	if out := fmt.Sprint(found, err); !strings.Contains(out, "sim-eucad-1a-2 cannot provide the CPU baseline") {
		t.Errorf("doctor does not name the older node:\n%s", out)
	}

	c.prints("node baseline eucad-1a/amd", "from EPYC-Milan to EPYC-Rome")
	c.prints("node baseline eucad-1a/amd", "is up to date")
	c.prints("audit --changes", "UpdateCPUBaseline OK")
	c.prints(drain, c.id+` alice restart`)
	c.call("Action=RebootInstances&InstanceId.1=" + c.id)
	c.until(func() bool { return strings.Contains(c.eucad(strings.Fields(drain)...), "live-migrate") })
}

func TestCPUSettings(t *testing.T) {
	for conf, want := range map[deploy.Conf]string{
		"EUCAD_CPU_MODEL=EPYC,+avx":                     "--cpu-model must be",
		"EUCAD_NUMA=on":                                 "--numa must be",
		"EUCAD_HUGE_PAGES=64G":                          "the page size, 2M or 1G",
		"EUCAD_HUGE_PAGES=auto":                         "the page size, 2M or 1G",
		"EUCAD_ROLE=cluster\nEUCAD_DEDICATED_CPUS=true": "--dedicated-cpus has no effect",
	} {
		if got := fmt.Sprint(valueFindings(conf)); !strings.Contains(got, want) {
			t.Errorf("%s: doctor finds %s, want %q", conf, got, want)
		}
	}
}
