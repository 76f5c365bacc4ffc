package e2e

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"eucad/scripts/tier"
)

const maxClosedMiB = 32

// A closedNode is a batch node with real drivers, and its cloud, in which no other node takes instances.
type closedNode struct {
	*lab
	front, node *machine
	eucad       procfs.Proc
}

func newClosedNode(t testing.TB) *closedNode {
	l := newLab(t, `host outside -
host first eucad-1a lan=10.77.0.1/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head
host second eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.1:8774 --lend-batch
`)
	c := &closedNode{lab: l, front: l.front("first"), node: l.host("second")}
	c.front.ok("eucad", "node", "cordon", "first")
	c.eucad = c.process("eucad")
	return c
}

// process returns the node's only process of a name, as this machine sees it.
func (c *closedNode) process(name string) procfs.Proc {
	c.t.Helper()
	namespace := c.node.ok("stat", "-Lc", "%i", "/proc/1/ns/pid")
	all, err := procfs.AllProcs()
	var found []procfs.Proc
	for _, p := range all {
		if comm, _ := p.Comm(); comm == name {
			if spaces, _ := p.Namespaces(); strconv.Itoa(int(spaces["pid"].Inode)) == namespace {
				found = append(found, p)
			}
		}
	}
	if len(found) != 1 {
		c.t.Fatalf("the node has %d processes called %s; error %v", len(found), name, err)
	}
	return found[0]
}

func (c *closedNode) residentMiB(p procfs.Proc) float64 {
	memory, err := p.ProcSMapsRollup()
	if err != nil {
		c.t.Fatal(err)
	}
	return float64(memory.Rss) / (1 << 20)
}

func (c *closedNode) cpuTime(p procfs.Proc) time.Duration {
	used, err := processTime(p)
	if err != nil {
		c.t.Fatal(err)
	}
	return used
}

// processTime returns a process's CPU time, with that of the threads and child processes that have ended.
func processTime(p procfs.Proc) (time.Duration, error) {
	var own unix.Timespec
	clock := int32(^p.PID<<3 | 2) // as from clock_getcpuclockid; /proc counts only hundredths of a second
	stat, err := p.Stat()
	err = errors.Join(err, unix.ClockGettime(clock, &own))
	return time.Duration(own.Nano()) + time.Duration(stat.CUTime+stat.CSTime)*10*time.Millisecond, err
}

// runGuests opens the node, has two guests use their volumes and the network, and closes the node again.
func (c *closedNode) runGuests() {
	key, group := c.front.access(c.dir)
	c.node.ok("eucad", "node", "lend", "--job", "1")
	image := c.front.ok("eucad", "image", "import", "--name", "tiny", c.tiny)
	c.front.tells(": open", "node", "list")
	ids := strings.Fields(c.front.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano",
		"--count", "2", "--instance-market-options", "MarketType=spot", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[].InstanceId"))
	c.front.await("running", ids...)
	for _, id := range ids {
		g := c.front.guest(id, key)
		g.up()
		g.sh("imds meta-data/instance-id; dd if=/dev/vda of=/dev/null bs=1M count=64 2>&1; seq 300000")
	}
	c.front.terminate(ids...)
	c.node.ok("eucad", "node", "reclaim")
}

// A closed node leaves the gossip pool, which is most of its CPU time, and shrinks. It stays in the cloud.
func TestClosedNodeIsDormant(t *testing.T) {
	tier.Require(t, tier.Guests, tier.Smoke)
	t.Parallel()
	c := newClosedNode(t)
	c.front.eventually("the node is dormant", func() error {
		if mib := c.residentMiB(c.eucad); mib > maxClosedMiB {
			return fmt.Errorf("%.1f MiB are resident", mib)
		}
		if members := c.front.ok("eucad", "members"); strings.Contains(members, "second") {
			return errors.New(members)
		}
		return nil
	})
	c.front.tells(": closed", "node", "list")
	c.node.ok("eucad", "node", "lend", "--job", "1")
	c.front.tells(": open", "node", "list")
	c.front.tells("second", "members")
}

// BenchmarkClosedSlurmNode measures a node that has run guests, beside its slurmd. Each iteration is a second. The
// slowest periodic work comes every five minutes.
func BenchmarkClosedSlurmNode(b *testing.B) {
	needsRootAnd(b, "slurmctld", "slurmd", "munged")
	c := newClosedNode(b)
	c.front.ok("sh", "-ec", `printf 'NodeName=second NodeAddr=10.77.0.2\nPartitionName=batch Nodes=ALL\n' |
		../lab.d/slurm configure $0 first 10.77.0.1; ../lab.d/slurm controller $0`, c.dir+"/slurm")
	c.node.ok("../lab.d/slurm", "node", c.dir+"/slurm")
	c.runGuests()
	time.Sleep(30 * time.Second)
	if state := c.front.ok("sinfo", "-h", "-o", "%T"); state != "idle" {
		b.Fatalf("Slurm's node is %s", state)
	}

	processes := map[string]procfs.Proc{"eucad": c.process("eucad"), "slurmd": c.process("slurmd"),
		"libvirtd": c.process("libvirtd")}
	before, peak, percent := map[string]time.Duration{}, map[string]float64{}, map[string]float64{}
	for name, p := range processes {
		before[name] = c.cpuTime(p)
	}
	for b.Loop() {
		time.Sleep(time.Second)
		for name, p := range processes {
			peak[name] = max(peak[name], c.residentMiB(p))
		}
	}
	for name, p := range processes {
		percent[name] = 100 * (c.cpuTime(p) - before[name]).Seconds() / b.Elapsed().Seconds()
		b.ReportMetric(percent[name], name+"-%core")
		b.ReportMetric(peak[name], name+"-peak-MiB")
	}
	b.ReportMetric(percent["eucad"]/max(2*percent["slurmd"], 0.1), "x-limit")
	b.ReportMetric(0, "ns/op")
	c.front.tells(": closed", "node", "list")
}
