package lead

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"syscall"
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

// BenchmarkTakeover measures the longest time from SIGKILL of the leader's process until a standby answers.
func BenchmarkTakeover(b *testing.B) {
	s := newSite(b)
	standby := s.startServers(false, "a")[0]
	await := func(done func() bool) {
		for began := time.Now(); !done(); time.Sleep(10 * time.Millisecond) {
			if time.Since(began) > time.Minute {
				b.Fatal("no progress for a minute")
			}
		}
	}
	var longest time.Duration
	for n := 0; b.Loop(); n++ {
		name := fmt.Sprint("b", n)
		leader := exec.Command(os.Args[0], "-test.run", "^TestFrontEndProcess$")
		leader.Env = append(os.Environ(), processVariable+"="+strings.Join([]string{s.url, s.dir, name, standby.ip}, "\n"))
		leader.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		s.must(leader.Start())
		kill := func() { leader.Process.Kill(); leader.Wait() }
		b.Cleanup(kill)
		await(func() bool { _, err := standby.admin.Handover(b.Context(), name); return err == nil })
		s.expect(standby.ec2("Action=DescribeInstances"), 200, "")
		time.Sleep(2*beatEvery + rand.N(renewEvery)) // to any point between two heartbeats
		if l := standby.router.current().leader; l == nil || l.Holder != name {
			b.Fatal("the other process does not lead")
		}

		began := time.Now()
		kill()
		await(func() bool { return standby.ec2("Action=DescribeInstances").ok() })
		longest = max(longest, time.Since(began))
	}
	b.ReportMetric(longest.Seconds(), "s-takeover")
}

const processVariable = "EUCAD_TEST_FRONT_END"

// TestFrontEndProcess is the process that BenchmarkTakeover kills.
func TestFrontEndProcess(t *testing.T) {
	args := strings.Split(os.Getenv(processVariable), "\n")
	if len(args) == 1 {
		return
	}
	s, name, ip := &site{t: t, url: args[0], dir: args[1]}, args[2], args[3]
	s.seeded.Do(func() {})
	c := s.config(name)
	c.Listen, c.PeerListen = ip+":18783", ip+":18784"
	s.must(Run(t.Context(), c, s.options(name)))
}
