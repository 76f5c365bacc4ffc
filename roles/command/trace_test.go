package command

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// replayTrace replays two files as they are, and returns the numbers of requests and nodes.
func replayTrace(t *testing.T, vmsFile, nodesFile string) (vms, nodes int) {
	t.Helper()
	var out bytes.Buffer
	args := []string{"eucad", "replay", "--trace", vmsFile, "--nodes", nodesFile, "--json"}
	if err := Run(t.Context(), args, &out, program); err != nil {
		t.Fatal(err)
	}
	var r struct{ Requests, Rejected, Nodes int }
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || r.Rejected > 0 {
		t.Fatalf("%d requests rejected; %v", r.Rejected, err)
	}
	return r.Requests, r.Nodes
}

func TestTraceGenerate(t *testing.T) {
	dir := t.TempDir()
	vmsFile, nodesFile := filepath.Join(dir, "trace.csv"), filepath.Join(dir, "nodes.csv")
	generate := func(args ...string) (string, error) {
		var out bytes.Buffer
		err := Run(t.Context(), tier.LastOptions(strings.Fields("eucad trace generate --vms 40"), args), &out, program)
		return out.String(), err
	}
	if _, err := generate("--output", vmsFile, "--nodes-output", nodesFile); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"--vms 0": "at least 1", "--spot 30": "Spot share", "--per-hour NaN": "per hour", "--sizes 2x8,4": `"4" is not`,
		"--sizes 0x1": "not a valid size", "--distribution pareto": "unknown distribution",
		"--load 2": "need --nodes-output", "--per-hour 0.00001": "126 years", "--nodes-output " + vmsFile: "of its own",
	} {
		_, err := generate(append(strings.Fields(args), "--output", vmsFile)...)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
	// The failures have changed no file, and left none. 40 VMs of 2.6 vCPUs are 80 % of 4.1 nodes.
	if vms, nodes := replayTrace(t, vmsFile, nodesFile); vms != 40 || nodes != 5 {
		t.Errorf("%d VMs and %d nodes, want 40 and 5", vms, nodes)
	}
	if left, _ := os.ReadDir(dir); len(left) != 2 {
		t.Errorf("files: %v", left)
	}
	saved, _ := os.ReadFile(vmsFile)
	if printed, err := generate(); err != nil || printed != string(saved) {
		t.Errorf("standard output differs from the file; %v", err)
	}
}

func TestTraceExport(t *testing.T) {
	c := newCloud(t, "--sim-nodes", "2")
	if _, err := c.try("trace", "export"); err == nil || !strings.Contains(err.Error(), "no instance has run") {
		t.Errorf("an unused cloud: %v", err)
	}
	run := "Action=RunInstances&MinCount=1&MaxCount=1&InstanceType=t3.nano&ImageId=" + c.image()
	first := c.first(instanceID, c.ok(run))
	c.awaitState(first, "running")
	c.awaitState(c.first(instanceID, c.ok(run+"&InstanceMarketOptions.MarketType=spot")), "running")
	c.ok("Action=TerminateInstances&InstanceId.1=" + first)
	c.awaitState(first, "terminated")
	c.stop()
	c.start()

	vmsFile, nodesFile := filepath.Join(t.TempDir(), "trace.csv"), filepath.Join(t.TempDir(), "nodes.csv")
	c.eucad("trace", "export", "--output", vmsFile, "--nodes-output", nodesFile)
	want := regexp.MustCompile(`^id,[a-z_,]+\nvm-1,account-1,0,[0-9.]+,2,512,on-demand\n` +
		`vm-2,account-1,[0-9.]+,,2,512,spot\n$`)
	if got, _ := os.ReadFile(vmsFile); !want.Match(got) {
		t.Errorf("the trace:\n%s", got)
	}
	if vms, nodes := replayTrace(t, vmsFile, nodesFile); vms != 2 || nodes != 2 {
		t.Errorf("%d VMs and %d nodes, want 2 and 2", vms, nodes)
	}
	if _, err := c.try("trace", "export", "--from", "soon"); err == nil || !strings.Contains(err.Error(), "Invalid time") {
		t.Errorf("a bad time: %v", err)
	}
}
