package command

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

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
		replay + "--duration 0.5d --spot-share 100% --policy pack.STAR --events e.csv": {
			`t.csv: ignored columns: "markt"`, `n.csv: ignored columns: "count"`, `"seconds": 43200`,
			`"spot_requests": 1`, "<nil>"},
		replay + "--duration 7":              {"-duration: write a duration such as"},
		replay + "--spot-share 0,3":          {"a percentage such as 50%"},
		"trace generate --vms 1,000":         {"write a whole number"},
		"trace generate --vms=010 --vms 010": {"vm-10,"},
		"doctor --role Node":                 {`--role must be`},
		"--role all --mesh yes":              {"--mesh must be on or off"},
		"--role all --sim-nodes 2 --lend-load 1 --backup-every 1d": {"every 24h0m0s",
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

// No cloud runs here, and Program is empty, so a command that got past the checks would fail differently.
func TestOptionsAreRefused(t *testing.T) {
	t.Setenv("EUCAD_DIR", t.TempDir())
	for line, want := range map[string]string{
		"node drain --live --stop n1":                    "--live cannot be combined with --stop",
		"node drain n1 --restart --stop --dry-run":       "--restart cannot be combined with --stop",
		"credentials --write --json":                     "--write cannot be combined with --json",
		"upgrade --rollback eucad.deb":                   "an argument cannot be combined with --rollback",
		"node approve --again":                           "--again needs an argument",
		"replay --generate --jitter 0.1":                 "--jitter needs --boot-time or",
		"backup --to a --to b":                           "--to is given more than once",
		"events --last 1 -n=2":                           "--last is given more than once",
		"account suspend a --stop --stop=false":          "--stop is given more than once",
		"--role all --backup-every 1h --backup-every 1d": "--backup-every is given more than once",
		"--region a setup --region b":                    "--region is given more than once",
		"--dir a account list --dir b":                   "--dir is given more than once",
		"account list --dir=":                            "--dir is empty",
		"--region a print bash":                          `--region has no effect before "print"`,
		"backup --to a list":                             `--to has no effect before "list"`,
		"sim --dir a reset":                              `--dir has no effect before "reset"`,
		"print bash zsh":                                 `unexpected argument "zsh"`,
		"account list --jsn":                             "-jsn; see eucad account list --help",
	} {
		var out strings.Builder
		err := Run(t.Context(), strings.Fields("eucad "+line), &out, Program{})
		if !strings.Contains(fmt.Sprint(err), want) || out.Len() > 0 {
			t.Errorf("%s: printed %q and returned %v, want %s", line, &out, err, want)
		}
	}
}

func TestDirOverridesItsVariable(t *testing.T) {
	t.Setenv("EUCAD_DIR", "/no/variable")
	for line, want := range map[string]string{"--dir /no/option account list": "/no/option",
		"account list --dir /no/option": "/no/option", "account list": "/no/variable"} {
		err := Run(t.Context(), strings.Fields("eucad "+line), io.Discard, Program{})
		if !strings.Contains(fmt.Sprint(err), "not running in "+want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}

func TestDependenciesNameOptions(t *testing.T) {
	all := allCommands()
	for _, d := range dependencies {
		for name := range strings.FieldsSeq(d.options + " " + d.with + " " + d.without) {
			if name != arguments && !hasOption(all[d.command], name) {
				t.Errorf("%s has no option --%s", d.command, name)
			}
		}
	}
}

// allCommands returns the commands by their path, such as "account key delete".
func allCommands() map[string]*cli.Command {
	all := map[string]*cli.Command{}
	var add func(prefix string, commands []*cli.Command)
	add = func(prefix string, commands []*cli.Command) {
		for _, c := range commands {
			all[prefix+c.Name] = c
			add(prefix+c.Name+" ", c.Commands)
		}
	}
	add("", App().Commands)
	return all
}

func hasOption(c *cli.Command, name string) bool {
	return slices.ContainsFunc(c.Flags, func(f cli.Flag) bool { return f.Names()[0] == name })
}

func TestDoctorChecksValues(t *testing.T) {
	for conf, want := range map[string]string{
		"":                                      "[]",
		freshConf():                             "[]",
		"EUCAD_ROLE=cluster,node":               "[]",
		"EUCAD_ROLE=all\nEUCAD_REGIME=head":     "rename it to EUCAD_PUBLIC_ROUTING",
		"EUCAD_INSECURE_HTTP=yes":               "write true or false",
		"EUCAD_ROLE=FRONTEND":                   "--role must be",
		"EUCAD_ROLE=all\nEUCAD_BACKUP_EVERY=x":  "EUCAD_BACKUP_EVERY=x: write a duration",
		"EUCAD_ROLE=node\nEUCAD_PRICES=/a.json": "--prices has no effect on a head or node",
	} {
		if got := fmt.Sprint(valueFindings(deploy.Conf(conf))); !strings.Contains(got, want) {
			t.Errorf("%.60q: %s, want %s", conf, got, want)
		}
	}
}
