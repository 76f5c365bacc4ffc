package model

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/roles/plan"
	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

// TestGatewayPowerLoss has real processes replace a gateway whose host is silent, first one that also leads. It logs
// how long that takes, up to the decision: their networks are simulated.
func TestGatewayPowerLoss(t *testing.T) {
	tier.Require(t, tier.Long)
	if !inOwnNetwork(t) {
		return
	}
	database := pgtest.URL(t) // first, so that it outlives the hosts
	c := newThreeHosts(t)
	c.hosts[0].args = append(c.hosts[0].args, "--database", database)
	c.start(c.hosts[0])
	c.account("admin")
	for _, p := range c.hosts[1:] {
		c.must(os.WriteFile(c.path("token"), []byte(c.eucad("token", "create", "--role", "frontend")), 0o600))
		args := p.args
		p.args = append(slices.Clone(args), "--join", c.subnet+"1:18774", "--token", c.path("token"))
		c.start(p)
		p.args = args // a restart with a token would join again
	}
	c.awaitAll()
	for _, leads := range []bool{true, false} {
		old := c.awaitGateway(-1)
		c.front = c.hosts[(old+1)%3]
		if !leads {
			c.try("frontend", "handover", c.front.name) // it may lead already
		}
		time.Sleep(plan.GatewayAfter) // a head that has just started allows for long leases

		heal := dropPackets(t, fmt.Sprint(c.subnet, old+1), "1-65535")
		began := time.Now()
		c.hosts[old].stop(syscall.SIGKILL)
		c.awaitGateway(old)
		t.Logf("RESULT with the leader: %v; another gateway after %.1f s", leads, time.Since(began).Seconds())
		heal()
		c.start(c.hosts[old])
		c.awaitAll()
	}
}

// awaitGateway returns the index of the gateway, once that differs from not.
func (c *threeHosts) awaitGateway(not int) (at int) {
	c.t.Helper()
	api := admin.NewClient(c.front.dir)
	c.await("another gateway is named", func() error {
		var cloud admin.Cloud
		err := api.Call(c.t.Context(), "GET", "/cloud", &cloud)
		for _, h := range cloud.Hosts {
			at = slices.IndexFunc(c.hosts, func(p *process) bool { return p.name == h.Name })
			if h.Gateway && at != not {
				return nil
			}
		}
		return errors.Join(err, errors.New("none is"))
	})
	return at
}
