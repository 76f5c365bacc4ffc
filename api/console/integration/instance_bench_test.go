package integration

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

// zones returns those besides test-1a that the default VPC has subnets for. Each subnet has 4,091 addresses.
func zones() (names []string) {
	for letter := 'b'; letter <= 'p'; letter++ {
		names = append(names, "test-1"+string(letter))
	}
	return names
}

// BenchmarkList loads the list of an account with 10,000 instances and that of one with 100, in turns.
// x-100 is the ratio of their median times. Both show 50 rows.
func BenchmarkList(b *testing.B) {
	s := newSite(b, zones()[:2]...).addImage(b)
	for n := range 100 {
		s.run(s.Root, 100, fmt.Sprint("web-", n*37%100), "Placement.AvailabilityZone", "test-1"+string(rune('a'+n%3)))
		s.run(s.Other, 1, fmt.Sprint("web-", n*37%100))
	}
	s.awaitLaunches(s.Root)
	s.awaitLaunches(s.Other)
	browsers := []*consoletest.Browser{s.Login(s.Root), s.Login(s.Other)}
	for _, view := range [][2]string{{"default", ""}, {"search", "?q=web"}, {"sort", "?sort=name"}} {
		b.Run(view[0], func(b *testing.B) {
			var times [2][]time.Duration
			for b.Loop() {
				for n, browser := range browsers {
					start := time.Now()
					w := browser.Send(http.MethodGet, "/instances"+view[1], nil)
					times[n] = append(times[n], time.Since(start))
					if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "1–50 of 100") {
						b.Fatalf("%d %s", w.Code, w.Body)
					}
				}
			}
			large, small := median(times[0]), median(times[1])
			b.ReportMetric(large.Seconds()*1000, "ms")
			b.ReportMetric(float64(large)/float64(small), "x-100")
		})
	}
}

func median(times []time.Duration) time.Duration {
	slices.Sort(times)
	return times[len(times)/2]
}

func (s *site) awaitLaunches(c *servicetest.Client) {
	for c.Query("ec2:DescribeInstances", "Filter.1.Name", "instance-state-name", "Filter.1.Value.1", "pending",
		"MaxResults", "5").OK().Field("instanceId") != "" {
		time.Sleep(100 * time.Millisecond)
	}
}

// BenchmarkOpenPages launches instances as fast as 8 clients can, with 100 open lists and with none, in turns.
// x-none is the ratio of the rates. Pages of the launching account cost more: the API reads every new instance.
func BenchmarkOpenPages(b *testing.B) {
	for _, name := range []string{"other-account", "same-account"} {
		b.Run(name, func(b *testing.B) {
			s := newSite(b, zones()...).addImage(b)
			viewer := map[string]*servicetest.Client{"other-account": s.Other, "same-account": s.Root}[name]
			s.run(viewer, 100, "web")
			browser := s.Login(viewer)
			launches := map[bool]int64{}
			var updates atomic.Int64
			order := []bool{false, true}
			for b.Loop() {
				for _, open := range order {
					rendered := poll(b.Context(), b, browser, "") // brings the API's view of the instances up to date
					ctx, cancel := context.WithTimeout(b.Context(), turn)
					var pages sync.WaitGroup
					for n := 0; open && n < openPages; n++ {
						pages.Go(func() { keepOpen(ctx, b, browser, rendered, pollInterval*time.Duration(n)/openPages, &updates) })
					}
					launches[open] += s.launchUntil(ctx, b)
					cancel()
					pages.Wait()
				}
				slices.Reverse(order) // the store grows, which must favour neither
			}
			b.ReportMetric(float64(launches[true])/float64(launches[false]), "x-none")
			b.ReportMetric(float64(launches[true])/turn.Seconds()/float64(b.N), "launches/s")
			b.ReportMetric(float64(updates.Load())/turn.Seconds()/float64(b.N), "updates/s")
		})
	}
}

const (
	openPages    = 100
	pollInterval = 2 * time.Second // as in the template "main"
	turn         = pollInterval
)

// launchUntil returns how many launches were answered before ctx ended.
func (s *site) launchUntil(ctx context.Context, b *testing.B) int64 {
	var sent, launches atomic.Int64
	all := append(zones(), "test-1a") // one subnet would run out of addresses
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			for ctx.Err() == nil {
				r := s.Root.Query("ec2:RunInstances", "ImageId", s.image, "InstanceType", "t2.nano", "MinCount", "1",
					"MaxCount", "1", "Placement.AvailabilityZone", all[sent.Add(1)%int64(len(all))])
				if r.Status != http.StatusOK {
					b.Error(r.Body)
					return
				}
				if ctx.Err() == nil {
					launches.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return launches.Load()
}

// keepOpen polls as static/console.js does, from a delay on and until ctx ends.
func keepOpen(
	ctx context.Context, b *testing.B, browser *consoletest.Browser, rendered string, delay time.Duration,
	updates *atomic.Int64,
) {
	for ; ; delay = pollInterval {
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
		if next := poll(ctx, b, browser, rendered); next != rendered {
			rendered = next
			updates.Add(1)
		}
	}
}

var renderedAttribute = regexp.MustCompile(`data-rendered="(\d+)"`)

// poll asks for a newer list than that of rendered, and returns when the list that it then has was rendered.
func poll(ctx context.Context, b *testing.B, browser *consoletest.Browser, rendered string) string {
	w := browser.SendContext(ctx, http.MethodGet, "/instances", nil, "Hx-Request", "true", "Console-Rendered", rendered)
	if m := renderedAttribute.FindSubmatch(w.Body.Bytes()); m != nil {
		return string(m[1])
	}
	if w.Code != http.StatusNoContent && ctx.Err() == nil {
		b.Errorf("%d %s", w.Code, w.Body)
	}
	return rendered
}
