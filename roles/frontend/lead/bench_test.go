package lead

import (
	"context"
	"testing"
	"time"
)

// BenchmarkForward compares calls through a standby with calls to the leader, in turns, by one client over TLS.
func BenchmarkForward(b *testing.B) {
	s := newSite(b)
	servers := s.startServers(true, "a", "b")
	_, launched := servers[0].launch("")
	s.expect(launched, 200, "")
	s.expect(servers[0].s3("PUT", "/bucket", nil), 200, "")
	large := randomBytes(8 << 20)
	s.expect(servers[0].s3("PUT", "/bucket/large", large), 200, "")
	s.expect(servers[0].s3("PUT", "/bucket/small", large[:4<<10]), 200, "")
	for _, kind := range []struct {
		name string
		call func(client) answer
	}{
		{"DescribeInstances", func(c client) answer { return c.ec2("Action=DescribeInstances") }},
		{"GetObject4KiB", func(c client) answer { return c.s3("GET", "/bucket/small", nil) }},
		{"GetObject8MiB", func(c client) answer { return c.s3("GET", "/bucket/large", nil) }},
	} {
		b.Run(kind.name, func(b *testing.B) {
			var took [2]time.Duration
			for b.Loop() {
				for n, v := range servers {
					began := time.Now()
					if a := kind.call(v.client); !a.ok() {
						b.Fatal(a)
					}
					took[n] += time.Since(began)
				}
			}
			b.ReportMetric(float64(took[1].Microseconds())/float64(b.N), "µs-forwarded")
			b.ReportMetric(float64(took[1])/float64(took[0]), "x-direct")
		})
	}
}

// BenchmarkHandover measures the longest call of a client of a third front end, while the lead changes hands.
func BenchmarkHandover(b *testing.B) {
	s := newSite(b)
	servers := s.startServers(true, "a", "b", "c")
	var longest time.Duration
	for n := 1; b.Loop(); n++ {
		done := make(chan error, 1)
		go func() { _, err := servers[2].admin.Handover(context.Background(), names[n%2]); done <- err }()
		for len(done) == 0 {
			began := time.Now()
			s.expect(servers[2].ec2("Action=DescribeInstances"), 200, "")
			longest = max(longest, time.Since(began))
		}
		s.must(<-done)
	}
	b.ReportMetric(longest.Seconds(), "s-longest-call")
}

// BenchmarkTakeover measures the time from the leader's loss of its database until a standby answers.
func BenchmarkTakeover(b *testing.B) {
	s := newSite(b)
	servers := s.startServers(true, "a", "b")
	var longest time.Duration
	for n := 0; b.Loop(); n++ {
		leader, standby := servers[n%2], servers[(n+1)%2]
		began := time.Now()
		leader.database.SetCut(true)
		for standby.router.current().term == nil || !standby.ec2("Action=DescribeInstances").ok() {
			sleep(b.Context(), retryEvery, nil)
		}
		longest = max(longest, time.Since(began))
		leader.database.SetCut(false)
	}
	b.ReportMetric(longest.Seconds(), "s-takeover")
}
