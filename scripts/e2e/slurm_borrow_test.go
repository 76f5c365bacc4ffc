package e2e

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

// TestSlurmManual lends two nodes as the manual says. Jobs take each back in turn, and a guest's process lives on.
func TestSlurmManual(t *testing.T) {
	tier.Require(t, tier.Slurm)
	b := newBatchLab(t)
	section := func(name string) string { return doctest.Script(t, slurmPage, name) }
	if out := b.host("n1").ok("sh", "-c", section("Configure Slurm")); !strings.Contains(out, "ok    slurm: jobs") {
		t.Errorf("doctor says: %s", out)
	}
	b.awaitNode("n1", "batch node: closed")
	b.head.ok("sh", "-c", `sh -c "exec $0" </dev/null >$1/slurm-borrow.log 2>&1 & echo $! >/run/borrow.pid`,
		section("Borrow nodes"), b.conf)
	b.awaitNode("n1", "batch node: open")
	key, group := b.head.access(b.dir)
	id := b.launchSpot(b.head.importDirectBoot(), "--key-name", "mine", "--security-group-ids", group)
	b.head.await("running", id)
	g := b.head.guest(id, key)
	g.up()
	process := "cut -d' ' -f1,2,22 /proc/" + g.sh("sleep 9999 </dev/null >/dev/null 2>&1 & echo $!") + "/stat"
	before := g.sh(process)

	for range 2 {
		b.awaitNode("n1", "batch node: open")
		b.awaitNode("n2", "batch node: open")
		from, start := nodeOf(b.head, id), time.Now()
		job := b.watch(from)
		b.output(job)
		t.Logf("the job on %s started after %s", from, time.Since(start))
		if to, after := nodeOf(b.head, id), g.sh(process); to == from || after != before {
			t.Fatalf("the guest went from %s to %s, and its process from %q to %q", from, to, before, after)
		}
		out := b.head.ok("sh", "-ec", section("See what is borrowed"))
		if t.Log(out); !strings.Contains(out, "borrowed-node") {
			t.Error("the usage report has no borrowed hours")
		}
		b.expectAlone(job)
	}
	b.head.terminate(id)
	b.head.ok("sh", "-c", "kill $(cat /run/borrow.pid); scancel --name=eucad-placeholder")
	b.awaitNode("n2", "batch node: closed")
	b.do("crash", "n2")
	b.awaitNode("n2", "off")
	out, _ := b.head.try("eucad", "doctor", "--cloud")
	for line := range strings.Lines(out) {
		if strings.Contains(line, "n2") && !strings.HasPrefix(line, "ok") {
			t.Errorf("a node that is switched off raises an alarm: %s", line)
		}
	}
	b.do("boot", "n2")
	b.startSlurmd("n2")
	b.open("n2")
	b.head.ok("eucad", "check")
}

// TestSlurmDemand borrows a node for a waiting Spot request, and returns it afterwards.
func TestSlurmDemand(t *testing.T) {
	tier.Require(t, tier.Slurm)
	b := newBatchLab(t)
	b.head.ok("sh", "-c", "eucad slurm borrow --max 1 --idle 1m -- -w n1 --time=60 </dev/null >$0/slurm-borrow.log 2>&1 &",
		b.conf)
	b.head.ec2("request-spot-instances", "--launch-specification",
		`{"InstanceType": "t2.nano", "ImageId": "`+simImage(b.head)+`"}`)
	b.head.says("active", "describe-spot-instance-requests", "--query", "SpotInstanceRequests[].State")
	b.host("n1").tells("the window closes", "node", "lending")
	b.head.terminate(b.head.ec2("describe-spot-instance-requests", "--query", "SpotInstanceRequests[].InstanceId"))
	b.awaitNode("n1", "batch node: closed")
}

// Shell commands for a node. The state directory of n2 is on the tmpfs /run.
const (
	daemonPID     = `$(cat $EUCAD_LAB/hosts/$(hostname)/eucad.pid)`
	libvirtPID    = `$(cat $EUCAD_LAB/hosts/$(hostname)/libvirtd.pid)`
	fillRun       = `mount -o remount,size=64m /run; ! cat /dev/zero >/run/filler`
	freeRun       = `rm /run/filler; mount -o remount,size=50% /run`
	hideBinary    = `mv /usr/local/sbin/eucad /usr/local/sbin/hidden`
	restoreBinary = `mv /usr/local/sbin/hidden /usr/local/sbin/eucad`
)

func (b *batchLab) sh(host, script string) { b.t.Helper(); b.host(host).ok("sh", "-ec", script) }

// in returns the lab for a subtest.
func (b *batchLab) in(t testing.TB) *batchLab {
	l, head := *b.lab, *b.head
	l.t, head.t = t, t
	return &batchLab{&l, &head, b.conf}
}

// TestSlurmJobIsAlone takes a node with a guest back under faults. The guest has no system, so it never shuts down.
func TestSlurmJobIsAlone(t *testing.T) {
	tier.Require(t, tier.Slurm)
	b := newBatchLab(t)
	image := simImage(b.head)
	type step func(*batchLab)
	order := func(args ...string) step { return func(b *batchLab) { b.do(args...) } }
	shell := func(host, script string) step { return func(b *batchLab) { b.sh(host, script) } }
	// whenStarting signals the daemon once it has asked libvirt for a guest.
	whenStarting := func(signal string) step {
		return shell("n1", `(until set -- /run/libvirt/qemu/i-*; [ -e $1 ]; do sleep 0.02; done
			kill -`+signal+` `+daemonPID+`; touch /run/signalled) </dev/null >/dev/null 2>&1 &`)
	}
	signalled := shell("n1", "until rm /run/signalled; do sleep 1; done; ls /run/eucad-batch/start.*")
	revive := func(b *batchLab) { b.sh("n1", "kill -CONT "+daemonPID+" || true"); b.do("start", "n1") }
	for _, tt := range []struct {
		name, node              string
		arm, fault, during, fix step
		survives                bool // the head takes the guest
	}{
		{name: "killed", fault: order("kill", "n1"), fix: revive},
		{name: "frozen with libvirt", fault: shell("n1", "kill -STOP "+daemonPID+" "+libvirtPID),
			fix: shell("n1", "kill -CONT "+daemonPID+" "+libvirtPID)},
		{name: "restarting", survives: true, fault: order("kill", "n1"), during: revive},
		{name: "frozen in a launch", arm: whenStarting("STOP"), fault: signalled, fix: revive},
		{name: "killed in a launch", arm: whenStarting("KILL"), fault: signalled, fix: revive},
		{name: "no epilog", survives: true, fault: shell("n1", `cd /etc/slurm; cp -p eucad-hook whole
			sed -i '2i [ $SLURM_SCRIPT_CONTEXT != epilog_slurmd ] || exit 0' eucad-hook`),
			fix: shell("n1", "cd /etc/slurm; mv whole eucad-hook")},
		{name: "no binary", survives: true, fault: shell("n1", hideBinary), fix: shell("n1", restoreBinary)},
		{name: "no front end", fault: order("kill", "head"), fix: order("start", "head")},
		{name: "full disk", node: "n2", fault: shell("n2", fillRun), fix: shell("n2", freeRun)},
		{name: "reboot", fault: func(b *batchLab) { b.do("crash", "n1"); b.do("boot", "n1"); b.startSlurmd("n1") }},
	} {
		passed := t.Run(tt.name, func(t *testing.T) {
			b, node := b.in(t), cmp.Or(tt.node, "n1")
			run := func(s step) {
				if s != nil {
					s(b)
				}
			}
			b.open(node)
			run(tt.arm)
			id := b.launchSpot(image)
			if tt.arm == nil {
				b.head.await("running", id)
				b.sh(node, findGuests)
			}
			if tt.survives {
				b.head.ok("eucad", "node", "uncordon", "head")
			}
			run(tt.fault)
			job, start := b.watch(node), time.Now()
			if tt.during != nil {
				b.sh(node, "until [ -e /run/eucad-batch/revoked ]; do sleep 0.2; done")
				run(tt.during)
			}
			b.output(job)
			t.Logf("the job started after %s", time.Since(start))
			run(tt.fix)
			b.awaitNode(node, "batch node: closed")
			if tt.survives {
				if on := nodeOf(b.head, id); on != "head" {
					t.Errorf("the instance is on %q, want it on the head", on)
				}
				b.head.ok("eucad", "node", "cordon", "head")
				b.head.ec2("terminate-instances", "--instance-ids", id)
			} else {
				b.head.says("terminated\tServer.SpotInstanceTermination", "describe-instances", "--instance-ids", id, "--query",
					"Reservations[0].Instances[0].[State.Name,StateReason.Code]")
			}
			b.expectAlone(job)
		})
		if !passed {
			return
		}
	}
	t.Run("frozen in an incoming migration", func(t *testing.T) {
		b := b.in(t)
		b.open("n2")
		id := b.launchSpot(image)
		b.head.await("running", id)
		b.open("n1")
		whenStarting("STOP")(b)
		b.sh("head", "eucad instance migrate "+id+" </dev/null >/dev/null 2>&1 &")
		signalled(b)
		job := b.watch("n1")
		b.output(job)
		revive(b)
		b.awaitNode("n1", "batch node: closed")
		b.sh("n2", findGuests)
		b.expectAlone(job)
	})
}

// TestSlurmEmptyNodeIsNotDrained breaks eucad ever more. Placeholders and jobs must still come and go.
func TestSlurmEmptyNodeIsNotDrained(t *testing.T) {
	tier.Require(t, tier.Slurm)
	b := newBatchLab(t)
	for _, tt := range []struct{ name, fault, fix string }{
		{"a full disk", fillRun, freeRun},
		{"no libvirt", "kill -KILL " + libvirtPID, ""},
		{"a frozen daemon", "kill -STOP " + daemonPID, ""},
		{"no daemon", "kill -KILL " + daemonPID, ""},
		{"a bad configuration file", `mkdir /run/upper /run/work
			mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work etc /etc
			mount --bind ` + b.conf + ` /etc/slurm
			mkdir -p /etc/eucad; printf 'EUCAD_DIR=/nowhere\nEUCAD_LEND_BATCH=\377\0' >/etc/eucad/eucad.conf`, ""},
		{"no state directory", "mv /run/eucad /run/moved", ""},
		{"no binary", hideBinary, restoreBinary},
		{"a binary that crashes", "sed -i '2i kill -SEGV $$' /usr/local/sbin/eucad", ""},
	} {
		t.Log(tt.name)
		b.hold("n2")
		b.sh("n2", "test -e /run/eucad-batch/grant; "+tt.fault)
		b.expectAlone(b.watch("n2"))
		b.sh("n2", "test ! -e /run/eucad-batch/grant")
		b.hold("n2")
		b.sh("n2", "eucad node reclaim --wait; test ! -e /run/eucad-batch/grant") // the lab's binary, as PBS would call it
		b.expectAlone(b.watch("n2"))
		b.sh("n2", tt.fix)
	}
}

// TestSlurmOccupiedNodeIsDrained leaves nothing that could end the guest. The node's GPU does not exist.
func TestSlurmOccupiedNodeIsDrained(t *testing.T) {
	tier.Require(t, tier.Slurm)
	const gpu = "00ff:ff:1f.0"
	b := newBatchLab(t, "--pci-devices t4="+gpu, "--lend-rebind /run/rebind")
	b.sh("n1", `printf '#!/bin/sh\necho $* >/run/rebound\n' >/run/rebind; chmod +x /run/rebind`)
	rebound := func(action string) { t.Helper(); b.sh("n1", "grep -x '"+action+" "+gpu+"' /run/rebound") }
	b.open("n1")
	b.sh("n1", hideBinary)
	b.expectAlone(b.watch("n1"))
	rebound("reclaim")
	b.sh("n1", restoreBinary)

	b.open("n1")
	b.head.await("running", b.launchSpot(simImage(b.head)))
	b.do("kill", "n1")
	b.sh("n1", hideBinary)
	job := b.watch("n1")
	b.sh("head", "until sinfo --nodes n1 | grep drain; do sleep 2; done; test ! -e /etc/slurm/slurm-"+job+".out")
	rebound("lend")
	b.sh("n1", "eucad node reclaim --wait; : >/etc/slurm/slurmctld.log; scontrol update NodeName=n1 State=RESUME")
	b.expectAlone(job)
	rebound("reclaim")
}

// TestSlurmOnlyPlaceholderOpens runs other jobs in a partition that was left open by mistake.
func TestSlurmOnlyPlaceholderOpens(t *testing.T) {
	tier.Require(t, tier.Slurm)
	b := newBatchLab(t)
	n1 := b.host("n1")
	b.sh("head", "chmod 1777 /etc/slurm; scontrol update PartitionName=eucad RootOnly=NO OverSubscribe=NO")
	n1.tells("users can submit jobs", "doctor")
	for _, option := range []string{"--uid=nobody", "--job-name=other", "--partition=batch"} {
		job := b.hold("n1", option)
		b.sh("n1", "test ! -e /run/eucad-batch/grant; scancel "+job)
	}
	neighbour := b.hold("n1", "--job-name=other", "--mem=1")
	b.hold("n1", "--mem=1")
	n1.tells("it shares the node with job "+neighbour, "doctor")
	b.sh("n1", "test ! -e /run/eucad-batch/grant; scancel --user=root")
	b.head.eventually("the jobs end", func() error {
		if left := b.head.ok("squeue", "--noheader"); left != "" {
			return errors.New(left)
		}
		return nil
	})

	out, err := n1.try("sh", "-c", "cp $(command -v eucad) /run/copy; runuser -u nobody -- /run/copy node lend --job 1")
	if err == nil || !strings.Contains(out, "only root") {
		t.Errorf("node lend without root: %v: %s", err, out)
	}
	n1.ok("eucad", "node", "lend", "--job", "12.pbs", "--for", "1h")
	b.awaitNode("n1", "batch node: open (job 12.pbs)")
	n1.ok("eucad", "node", "reclaim", "--wait")
	b.awaitNode("n1", "batch node: closed")
}

// BenchmarkSlurmPreemption compares n1, which is borrowed, with n2, which has no eucad and a hook that does nothing.
func BenchmarkSlurmPreemption(b *testing.B) {
	l := newBatchLab(b)
	l.do("kill", "n2")
	l.sh("n2", "mount --bind /bin/true /etc/slurm/eucad-hook")
	random := rand.New(rand.NewPCG(1, 1))
	preempt := func(node string) float64 {
		time.Sleep(time.Duration(random.Int64N(int64(time.Second)))) // Slurm schedules once a second
		from, job, _ := strings.Cut(l.head.ok("sh", "-c",
			`date +%s.%N; sbatch --parsable --nodelist $0 --chdir $1 --wrap 'date +%s.%N'`, node, l.conf), "\n")
		submitted, err := strconv.ParseFloat(from, 64)
		started, more := strconv.ParseFloat(l.output(job), 64)
		if err := errors.Join(err, more); err != nil {
			b.Fatal(err)
		}
		return started - submitted
	}
	var borrowed, plain float64
	for b.Loop() {
		l.open("n1")
		borrowed += preempt("n1")
		l.hold("n2")
		plain += preempt("n2")
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(borrowed/float64(b.N), "s-borrowed")
	b.ReportMetric(plain/float64(b.N), "s-plain")
	b.ReportMetric(borrowed/plain, "x-plain")
}
