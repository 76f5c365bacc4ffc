package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/roles/command/slurm"
	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

const slurmPage = "../../docs/install/slurm.md"

// A batchLab is the cluster of docs/install/slurm.md. Its head is cordoned, and n2 has no disk.
type batchLab struct {
	*lab
	head *machine
	conf string // /etc/slurm of all hosts
}

func newBatchLab(t testing.TB, nodeFlags ...string) *batchLab {
	needsRootAnd(t, "slurmctld", "slurmd", "sbatch", "munged")
	// Lab hosts have no service, so the layout gets the options of eucad setup.
	setup, installHook, _ := strings.Cut(doctest.Script(t, slurmPage, "Prepare the nodes"), "\n")
	b := &batchLab{lab: newLab(t, fmt.Sprintf(`host outside -
host head eucad-1a lan=10.77.0.9/24 -- --role all --peer-listen 10.77.0.9:8774 --public-routing head --mesh off
host n1 eucad-1a lan=10.77.0.1/24 -- --role node --join 10.77.0.9:8774 --mesh off %s
diskless n2 eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.9:8774 --mesh off %[1]s
`, strings.TrimPrefix(setup, "eucad setup ")+" "+strings.Join(nodeFlags, " ")))}
	b.head, b.conf = b.front("head"), filepath.Join(b.dir, "slurm")
	t.Cleanup(b.printSlurmLogs)
	b.head.ok("eucad", "node", "cordon", "head")
	blocks := doctest.Read(t, slurmPage).Blocks
	lines := blocks[slices.IndexFunc(blocks, func(b doctest.Block) bool { return b.Section == "Configure Slurm" })].Code
	b.head.ok("sh", "-c", `echo "$1" | ../lab.d/slurm configure $0 head 10.77.0.9`, b.conf,
		"NodeName=n[1-2] NodeAddr=10.77.0.[1-2] CPUs=2 RealMemory=100\nSchedulerParameters=batch_sched_delay=0\n"+lines)
	b.head.ok("../lab.d/slurm", "controller", b.conf)
	b.head.ok("sh", "-ec", installHook)
	b.startSlurmd("n1")
	b.startSlurmd("n2")
	return b
}

func (b *batchLab) printSlurmLogs() {
	logs, _ := filepath.Glob(filepath.Join(b.conf, "slurm*.log"))
	for _, name := range logs {
		if text, _ := os.ReadFile(name); b.t.Failed() {
			b.t.Logf("%s:\n%s", name, text)
		}
	}
}

// startSlurmd also puts eucad into the hook's PATH.
func (b *batchLab) startSlurmd(node string) {
	b.host(node).ok("sh", "-ec", `mount -t tmpfs bin /usr/local/sbin
		printf '#!/bin/sh\nEUCAD_DIR=/run/eucad exec %s "$@"\n' $(command -v eucad) >/usr/local/sbin/eucad
		chmod +x /usr/local/sbin/eucad; ../lab.d/slurm node $0`, b.conf)
}

func (b *batchLab) awaitNode(node, state string) {
	b.t.Helper()
	b.head.eventually(node+" is "+state, func() error {
		list, err := b.head.try("eucad", "node", "list")
		if !regexp.MustCompile(`(?m)^` + node + ` .*  ` + regexp.QuoteMeta(state)).MatchString(list) {
			return fmt.Errorf("%v: %s", err, list)
		}
		return nil
	})
}

// submit returns the ID of a new job on a node.
func (b *batchLab) submit(node, script string, options ...string) string {
	b.t.Helper()
	return b.head.ok("sbatch", append(options, "--parsable", "--nodelist", node, "--chdir", b.conf, "--wrap", script)...)
}

// output waits for a job's first line. No node may be drained meanwhile.
func (b *batchLab) output(job string) string {
	b.t.Helper()
	var out []byte
	tier.Wait(b.t, 8*time.Minute, "the output of job "+job, func() (err error) {
		if log, _ := os.ReadFile(filepath.Join(b.conf, "slurmctld.log")); strings.Contains(string(log), "DRAIN") {
			b.t.Fatal("Slurm has drained a node")
		}
		if out, err = os.ReadFile(filepath.Join(b.conf, "slurm-"+job+".out")); len(out) == 0 {
			return fmt.Errorf("it has none: %v", err)
		}
		return nil
	})
	return strings.TrimSpace(string(out))
}

// hold starts a placeholder, and returns its ID.
func (b *batchLab) hold(node string, options ...string) string {
	b.t.Helper()
	job := b.submit(node, "echo; PATH=/usr/bin\n"+slurm.Placeholder,
		append([]string{"--partition=eucad", "--job-name=eucad-placeholder", "--no-requeue"}, options...)...)
	b.output(job)
	return job
}

func (b *batchLab) open(node string) {
	b.t.Helper()
	b.awaitNode(node, "batch node: open (job "+b.hold(node)+")")
}

// findGuests is a shell command that prints the process IDs of guests.
const findGuests = `pgrep -f "[-]name guest="`

// watch submits a job that looks for guests until expectAlone.
func (b *batchLab) watch(node string) string {
	return b.submit(node, "echo started; until "+findGuests+"; do sleep 0.5; done")
}

func (b *batchLab) expectAlone(job string) {
	b.t.Helper()
	if out := b.output(job); out != "started" {
		b.t.Fatalf("job %s shared its node with guests: %s", job, out)
	}
	b.head.ok("scancel", job)
}

func (b *batchLab) launchSpot(image string, options ...string) string {
	return b.head.ec2(append([]string{"run-instances", "--image-id", image, "--instance-type", "t2.nano", "--query",
		"Instances[].InstanceId", "--instance-market-options", "MarketType=spot"}, options...)...)
}
