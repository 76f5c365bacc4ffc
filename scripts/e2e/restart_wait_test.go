package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// QEMU doubles its wait after each refusal, so its connection must wait in the socket's queue instead.
func TestDiskWaitsOnlyForEucad(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, oneHost)
	h := l.front("first")
	g := launchTiny(l, h, 1)[0]
	// The times are in memory, and each is that of a write's end.
	g.sh(`(while [ ! -e /dev/stop ]; do n=$((n+1)); echo $n >>/root/count; sync; read -r now _ </proc/uptime; ` +
		`echo $now >>/dev/times; sleep 0.1; done; echo $n >/dev/last) </dev/null >/dev/null 2>&1 &`)
	const longestGap = `n=$(wc -l </dev/times); until [ $(wc -l </dev/times) -gt $n ]; do sleep 0.1; done; ` +
		`awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most }' /dev/times; : >/dev/times`
	for _, signal := range []string{"TERM", "KILL"} {
		stopped := time.Now()
		l.do("kill", "first", signal)
		h.eventually("QEMU's connection waits", func() error {
			if queued := h.ok("sh", "-c", `ss -Hxl | awk '/tunnelmigrate/ { print $3 }'`); queued != "1" {
				return fmt.Errorf("%q are queued", queued)
			}
			return nil
		})
		time.Sleep(time.Until(stopped.Add(8 * time.Second))) // after a refusal now, QEMU would next try at 15 s
		l.do("start", "first")
		down := time.Since(stopped)
		t.Logf("%s: eucad was down for %.1f s, and the disk stalled for %s s", signal, down.Seconds(), g.sh(longestGap))
	}
	if got := g.sh(`touch /dev/stop; until [ -s /dev/last ]; do sleep 0.1; done; echo 3 >/proc/sys/vm/drop_caches; ` +
		`seq $(cat /dev/last) | cmp - /root/count && echo whole`); !strings.HasSuffix(got, "whole") {
		t.Errorf("what the guest wrote around the restarts: %s", got)
	}
	h.terminate(g.id)
	if left := h.ok("sh", "-c", "ss -Hxl | grep tunnelmigrate; find /run/libvirt -name '*tunnelmigrate*'"); left != "" {
		t.Errorf("the terminated guest has left %s", left)
	}
}

func TestAPICallsWaitForARestart(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, oneHost)
	h := l.front("first")
	listener := func() string { return h.ok("sh", "-c", "ss -Hltne sport :8773 | grep -o 'ino:[0-9]*' || true") }
	h.eventually("the keeper runs", func() error {
		_, err := h.try("sh", "-c", "ls /run/eucad-sockets | grep -qv new")
		return err
	})
	before := listener()
	for _, signal := range []string{"KILL", "TERM"} {
		l.do("kill", "first", signal)
		answer := make(chan error)
		go func() {
			_, err := h.try("env", "AWS_MAX_ATTEMPTS=1", "aws", "ec2", "describe-vpcs")
			answer <- err
		}()
		h.eventually("the call waits", func() error {
			_, err := h.try("sh", "-c", "ss -Htn state established dport :8773 | grep -q .")
			return err
		})
		l.do("start", "first")
		if err := <-answer; err != nil || listener() != before {
			t.Errorf("after %s: %v; the listener is %q, and was %q", signal, err, listener(), before)
		}
	}
}
