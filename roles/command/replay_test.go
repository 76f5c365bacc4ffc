package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// It changes the working directory and the log level, and so cannot run in parallel.
func TestReplay(t *testing.T) {
	t.Chdir(t.TempDir())
	const pods = `name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,qos,pod_phase,creation_time,deletion_time,` +
		`scheduled_time
a,3500,1024,0,0,,BE,Running,0,7200,0
b,4000,1024,0,0,,LS,Running,3480,7080,3480
c,1000,1024,0,0,,LS,Running,4000,5000,4000
`
	for name, text := range map[string]string{
		"pods.csv": pods, "nodes.csv": "sn,cpu_milli,memory_mib,gpu,model\nn1,4000,8192,0,\n",
		"never.star": "def place(need, nodes):\n    return None\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := func(args string) (string, error) {
		var out bytes.Buffer
		err := Run(t.Context(), strings.Fields("eucad replay --quiet "+args), &out, Program{})
		return out.String(), err
	}
	const inputs = "--trace pods.csv --format openb --nodes nodes.csv "

	out, err := run(inputs + "--policy spread --seed 1 --json")
	var got map[string]any
	if err != nil || json.Unmarshal([]byte(out), &got) != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for field, want := range map[string]float64{"requests": 3, "rejected": 1, "preempted": 1, "vcpu_hours": 8} {
		if got[field] != want {
			t.Errorf("%s = %v, want %v", field, got[field], want)
		}
	}

	out, err = run(inputs + "--policy greedy --policy never.star --report r.html --events e.csv")
	if !regexp.MustCompile(`(?s)^POLICY +greedy +never.star\n.*\nrejected +1 +3\n.*demand +30% +-\n`).
		MatchString(out) || err != nil {
		t.Errorf("%v: %s", err, out)
	}
	for name, want := range map[string]string{"r.html": "never.star", "e.csv": "\ngreedy,3480,a,preempted,n1\n"} {
		if text, err := os.ReadFile(name); err != nil || !bytes.Contains(text, []byte(want)) {
			t.Errorf("%s lacks %q, error %v", name, want, err)
		}
	}

	if err := errors.Join(os.Mkdir("v2", 0o700), os.Link("never.star", "v2/never.star")); err != nil {
		t.Fatal(err)
	}
	out, err = run(inputs + "--policy never.star --policy v2/never.star")
	if !regexp.MustCompile(`^POLICY +never.star +v2/never.star\n`).MatchString(out) || err != nil {
		t.Errorf("%v: %s", err, out)
	}

	for args, want := range map[string]string{
		"--trace pods.csv":                                 "needs --trace FILE and --nodes FILE",
		inputs + "--generate":                              "cannot be combined",
		"--generate --seed 3-1":                            "a range such as",
		"--generate --seed 0-18446744073709551615":         "the limit is 1000 seeds",
		inputs + "--parallel -1":                           "at least 1",
		inputs + "--warm-up 1h --duration 1h":              "shorter than the duration",
		inputs + "--warm-up 90m --seed 1-3 --spot-share 0": "nothing is left to measure",
		inputs + "--policy best":                           `unknown placement policy "best"`,
		inputs + "--boot-time -1s":                         "the boot time must be from 0",
		inputs + "--jitter NaN --boot-time 1s":             "the jitter must be from 0 to 1",
		inputs + "--cpu-overcommit 0":                      "more than 0",
		inputs + "--fail-node n2":                          "no such node",
		inputs + "--fail-node n1@noon":                     "like 90m",
		inputs + "--fail-node n1@2h --duration 1h":         "outside the run",
		inputs + "--events pods.csv":                       "would overwrite an input",
		inputs + "--report " + filepath.Join("x", "y"):     "--report: stat x",
		inputs + "--report v2":                             "is a directory; name a file",
		inputs + "--report out --events ./out":             "different files",
		"--from-backup none.backup --dir .":                "--key",
	} {
		if _, err := run(args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", args, err, want)
		}
	}
}
