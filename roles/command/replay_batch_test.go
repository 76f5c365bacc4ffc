package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"eucad/roles/replay"
	"eucad/roles/replay/trace"
)

// It changes the working directory and the log level, and so cannot run in parallel.
func TestReplayBatchLog(t *testing.T) {
	if page, _ := os.ReadFile("../../docs/research/borrowing.md"); !bytes.Contains(page, []byte(trace.SacctCommand)) {
		t.Error("the manual and the errors give different commands for sacct")
	}
	t.Chdir(t.TempDir())
	const vms = "arrival_seconds,lifetime_seconds,vcpus,memory_mib,market\n"
	for name, text := range map[string]string{
		// a is idle until second 3,600, b from 1,790 to 3,620, and c from 1,790 to the end at 7,200.
		"jobs": "JobID|Start|End|NodeList\n1|1800000000|1800001790|b,c,d\n2|1800003600|1800007200|a\n" +
			"3|1800003620|1800007200|b\n4|1800001790|1800007200|d\n",
		"spot": vms + "0,9000,1,512,spot\n", "late": vms + "0,1,1,512,on-demand\n3590,9000,1,512,spot\n",
		"busy": vms + strings.Repeat("0,9000,1,512,spot\n", 3), "nodes": "name,vcpus,memory_mib\na,2,2048\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := func(args string) (string, error) {
		var out bytes.Buffer
		err := Run(t.Context(), strings.Fields("eucad replay --quiet --batch-log jobs "+args), &out, Program{})
		return out.String(), err
	}
	for _, tt := range []struct {
		name, args                      string
		borrowed, used, wait            float64 // seconds
		rejected, migrations, preempted int
	}{
		{"the log alone", "a,b,c --shutdown-time 15s", 10820, 10820, 135, 0, 0, 0},
		{"a guest cannot move", "a,d --trace spot --shutdown-time 15s", 3600, 3600, 135, 0, 0, 1},
		{"it migrates", "a,c --trace spot --migration-time 40s", 9000, 7160, 40, 0, 1, 0},
		{"only one node is borrowed", "a,c --trace spot --borrow-max 1", 7080, 3600, 120, 0, 0, 1},
		{"it arrives after its notice", "a,c --trace spot --migration-time 90s", 9000, 3640, 90, 0, 1, 1},
		{"it is too slow", "a,c --trace spot --migration-time 10m --shutdown-time 2m", 9000, 3600, 250, 0, 0, 1},
		{"its destination closes", "a,b --trace spot --migration-time 35s", 5420, 3600, 130, 0, 0, 1},
		{"it still boots", "a,d --trace late --boot-time 1m", 3600, 10, 130, 1, 0, 1},
		{"one of two fits elsewhere", "a,c --trace busy --nodes nodes --node-size 1x1", 9000, 7200, 120, 1, 1, 1},
	} {
		out, err := run("--json --duration 2h --batch-nodes " + tt.args)
		var r replay.Result
		if err != nil || json.Unmarshal([]byte(out), &r) != nil {
			t.Fatalf("%s: %v: %s", tt.name, err, out)
		}
		const format = "borrowed %.0f, used %.0f, wait %g, rejected %d, migrations %d, preempted %d"
		got := fmt.Sprintf(format, r.Batch.BorrowedHours*3600, r.Batch.UsedHours*3600, r.Batch.Wait.Max, r.Rejected,
			r.Migrations, r.Preempted)
		if want := fmt.Sprintf(format, tt.borrowed, tt.used, tt.wait, tt.rejected, tt.migrations, tt.preempted); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", tt.name, got, want)
		}
	}

	for args, want := range map[string]string{
		"":                                `borrowed node-hours +3.0\n.*wait for guests +2\njob wait, mean +60.0s.*at most 250s.*SHA-256 of jobs`,
		"--trace spot --report page.html": `with guests +2.0\n.*stopped at the end of the batch log.*--migration-time`,
		"--generate --vms 3":              "--spot-share",
		"--generate --vms 3 --lifetime 10m --spot 1 --seed 1-2": `with guests +[\d.]+ ± `,
		"--policy greedy":            "--policy has no effect",
		"--duration 3h":              "covers only 2h",
		"--borrow-max 0":             "at least 1",
		"--borrow-after -1s":         "from 0",
		"--batch-timezone Mars":      "such as Europe/Berlin",
		"--batch-nodes x":            "no job has run; skipped jobs outside --batch-nodes",
		"--trace spot --fail-node a": "cannot name a node of the batch log",
		"--trace spot --events jobs": "would overwrite",
	} {
		if out, err := run(args); !regexp.MustCompile("(?s)" + want).MatchString(fmt.Sprint(out, err)) {
			t.Errorf("%s: %v\n%s\nwant %s", args, err, out, want)
		}
	}
	if page, _ := os.ReadFile("page.html"); !bytes.Contains(page, []byte("Job wait, mean (s)")) {
		t.Error("the page lacks the jobs' wait")
	}
}
