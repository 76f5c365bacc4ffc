package ec2_test

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/sql/postgres/pgtest"
)

// onBothEngines reports a rate on SQLite, and then on PostgreSQL with a synchronous standby.
func onBothEngines(b *testing.B, rate func(b *testing.B, engine func(*sim.Options)) float64) {
	var floor float64
	b.Run("sqlite", func(b *testing.B) { floor = rate(b, func(o *sim.Options) { o.Config.Database = "" }) })
	b.Run("postgres", func(b *testing.B) {
		got := rate(b, func(o *sim.Options) { o.Config.Database = pgtest.ReplicatedURL(b) })
		if floor > 0 {
			b.ReportMetric(got/floor, "x-sqlite")
		}
	})
}

// BenchmarkPostgresLaunches compares the durable launches a second of 8 clients.
func BenchmarkPostgresLaunches(b *testing.B) {
	onBothEngines(b, func(b *testing.B, engine func(*sim.Options)) float64 {
		benchRunInstances(b, 2, 0, engine)
		return float64(b.N) / b.Elapsed().Seconds()
	})
}

// BenchmarkPostgresDescribe compares DescribeInstances of 100 instances, of which one changes before every tenth call.
func BenchmarkPostgresDescribe(b *testing.B) {
	onBothEngines(b, func(b *testing.B, engine func(*sim.Options)) float64 {
		c, handler := benchSite(b, 100, engine)
		srv := httptest.NewServer(handler)
		defer srv.Close()
		const form = "Action=DescribeInstances&Version=2016-11-15"
		req := signed(b, srv.URL, form)
		do(b, req, form)
		var took time.Duration
		for n := 0; b.Loop(); n++ {
			if n%10 == 0 {
				tag := cloud.Tag{ResourceID: c.random["i-#one"], Key: "n", Value: fmt.Sprint(n)}
				c.write(func(tx store.Tx) error { return tx.PutTag(c.ctx(), c.account["alice"], tag) })
			}
			start := time.Now()
			do(b, req, form)
			took += time.Since(start)
		}
		rate := float64(b.N) / took.Seconds()
		b.ReportMetric(rate, "describes/s")
		return rate
	})
}
