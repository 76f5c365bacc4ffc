package linux_test

import (
	"strings"
	"testing"
)

func TestDetachedTapStaysWhileOpen(t *testing.T) {
	h := site(t, 1, 0)[0]
	p := port(1, 10)
	h.apply(vpc("vpc-1", p))
	slow := h.boot(p)
	taps := func(want, wantUp int) {
		t.Helper()
		all := h.inside("vpc-1", "ip -o link show type tun")
		if strings.Count(all, " mtu ") != want || strings.Count(all, ",UP") != wantUp {
			t.Fatalf("want %d taps, %d of them up:\n%s", want, wantUp, all)
		}
	}
	h.apply(vpc("vpc-1"))
	taps(1, 0)

	h.apply(vpc("vpc-1", p))
	if _, err := h.boot(p).get("GET", "http://169.254.169.254/"); err != nil {
		t.Errorf("the port's next guest has no network: %v", err)
	}
	h.Close()
	h.open()
	h.apply(vpc("vpc-1", p))
	taps(2, 1)

	slow.off()
	h.apply(vpc("vpc-1", p))
	taps(1, 1)
}
