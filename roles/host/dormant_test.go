package host

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/peer"
	"eucad/roles/plan"
)

func TestDormancy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var idle atomic.Bool
		calls := make(chan any, 10)
		ctx, stop := context.WithCancel(t.Context())
		go dormancy{idle.Load, func(d bool) { calls <- d }, func(above int) { calls <- above >> 20 }}.run(ctx)
		after := func(d time.Duration, isIdle bool, want string) {
			t.Helper()
			idle.Store(isIdle)
			time.Sleep(d)
			synctest.Wait()
			var got []string
			for len(calls) > 0 {
				got = append(got, fmt.Sprint(<-calls))
			}
			if strings.Join(got, " ") != want {
				t.Errorf("after %s with idle = %t: calls %q, want %q", d, isIdle, got, want)
			}
		}
		after(time.Hour, false, "")
		after(dormantAfter-dormancyEvery, true, "")
		after(dormancyEvery, false, "")
		after(trimAfter+trimEvery, true, "true 0 28")
		after(dormancyEvery, false, "false")
		after(trimAfter, true, "true 0")
		stop()
		after(0, true, "false") // the roles may restart in this process
	})
}

// A node that has left the gossip pool still finds a head whose address changes.
func TestDormantNodeFindsItsHead(t *testing.T) {
	t.Parallel()
	f := newFront(t)
	head := f.join(peer.Cluster, "h1", f.addr)
	head.reaches()
	n := f.join(peer.Node, "n1", head.addr)
	sees := func(want bool) {
		t.Helper()
		f.eventually(func() bool {
			return len(head.pools.Find(n.creds.Identity())) > 0 == want && len(n.pools.Members()) > 0 == want
		}, func() string { return fmt.Sprint(head.pools.Members(), n.pools.Members()) })
	}
	sees(true)
	n.pools.SetPaused(true)
	sees(false)
	n.reaches()

	head.stop()
	head.addr = freeAddr()
	head.start(plan.Hosts{Hosts: map[string]plan.Host{"n1": {Zone: "az1", Addr: n.addr.String()}}})
	n.reaches()
}
