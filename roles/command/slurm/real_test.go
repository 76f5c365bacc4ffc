package slurm

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

// startCluster runs Slurm with three nodes until its input ends. The program eucad and the hook are one stand-in, for
// which a node has guests until the file "empty" exists.
const startCluster = `set -e
dir=$0 slurm=../../../scripts/lab.d/slurm
mount -t proc proc /proc
mount -t tmpfs run /run
mount -t tmpfs bin /usr/local/sbin
hostname head
ip link set lo up
ip link add lan up type veth peer name other
ip address add 10.77.0.9/24 dev lan
printf '127.0.0.1 localhost\n10.77.0.9 head\n' >/run/hosts
mount --bind /run/hosts /etc/hosts
cat >/usr/local/sbin/eucad <<END
#!/bin/sh
[ "\$SLURM_JOB_PARTITION" = eucad ] && [ "\$SLURM_SCRIPT_CONTEXT" != prolog_slurmd ] || exit 0
echo "\$*" >>$dir/closed-\$SLURMD_NODENAME
until [ -e $dir/empty ]; do /bin/sleep 0.1; done
END
chmod +x /usr/local/sbin/eucad
cp /usr/local/sbin/eucad $dir/eucad-hook
echo "$1" | $slurm configure $dir head 10.77.0.9
$slurm controller $dir
for node in n1 n2 n3; do $slurm node $dir -N $node; done
echo ready
read -r _ || true
`

// Slurm waits for a completing node for KillWait plus MessageTimeout.
const (
	clusterSettings = "NodeName=n[1-3] NodeHostname=head NodeAddr=10.77.0.9 Port=[17001-17003] CPUs=1 RealMemory=100\n" +
		"KillWait=1\nMessageTimeout=5\nSchedulerParameters=batch_sched_delay=0,sched_interval=1,bf_interval=1\n"
	completingTime = 6 * time.Second
)

type cluster struct {
	*testing.T
	Borrower
	dir string
}

// newCluster returns one with the manual's settings, except the text omit.
func newCluster(t *testing.T, omit string) *cluster {
	if _, err := exec.LookPath("slurmctld"); err != nil || os.Geteuid() != 0 {
		tier.Missing(t, "needs root and Slurm")
	}
	blocks := doctest.Read(t, "../../../docs/install/slurm.md").Blocks
	manual := blocks[slices.IndexFunc(blocks, func(b doctest.Block) bool { return b.Section == "Configure Slurm" })].Code
	manual = strings.NewReplacer("n[1-2]", "n[1-3]", omit, "").Replace(manual)
	c := &cluster{T: t, dir: t.TempDir()}
	host := exec.Command("bash", "-c", startCluster, c.dir,
		clusterSettings+manual+"\nPartitionName=low Nodes=n[1-3] PriorityTier=5")
	host.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS,
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS}
	host.Stderr = t.Output()
	in, err := host.StdinPipe()
	check(t, err)
	out, err := host.StdoutPipe()
	check(t, err)
	check(t, host.Start())
	t.Cleanup(func() {
		in.Close()
		host.Wait()
		if log, _ := os.ReadFile(filepath.Join(c.dir, "slurmctld.log")); t.Failed() {
			t.Logf("%s", log)
		}
	})
	_, err = bufio.NewReader(out).ReadString('\n')
	check(t, err)
	c.Borrower = Borrower{Min: 3, Max: 3, Idle: time.Hour,
		Cloud: func(context.Context) (admin.Borrowing, error) { return admin.Borrowing{}, nil },
		Slurm: func(ctx context.Context, command string, args ...string) (string, error) {
			enter := []string{"-t", fmt.Sprint(host.Process.Pid), "-m", "-n", "-p", "-u", command}
			return Exec(ctx, "nsenter", append(enter, args...)...)
		}}
	return c
}

func (c *cluster) sh(script string) string {
	c.Helper()
	out, err := c.Slurm(c.Context(), "sh", "-ec", script)
	check(c.T, err)
	return strings.TrimSpace(out)
}

// await keeps the Borrower working until a script prints want.
func (c *cluster) await(want, script string) {
	c.Helper()
	tier.Wait(c.T, 2*time.Minute, script, func() error {
		check(c.T, c.pass(c.Context()))
		if got := c.sh(script); got != want {
			return fmt.Errorf("it prints %q, want %q", got, want)
		}
		return nil
	})
}

const countSteps = "squeue --steps --noheader --format=%i | grep -c '[.]0$' || true"

func TestOneJobTakesOneNode(t *testing.T) {
	tier.Require(t, tier.Slurm)
	t.Parallel()
	c := newCluster(t, " GraceTime=300") // as in a cluster that was set up for an earlier release
	c.await("3", countSteps)
	if found := Check(t.Context(), c.Slurm, newGate(t)); slices.ContainsFunc(found, func(f admin.Finding) bool {
		return !f.OK && !strings.Contains(f.What, "no executable") // the hook is in other namespaces
	}) {
		t.Errorf("doctor finds %+v", found)
	}
	c.sh("sbatch --exclusive --chdir=/etc/slurm --wrap 'echo $SLURMD_NODENAME >started'")
	const closed = "cat /etc/slurm/closed-* 2>/dev/null || true"
	c.await("slurm evict", closed)
	time.Sleep(2 * completingTime)
	c.await("1", "squeue --noheader --partition=batch --states=PENDING | wc -l")
	c.sh("touch /etc/slurm/empty")
	c.await("yes", "test ! -s /etc/slurm/started || echo yes")
	if got, want := c.sh("cd /etc/slurm; ls closed-*"), "closed-"+c.sh("cat /etc/slurm/started"); got != want {
		t.Errorf("the nodes' guests have left as in %q, want %q", got, want)
	}
}

func TestDrainAndReservation(t *testing.T) {
	tier.Require(t, tier.Slurm)
	t.Parallel()
	c := newCluster(t, "")
	c.sh("touch /etc/slurm/empty")
	c.await("3", countSteps)
	const reserve = "scontrol create reservation User=nobody Duration=60 Flags=MAINT"
	c.sh(reserve + " Nodes=ALL StartTime=now+30days")
	c.sh("scontrol update NodeName=n1 State=DRAIN Reason=test")
	c.await("drained", "sinfo --noheader --partition=eucad --nodes=n1 --format=%T")

	c.sh(reserve + " Nodes=n1 StartTime=now+3hours; scontrol update NodeName=n1 State=RESUME")
	c.await("3", countSteps)
	c.sh(reserve + ",IGNORE_JOBS Nodes=n2 StartTime=now")
	c.await("", "squeue --noheader --nodelist=n2")
}
