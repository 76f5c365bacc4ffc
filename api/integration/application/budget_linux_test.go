package application

import (
	"context"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store/base/budget"
	"eucad/store/base/metric"
	"eucad/store/cloud"
)

func pipelineOf(s *servicetest.Site) *service.Handler { return s.FrontEnd().API().(*service.Handler) }

// occupy takes the first account's memory and turns until release is called.
func occupy(t testing.TB, s *servicetest.Site) (release func()) {
	var works []*budget.Work
	for n := range runtime.GOMAXPROCS(0) {
		ctx, work := pipelineOf(s).Budget.Begin(t.Context(), s.Root.Account, budget.SharedLoop)
		if works = append(works, work); n == 0 {
			s.Must(budget.Reserve(ctx, 64<<20))
		}
		s.Must(budget.Spend(ctx, time.Second))
	}
	return func() {
		for _, work := range works {
			work.End()
		}
	}
}

func TestBudgetCoversAllAPIs(t *testing.T) {
	play(t, func(s *messagingSite) {
		q, large := s.queue("q"), strings.Repeat("x", 100_000)
		s.Root.REST("s3", "PUT", "/bucket", "").OK()
		release := occupy(s.t, s.Site)
		q.send(large).Fails("RequestThrottled", "memory and CPU time")
		s.Root.Query("iam:GetUser", "UserName", large).Fails("RequestLimitExceeded")
		s.Root.Query("cloudformation:ValidateTemplate", "TemplateBody", large).Fails("Throttling")
		s.Root.REST("s3", "PUT", "/bucket?cors=", large).Fails("SlowDown")
		s.Root.REST("s3", "PUT", "/bucket/object", large).OK()
		q.send("small").OK()
		s.queueOf(s.Other, "q").send(large).OK()
		time.AfterFunc(time.Second, release)
		q.send(large).OK()

		w := httptest.NewRecorder()
		metric.Handler(func(context.Context, metric.Set) {}).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
		s.equal("the metric", strings.Contains(w.Body.String(), `throttled_total{account="`+s.Root.Account+`"} 4`), true)
	})
}

func TestBudgetCoversDeliveries(t *testing.T) {
	play(t, func(s *messagingSite) {
		p := s.topic("t")
		a, b := p.rawInbox("a"), p.rawInbox("b")
		p.call("AddPermission", "Label", "other", "AWSAccountId.member.1", s.Other.Account,
			"ActionName.member.1", "Publish").OK()
		release := occupy(s.t, s.Site)
		p.as(s.Other).publish(strings.Repeat("x", 100_000)).OK()
		sleep(5)
		s.equal("deliveries and their payloads", []int{s.rows("delivery"), s.rows("delivery_payload")}, "[2 1]")
		release()
		sleep(1)
		a.wantCounts(1, 0, 0)
		b.wantCounts(1, 0, 0)
		s.equal("payloads", s.rows("delivery_payload"), 0)
	})
}

func TestBudgetCoversMetricFilters(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		defer occupy(t, s.Site)()
		for pattern, want := range map[string]string{"%.{0,200}ERROR%": "", "%x.{0,200}ERROR%": "ThrottlingException"} {
			s.app("PutMetricFilter", "filterName", "f", "filterPattern", pattern, "metricTransformations",
				[]object{{"metricName": "m", "metricNamespace": "n", "metricValue": "1"}}).OK()
			s.put(event(0, strings.Repeat("x", 10_000)+"ERROR")).Fails(want)
		}
	})
}

func TestBudgetEndsSearchesWithTheirClients(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		s.put(event(0, "ERROR")).OK()
		release := occupy(t, s.Site)
		client, leave := context.WithCancel(t.Context())
		s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.API().ServeHTTP(w, r.WithContext(client))
		})
		var searches sync.WaitGroup
		for range 40 {
			searches.Go(func() {
				s.app("FilterLogEvents", "filterPattern", "%.*ERROR.*%").Fails("Unavailable", "connection was closed")
			})
		}
		sleep(1)
		leave()
		sleep(1)
		release()
		searches.Wait()
	})
}

func TestObjectsLeaveSpaceForOthers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=48m"); err != nil {
		tier.Missing(t, "a small file system needs root: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	s, body := newMessagingSite(t, func(o *sim.Options) { o.Config.Dir = dir }), strings.Repeat("x", 2<<20)
	s.changeAccount(func(a *cloud.Account) { a.Limits = cloud.Limits{} })
	s.Root.REST("s3", "PUT", "/mine", "").OK()
	s.Other.REST("s3", "PUT", "/theirs", "").OK()
	for key := "/mine/k"; s.Root.REST("s3", "PUT", key, body).Code() == ""; {
		key += "k"
	}
	s.Root.REST("s3", "PUT", "/mine/last", body).Fails("ServiceQuotaExceededException", "its share")
	s.Other.REST("s3", "PUT", "/theirs/k", body).OK()
	s.limit("object-gib", 1)
	s.Root.REST("s3", "PUT", "/mine/last", body).Fails("ServiceQuotaExceededException", "its share")
	s.limit("disk-share", 100)
	s.Root.REST("s3", "PUT", "/mine/last", body).OK()
}

// BenchmarkBudget compares the CPU time of ordinary calls with that in the same pipeline without a budget. It reports
// the median of short alternating turns.
func BenchmarkBudget(b *testing.B) {
	s := newMessagingSite(b)
	s.changeAccount(func(a *cloud.Account) { a.Limits.Unlimited = true })
	without := *pipelineOf(s.Site)
	without.Budget = nil
	handlers, q, body := []http.Handler{&without, pipelineOf(s.Site)}, s.queue("q"), strings.Repeat("x", 1024)
	vpc := s.Root.Query("ec2:DescribeVpcs").OK().Field("vpcId")
	used := func() float64 {
		var t unix.Timespec
		s.Must(unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t))
		return float64(t.Nano())
	}
	measure := func(name string, call func() *servicetest.Response) {
		b.Run(name, func(b *testing.B) {
			var ratios []float64
			for first := 0; b.Loop(); first = 1 - first {
				var cpu [2]float64
				for _, side := range []int{first, 1 - first} {
					s.Handler, cpu[side] = handlers[side], -used()
					for range 20 {
						call().OK()
					}
					cpu[side] += used()
				}
				ratios = append(ratios, cpu[1]/cpu[0])
			}
			slices.Sort(ratios)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ratios[len(ratios)/2], "x-without")
		})
	}
	measure("DescribeSubnets", func() *servicetest.Response { return s.Root.Query("ec2:DescribeSubnets") })
	measure("CreateTags", func() *servicetest.Response {
		return s.Root.Query("ec2:CreateTags", "ResourceId.1", vpc, "Tag.1.Key", "k")
	})
	measure("SendMessage", func() *servicetest.Response { return q.send(body) })
}
