package command

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

func TestInputIsReadOrReported(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"t.csv":     "id,arrival_seconds,lifetime_seconds,vcpus,memory_mib,markt\n=1+1\x1b,0,,1,512,spot\n",
		"n.csv":     "name,count,vcpus,memory_mib\nbig,10,8,16384\n",
		"pack.STAR": "def admit(need, account):\n  return None\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const replay = "replay --quiet --json --trace t.csv --nodes n.csv "
	for line, wants := range map[string][]string{
		replay + "--duration 0.5d --spot-share 100% --policy pack.STAR --events e.csv --jitter 0.1": {
			`t.csv: ignored columns: "markt"`, `n.csv: ignored columns: "count"`, `"seconds": 43200`,
			`"spot_requests": 1`, "--jitter has no effect without --boot-time or", "<nil>"},
		replay + "--duration 7":              {"-duration: write a duration such as"},
		replay + "--spot-share 0,3":          {"a percentage such as 50%"},
		"trace generate --vms 1,000":         {"write a whole number"},
		"trace generate --vms=1 --vms 010":   {"--vms is given more than once", "vm-10,"},
		"--region a print bash zsh":          {`--region has no effect before "print"`, `ignored the arguments ["zsh"]`},
		"--dir . credentials --write --json": {"--write has no effect with --json"},
		"doctor --role Node":                 {`--role must be`},
		"--role all --mesh yes":              {"--mesh must be on or off"},
		"--role all --sim-nodes 2 --lend-load 1 --backup-every 1h --backup-every 1d": {"every 24h0m0s", "more than once",
			"--sim-nodes has no effect without --hypervisor sim", "--lend-load has no effect without --lend-idle"},
		"--role cluster --role node":     {"every 1h"},
		"--dir . trace generate --vms 1": {"vm-1,"},
	} {
		var out strings.Builder
		app := newApp(&out, Program{Run: func(_ context.Context, c config.Config) error {
			return fmt.Errorf("every %s", c.BackupEvery)
		}})
		app.ErrWriter = &out
		err := runApp(t.Context(), app, strings.Fields("eucad "+line))
		got := fmt.Sprint(&out, err)
		for _, want := range wants {
			if !strings.Contains(got, want) {
				t.Errorf("%s: no %q in\n%s", line, want, got)
			}
		}
		if len(wants) == 1 && strings.Contains(got, "warning:") != strings.Contains(wants[0], "no effect") {
			t.Errorf("%s: unexpected warning in\n%s", line, got)
		}
	}
	if events, _ := os.ReadFile("e.csv"); !strings.Contains(string(events), ",'=1+1,") {
		t.Errorf("the events have a formula or a control character: %q", events)
	}
}

func TestDependenciesNameOptions(t *testing.T) {
	for _, d := range dependencies {
		for name := range strings.FieldsSeq(d.options + " " + d.with + " " + d.without) {
			if !slices.ContainsFunc(App().Command(d.command).Flags, func(f cli.Flag) bool { return f.Names()[0] == name }) {
				t.Errorf("%s has no option --%s", d.command, name)
			}
		}
	}
}

func TestDoctorChecksValues(t *testing.T) {
	for conf, want := range map[string]string{
		"":                                      "[]",
		freshConf():                             "[]",
		"EUCAD_ROLE=cluster,node":               "[]",
		"EUCAD_ROLE=FRONTEND":                   "--role must be",
		"EUCAD_ROLE=all\nEUCAD_BACKUP_EVERY=x":  "EUCAD_BACKUP_EVERY=x: write a duration",
		"EUCAD_ROLE=node\nEUCAD_PRICES=/a.json": "--prices has no effect on a head or node",
	} {
		if got := fmt.Sprint(valueFindings(deploy.Conf(conf))); !strings.Contains(got, want) {
			t.Errorf("%.60q: %s, want %s", conf, got, want)
		}
	}
}
