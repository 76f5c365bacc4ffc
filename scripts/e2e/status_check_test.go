package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// launchTiny starts n guests on a host of a lab.
func launchTiny(l *lab, h *machine, n int) (all []guest) {
	key, group := h.access(l.dir)
	ids := strings.Fields(h.ec2("run-instances", "--image-id", h.importDirectBoot(), "--instance-type", "t2.nano",
		"--key-name", "mine", "--security-group-ids", group, "--count", fmt.Sprint(n), "--query", "Instances[].InstanceId"))
	h.await("running", ids...)
	for _, id := range ids {
		g := h.guest(id, key)
		g.up()
		all = append(all, g)
	}
	return all
}

func TestPanicFailsTheStatusCheck(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, oneHost)
	h := l.front("first")
	guests := launchTiny(l, h, 2)
	deaf, dead := guests[0], guests[1]
	deaf.sh("echo 8 >/proc/sys/net/ipv4/conf/all/arp_ignore; echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6 || true")
	dead.sh("echo 0 >/proc/sys/kernel/panic; (sleep 2; echo c >/proc/sysrq-trigger) </dev/null >/dev/null 2>&1 &")

	impaired := func() string {
		return h.ec2("describe-instance-status", "--filters", "Name=instance-status.status,Values=impaired",
			"Name=system-status.status,Values=ok", "--query", "InstanceStatuses[].InstanceId")
	}
	began := time.Now()
	tier.Wait(t, 10*time.Minute, "a guest fails its status check", func() error {
		if out := h.ok("eucad", "explain", dead.id); !strings.Contains(out, "fails its instance status check") {
			return errors.New(out)
		}
		return nil
	})
	t.Logf("the check failed %s after the panic", time.Since(began).Round(time.Second))
	h.eventually("CloudWatch has the failure", func() error {
		got := h.text("cloudwatch get-metric-statistics --namespace AWS/EC2 --metric-name StatusCheckFailed_Instance "+
			"--period 60 --statistics Maximum --query max(Datapoints[].Maximum) --dimensions",
			"Name=InstanceId,Value="+dead.id, "--start-time", began.Format(time.RFC3339),
			"--end-time", time.Now().Add(time.Minute).Format(time.RFC3339))
		if got != "1.0" {
			return errors.New(got)
		}
		return nil
	})
	l.do("kill", "first", "TERM")
	l.do("start", "first")
	if got := impaired(); got != dead.id {
		t.Errorf("impaired: %q, want %s, and not %s, which only ignores ARP", got, dead.id, deaf.id)
	}
}
