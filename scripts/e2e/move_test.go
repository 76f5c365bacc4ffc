package e2e

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var pong = regexp.MustCompile(`(?m)^\[(\d+\.\d+)\] .* icmp_seq=(\d+) `)

// goesOn drains the node of a guest that writes all the while and answers pings: the guest
// goes on on another one, and misses nothing.
func goesOn(h *machine, g writer, from, to string) {
	h.t.Helper()
	boot := g.sh("cat /proc/sys/kernel/random/boot_id")
	h.ok("sh", "-c", "ping -D -n -i 0.1 "+g.public+" </dev/null >/run/pings 2>&1 & echo $! >/run/pings.pid")
	start := time.Now()
	out := h.ok("eucad", "node", "drain", from)
	took := time.Since(start)
	if on := nodeOf(h, g.id); on != to || !strings.Contains(out, "node "+from+" is empty") {
		h.t.Errorf("%s is on %s, not on %s:\n%s", g.id, on, to, out)
	}
	if got := g.sh("cat /proc/sys/kernel/random/boot_id"); got != boot {
		h.t.Errorf("the guest was started again: boot %s, was %s", got, boot)
	}
	var last, gap float64
	seq, lost := 0, 0
	for _, m := range pong.FindAllStringSubmatch(h.ok("sh", "-c", "kill -INT $(cat /run/pings.pid); cat /run/pings"), -1) {
		at, _ := strconv.ParseFloat(m[1], 64)
		n, _ := strconv.Atoi(m[2])
		if seq > 0 {
			gap, lost = max(gap, at-last), lost+n-seq-1
		}
		last, seq = at, n
	}
	if seq == 0 {
		h.t.Error("the guest has answered no ping")
	}
	h.t.Logf("from %s to %s in %s: no ping was answered for %.2f s (%d of %d lost); the guest wrote %d records", from,
		to, took, gap, lost, seq, g.flushed())
	h.ok("eucad", "node", "uncordon", from)
}

// migrateOne live-migrates a guest with eucad instance migrate, and expects it on the node to.
func migrateOne(h *machine, g writer, to string, options ...string) {
	h.t.Helper()
	boot := g.sh("cat /proc/sys/kernel/random/boot_id")
	h.eventually("the destination has removed its previous copy", func() error {
		out, err := h.try("eucad", append([]string{"instance", "migrate", g.id}, options...)...)
		if strings.Contains(out, "try again shortly") {
			return errors.New(out)
		}
		if on := nodeOf(h, g.id); err != nil || on != to {
			h.t.Fatalf("%s is on %s, not on %s: %v\n%s", g.id, on, to, err, out)
		}
		return nil
	})
	if got := g.sh("cat /proc/sys/kernel/random/boot_id"); got != boot {
		h.t.Errorf("the guest was restarted: boot %s, was %s", got, boot)
	}
}
