package e2e

import (
	"cmp"
	"crypto/rand"
	"errors"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// freezeHook notes the agent's last step, and delays a freeze while /run/hold exists.
const freezeHook = `#!/bin/sh
echo $1 >/run/step
while [ $1 = freeze ] && [ -e /run/hold ]; do sleep 1; done`

// lyingAgent claims to freeze, but then has nothing to thaw.
const lyingAgent = `while read -r line; do case $line in
	*guest-sync*) line=${line##*:}; echo "{\"return\": ${line%%[!0-9]*}}" ;;
	*-status*) echo "{\"return\": \"thawed\"}" ;;
	*-freeze*) echo "{\"return\": 1}" ;;
	*) echo "{\"return\": 0}" ;;
esac; done`

// A scheduledGuest is the target of lifecycle policies.
type scheduledGuest struct {
	guest
	h    *machine
	role string
}

// TestScheduledSnapshots freezes a guest through the real QEMU guest agent.
func TestScheduledSnapshots(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	h := newHost(t)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	g := newScheduledGuest(&h.machine, image, h.Dir)

	text := rand.Text()
	g.sh("echo 0 >/proc/sys/vm/dirty_writeback_centisecs; echo " + text + " >/root/unsynced")
	plain := g.snapshot(g.newPolicy(), "false: no guest agent")
	g.startAgent()
	frozen := g.snapshot(g.newPolicy(), "true")
	g.thaws()
	if without, with := g.read(plain, "/dev/sdf"), g.read(frozen, "/dev/sdg"); without == text || with != text {
		t.Errorf("the unsynced file has %q without a freeze and %q with one; want %q only with one", without, with, text)
	}

	t.Log("a backup freezes the guest too")
	h.ok(h.eucad, "backup", "--dir", h.dir, "--to", h.Dir+"/backups")
	h.says("true", "describe-snapshots", "--filters", "Name=description,Values=Created by eucad backup*",
		"Name=tag:aws:dlm:frozen,Values=true", "--query", "Snapshots[0].Tags[?Key=='aws:dlm:frozen'].Value | [0]")
	g.thaws()

	t.Log("eucad is killed, and the guest freezes without it")
	policy := g.holdFreeze()
	h.stop(syscall.SIGKILL)
	g.sh("rm /run/hold")
	h.start()
	g.thaws()
	g.snapshot(policy, "false: the attempt was interrupted")

	t.Log("the guest freezes after eucad has given up")
	g.snapshot(g.holdFreeze(), "false: the guest agent failed")
	g.sh("rm /run/hold")
	g.thaws()

	t.Log("the agent lies")
	g.sh("p=$(cat /run/qemu-ga.pid); kill $p; while [ -e /proc/$p/fd/0 ]; do sleep 1; done; " +
		"setsid sh -c '" + lyingAgent + "' <>$(echo /dev/vport*) >&0 2>/dev/null &")
	g.agentConnects()
	g.snapshot(g.newPolicy(), "false: the guest did not confirm")
	h.terminate(g.id)
}

// A guest that is being frozen migrates, hibernates and stops.
func TestFreezeMeetsOtherOperations(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	l := newLab(t, "pair")
	h := l.front("first")
	h.ok("eucad", "node", "cordon", "second")
	g := newScheduledGuest(h, h.ok("eucad", "image", "import", "--name", "tiny", l.tiny), l.dir)
	g.startAgent()
	h.ok("eucad", "node", "uncordon", "second")
	during := func(operation func()) {
		policy := g.holdFreeze()
		g.sh("(sleep 5; rm /run/hold) </dev/null >/dev/null 2>&1 &")
		operation()
		g.snapshot(policy, "")
	}

	during(func() { h.ok("eucad", "instance", "migrate", g.id) })
	g.thaws()
	g.snapshot(g.newPolicy(), "true") // now through another host

	during(func() { h.hibernate(g.id) })
	g.guest = h.startAgain(g.id, g.key)
	g.thaws()

	checkCleanShutdown := g.writeUnsynced()
	during(func() { h.ec2("stop-instances", "--instance-ids", g.id) })
	h.await("stopped", g.id)
	checkCleanShutdown(h.startAgain(g.id, g.key))
}

func newScheduledGuest(h *machine, image, dir string) *scheduledGuest {
	key, group := h.access(dir)
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--tag-specifications", "ResourceType=instance,Tags=[{Key=backup,Value=yes}]",
		"--hibernation-options", "Configured=true", "--query", "Instances[0].InstanceId")
	h.await("running", id)
	g := &scheduledGuest{guest: h.guest(id, key), h: h}
	g.role = g.dlm("create-default-role", "--iam-endpoint", cmp.Or(h.api, url), "--query", "Role.Arn")
	g.up()
	return g
}

func (g *scheduledGuest) startAgent() {
	g.sh("echo '" + freezeHook + "' >/run/hook; chmod +x /run/hook; agent -F/run/hook")
	g.agentConnects()
}

func (g *scheduledGuest) dlm(args ...string) string {
	g.h.t.Helper()
	out, err := g.h.aws(append([]string{"--output", "text", "dlm"}, args...)...)
	if err != nil {
		g.h.t.Fatalf("aws dlm %s: %v\n%s", args[0], err, out)
	}
	return out
}

// newPolicy returns a policy that runs at once.
func (g *scheduledGuest) newPolicy() string {
	return g.dlm("create-lifecycle-policy", "--description", "test", "--state", "ENABLED", "--execution-role-arn", g.role,
		"--query", "PolicyId", "--policy-details", `{"ResourceTypes": ["INSTANCE"],
		"TargetTags": [{"Key": "backup", "Value": "yes"}],
		"Parameters": {"ExcludeDataVolumeTags": [{"Key": "backup", "Value": "no"}]},
		"Schedules": [{"CreateRule": {"Interval": 24}, "RetainRule": {"Count": 1}}]}`)
}

// snapshot waits for a policy's only snapshot, and checks what it says about its freeze.
func (g *scheduledGuest) snapshot(policy, want string) (id string) {
	g.h.t.Helper()
	var got string
	g.h.eventually("a snapshot by "+policy, func() error {
		id, got, _ = strings.Cut(g.h.ec2("describe-snapshots", "--filters", "Name=status,Values=completed",
			"Name=tag:aws:dlm:lifecycle-policy-id,Values="+policy,
			"--query", "Snapshots[].[SnapshotId, Tags[?Key=='aws:dlm:frozen'].Value | [0]]"), "\t")
		if id == "" {
			return errors.New("none is complete")
		}
		return nil
	})
	if !strings.HasPrefix(got, want) || strings.Contains(got, "snap-") {
		g.h.t.Errorf("%s: frozen is %q, want %q", id, got, want)
	}
	return id
}

// read returns /root/unsynced of a snapshot, or why it cannot.
func (g *scheduledGuest) read(snapshot, device string) string {
	volume := g.h.ec2("create-volume", "--snapshot-id", snapshot, "--query", "VolumeId",
		"--availability-zone", g.sh("imds meta-data/placement/availability-zone"),
		"--tag-specifications", "ResourceType=volume,Tags=[{Key=backup,Value=no}]")
	g.h.says("available", "describe-volumes", "--volume-ids", volume, "--query", "Volumes[0].State")
	g.h.ec2("attach-volume", "--volume-id", volume, "--instance-id", g.id, "--device", device)
	g.until("mount /dev/$(grep -l " + volume[4:] + " /sys/block/*/serial | cut -d/ -f4)1 /mnt")
	return g.sh("cat /mnt/root/unsynced 2>&1; umount /mnt")
}

func (g *scheduledGuest) until(command string) {
	g.h.t.Helper()
	g.h.eventually(command, func() error {
		_, err := g.ssh(g.public, command)
		return err
	})
}

func (g *scheduledGuest) agentConnects() {
	g.h.eventually("the agent answers", func() error {
		_, err := g.h.try("virsh", "qemu-agent-command", g.id, `{"execute": "guest-ping"}`)
		return err
	})
}

// holdFreeze returns a new policy once its freeze waits in the guest's hook.
func (g *scheduledGuest) holdFreeze() string {
	g.sh("touch /run/hold")
	defer g.until("grep freeze /run/step")
	return g.newPolicy()
}

func (g *scheduledGuest) thaws() {
	g.h.t.Helper()
	g.until("grep thaw /run/step")
	g.sh("date >/root/written; sync")
}
