package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// TestAutoScalingExample waits for real alarms, so it takes a quarter of an hour.
func TestAutoScalingExample(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	b := applyExample(t, "auto-scaling", "scaling")
	var requests []string
	for _, addr := range b.awaitAddresses(b.name, 2) {
		requests = append(requests, fmt.Sprintf("curl -fsS --fail-early -m 60 --rate 4/s 'http://%s/?[1-4]'", addr))
	}
	serving := func(release string, n int, without string) (ids []string) {
		b.api.eventually(fmt.Sprintf("%d instances serve release %s", n, release), func() (err error) {
			if ids, err = b.serving(requests, release); err == nil && (len(ids) != n || slices.Contains(ids, without)) {
				err = fmt.Errorf("the instances are %q", ids)
			}
			return err
		})
		return ids
	}
	run := func(id, command string) {
		g := b.api.guest(id, b.key)
		g.from = b.outside
		g.up()
		g.sh(command)
	}
	defer func() { t.Log(b.call("autoscaling", "describe-scaling-activities", "--query", "Activities[].[Cause]")) }()

	first := serving("1", 1, "")[0]
	run(first, "md5sum /dev/zero </dev/null >/dev/null 2>&1 &")
	serving("1", 2, "")
	body := b.call("sqs", "receive-message", "--queue-url", b.tofu("output", "-raw", "queue"),
		"--wait-time-seconds", "20", "--query", "Messages[0].Body")
	var message struct{ AlarmName, NewStateValue string }
	if err := json.Unmarshal([]byte(body), &message); err != nil || message.AlarmName != "web-busy" ||
		message.NewStateValue != "ALARM" {
		t.Errorf("the queue has %s, want the notification of web-busy: %v", body, err)
	}

	run(first, "kill $(pidof md5sum)")
	left := serving("1", 1, "")[0]

	b.call("cloudwatch", "disable-alarm-actions", "--alarm-names", "web-busy") // a boot counts as load at 15%
	run(left, "kill $(pidof httpd)")
	serving("1", 1, left)

	stop := b.repeat(requests)
	b.tofu("apply", "-auto-approve", "-var", "release=2", "-target", "aws_autoscaling_group.web")
	last := serving("2", 1, "")[0]
	b.api.eventually("the refresh has succeeded", func() error {
		status := b.call("autoscaling", "describe-instance-refreshes", "--auto-scaling-group-name", "web",
			"--query", "InstanceRefreshes[].Status")
		if status != "Successful" {
			return fmt.Errorf("it is %s", status)
		}
		return nil
	})
	stop()

	page := openLink(t, b.api, b.api.ok("eucad", "console"))
	page.Open("/auto-scaling-groups/detail?name=web") // in the list, its launch template's link has the same text
	page.Has("CPU", "Capacity", last, "web-busy", "web-idle", "health check", "instance refresh")
	page.Follow("Auto Scaling") // the live page would ask for the deleted group
	b.call("autoscaling", "delete-auto-scaling-group", "--auto-scaling-group-name", "web", "--force-delete")
	b.elb("delete-load-balancer", "--load-balancer-arn",
		b.elb("describe-load-balancers", "--query", "LoadBalancers[].LoadBalancerArn"))
	b.clean("n1a", "n1b", "n2a", "n2b")
}

// serving returns the group's instances, provided that all of them, and no others, answer with the release.
func (b *balancedLab) serving(requests []string, release string) ([]string, error) {
	ids := strings.Fields(b.call("autoscaling", "describe-auto-scaling-groups", "--query",
		"sort(AutoScalingGroups[].Instances[].InstanceId)"))
	for _, request := range requests {
		out, err := b.outside.try("sh", "-c", request)
		answers := slices.Compact(slices.Sorted(strings.SplitSeq(out, "\n")))
		if err != nil || !slices.EqualFunc(answers, ids, func(a, id string) bool { return a == release+" "+id }) {
			return nil, fmt.Errorf("the group has %q, and the answers are %q: %v", ids, answers, err)
		}
	}
	return ids, nil
}

// The restored store lists an instance whose guest is gone, and does not know its successor.
func TestGroupHealsAfterRestore(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	t.Run("volume deleted", func(t *testing.T) { groupHealsAfterRestore(t, true) })
	t.Run("volume kept", func(t *testing.T) { groupHealsAfterRestore(t, false) })
}

func groupHealsAfterRestore(t *testing.T, deleteVolume bool) {
	h := newHost(t)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	root := h.text("ec2 describe-images --query Images[0].RootDeviceName --image-ids", image)
	key, group := h.access(h.Dir)
	h.text("autoscaling create-launch-configuration --launch-configuration-name web --instance-type t2.nano",
		"--image-id", image, "--key-name", "mine", "--security-groups", group,
		"--block-device-mappings", fmt.Sprintf("DeviceName=%s,Ebs={DeleteOnTermination=%t}", root, deleteVolume))
	h.text("autoscaling create-auto-scaling-group --auto-scaling-group-name web --launch-configuration-name web",
		"--min-size=1", "--max-size=1", "--availability-zones=eucad-1a")
	successor := func(of string) (id string) {
		h.eventually("the group has one new instance", func() error {
			got := h.text("autoscaling describe-auto-scaling-instances",
				"--query", "AutoScalingInstances[].[InstanceId,LifecycleState]")
			var state string
			if id, state, _ = strings.Cut(got, "\t"); id == of || state != "InService" {
				return fmt.Errorf("it has %q", got)
			}
			return nil
		})
		h.guest(id, key).up()
		t.Log(h.text("autoscaling describe-scaling-activities --query Activities[].[StartTime,Cause]"))
		return id
	}
	first := successor("")
	out := h.ok(h.eucad, "backup", "--dir", h.dir)
	h.terminate(first)
	orphan := successor(first)

	h.stop(syscall.SIGTERM)
	t.Log(h.ok(h.eucad, "restore", "--dir", h.dir, "--rewind", out[strings.LastIndex(out, "\n")+1:]))
	h.start()
	h.ok(h.eucad, "restore", "--dir", h.dir, "--confirm", "--yes")
	if deleteVolume {
		successor(first)
	} else {
		h.guest(first, key).up() // it boots again from its volume
	}
	h.tells(orphan, "orphan", "list", "--dir", h.dir)
}
