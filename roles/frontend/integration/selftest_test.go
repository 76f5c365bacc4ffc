package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/admin"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

type selfTestSite struct {
	*servicetest.Site
	t testing.TB
}

// newSelfTestSite has the nodes n0, n1 and so on.
func newSelfTestSite(t testing.TB, nodes int) selfTestSite {
	s := selfTestSite{servicetest.New(t), t}
	for n := range nodes {
		s.addNode(fmt.Sprint("n", n), 2048)
	}
	return s
}

func (s selfTestSite) addNode(name string, memoryMiB int) {
	_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: sim.Node(name, "test-1a",
		cloud.Capacity{CPUs: 2, MemoryMiB: memoryMiB, DiskGiB: 100}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
	s.Must(err)
}

func (s selfTestSite) post(ctx context.Context, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", path, nil))
	return w
}

// selfTest returns the last line of the response.
func (s selfTestSite) selfTest(ctx context.Context, query string) (last admin.SelfTestProgress) {
	for lines := json.NewDecoder(s.post(ctx, "/selftest?"+query+"&timeout=5m").Body); lines.More(); {
		last = admin.SelfTestProgress{}
		s.Must(lines.Decode(&last))
	}
	return last
}

// expect compares the start of each node's "NAME BOOT-STATUS: DETAIL; MIGRATION-STATUS: DETAIL".
func (s selfTestSite) expect(query string, passes bool, want ...string) {
	s.t.Helper()
	last := s.selfTest(s.t.Context(), query)
	if last.Report == nil {
		s.t.Fatal(last.Error)
	}
	var got []string
	for _, n := range last.Report.Nodes {
		boot, migration := n.Checks[0], n.Checks[len(n.Checks)-1]
		got = append(got, fmt.Sprintf("%s %s: %s; %s: %s", n.Node, boot.Status, boot.Detail, migration.Status,
			migration.Detail))
		for _, c := range n.Checks[1 : len(n.Checks)-1] {
			if c.Status != admin.CheckSkipped {
				s.t.Errorf("without a real guest, %s has %+v", n.Node, c)
			}
		}
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) || last.Report.Passed != passes || last.Report.Pending != "" {
		s.t.Errorf("with %q: passed = %v, pending = %q, nodes = %q; want %v and %q", query, last.Report.Passed,
			last.Report.Pending, got, passes, want)
	}
	s.expectNothingLeft()
}

func (s selfTestSite) expectNothingLeft() {
	s.t.Helper()
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
		accounts, err1 := store.Accounts.All(ctx, rx)
		volumes, err2 := ec2.Volumes.All(ctx, rx) // with those in the Recycle Bin
		if len(accounts) != 3 || len(volumes) > 0 {
			s.t.Errorf("left: %+v and %d volumes", accounts, len(volumes))
		}
		return errors.Join(err1, err2)
	}))
	for _, h := range s.Hosts() {
		if guests, err := h.Driver.List(s.t.Context()); err != nil || len(guests) > 0 {
			s.t.Errorf("left on a node: %v, %v", guests, err)
		}
	}
}

func TestSelfTest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSelfTestSite(t, 3)
		const moved = " passed: simulated; passed: simulated, to "
		s.expect("", true, "n0"+moved+"n1", "n1"+moved+"n2", "n2"+moved+"n0")
		if w := s.post(t.Context(), "/automation/hold"); w.Code != 200 {
			t.Fatal(w.Body)
		}
		s.expect("node=n2&node=n2", true, "n0"+moved+"n2", "n2"+moved+"n0")

		s.post(t.Context(), "/nodes/n0/cordon")
		s.addNode("small", 256)
		s.expect("", true, "n0 skipped: the node is cordoned", "n1"+moved+"n2", "n2"+moved+"n1", "small skipped: no capacity")
		s.expect("node=n0", false, "n0 skipped")
		s.expect("node=small", false, "n1 passed: simulated; skipped: the zone has no other", "small skipped")

		s.Host("n1").Driver.FailStarts(1000, errors.New("no KVM"))
		s.Host("n2").CutFrontEnd(true)
		s.expect("node=n1&node=n2", false, "n1 failed: the guest did not start", "n2 failed: the node is unreachable")

		for query, want := range map[string]string{"node=n9": "no node", "timeout=1s": "from 1m"} {
			if err := s.selfTest(t.Context(), query).Error; err == nil || !strings.Contains(err.Message, want) {
				t.Errorf("with %s: %v, want %q", query, err, want)
			}
		}
	})
}

func TestSelfTestLosesNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSelfTestSite(t, 3)
		s.Host("n0").Driver.SetDelays(20*time.Second, 0)
		time.AfterFunc(5*time.Second, func() {
			s.post(t.Context(), "/nodes/n1/cordon")
			s.Host("n2").CutFrontEnd(true)
		})
		report := s.selfTest(t.Context(), "").Report
		const volume = 3
		if report.Summary != "nodes: 1 passed, 1 failed, 1 not tested" || report.Pending == "" ||
			!strings.Contains(report.Nodes[2].Checks[volume].Detail, "unreachable") {
			t.Errorf("%+v", report)
		}
		s.Host("n2").CutFrontEnd(false)
		time.Sleep(time.Minute)
		s.expectNothingLeft()
	})
}

func TestSelfTestIsInterrupted(t *testing.T) {
	t.Parallel()
	for _, crash := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSelfTestSite(t, 2)
			s.Host("n1").Driver.SetDelays(20*time.Second, 0)
			s.Host("n0").Driver.SetDelays(0, time.Hour) // the test guest ignores the power button
			ctx, interrupt := context.WithCancel(t.Context())
			go s.selfTest(ctx, "")
			time.Sleep(5 * time.Second)
			if err := s.selfTest(t.Context(), "").Error; err == nil || !strings.Contains(err.Message, "Another self-test") {
				t.Errorf("a second test: %v", err)
			}
			if guests, _ := s.Host("n0").Driver.List(ctx); len(guests) != 1 {
				t.Errorf("n0 has %v", guests)
			}
			if crash {
				s.Must(s.Stop())
				s.Must(s.Start(t.Context()))
			}
			interrupt()
			time.Sleep(time.Minute)
			s.expectNothingLeft()
		})
	}
}

func BenchmarkSelfTest(b *testing.B) {
	sites := []selfTestSite{newSelfTestSite(b, 10), newSelfTestSite(b, 100)}
	var took [2]time.Duration
	for b.Loop() {
		for n, s := range sites {
			start := time.Now()
			if last := s.selfTest(b.Context(), ""); last.Report == nil || !last.Report.Passed || last.Report.Pending != "" {
				b.Fatalf("%+v, %v", last.Report, last.Error)
			}
			took[n] += time.Since(start)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took[1].Seconds()/float64(b.N), "s")
	b.ReportMetric(float64(took[1])/float64(took[0]), "x-10")
}
