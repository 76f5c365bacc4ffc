package borrow

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/roles/replay/trace"
	"eucad/scripts/tier"
)

// A logged job runs from one second to another on a range of nodes.
type logged struct{ start, end, first, last int }

func writeLog(t testing.TB, jobs []logged) string {
	var text strings.Builder
	text.WriteString("JobID|Start|End|NodeList\n")
	for id, j := range jobs {
		fmt.Fprintf(&text, "%d|%d|%d|n[%d-%d]\n", id, 18e8+j.start, 18e8+j.end, j.first, j.last)
	}
	file := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func estimate(t testing.TB, file string, o Options, warmUp, eviction time.Duration) Result {
	var err error
	if o.Log, err = trace.ReadBatchLog(t.Context(), file, trace.BatchOptions{}); err != nil {
		t.Fatal(err)
	}
	r, err := Estimate(t.Context(), o, warmUp, o.Log.Duration(), eviction)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestEstimate(t *testing.T) {
	t.Parallel()
	const h = 3600
	// n1 is idle from hour 1 to 30, and n2 from 2 to 3 and from 4 to 30. The last job joins a node that is being evicted.
	file := writeLog(t, []logged{{0, h, 1, 1}, {0, 2 * h, 2, 2}, {3 * h, 4 * h, 2, 2}, {30 * h, 40 * h, 1, 2},
		{30*h + 90, 31 * h, 1, 1}})
	for _, tt := range []struct {
		maxNodes int
		warmUp   time.Duration
		want     Result
	}{
		{0, 0, Result{2, 40 * h, 56, 54.5, 0.68125, 54.5, 3, 54, 54, 5, 3, 0.175, Wait{90, 90, 180, 180, 180}}},
		{1, 0, Result{2, 40 * h, 56, 28.5, 0.35625, 28.5, 1, 28.5, 28.5, 5, 2, 0.125, Wait{54, 0, 180, 180, 180}}},
		{0, 20 * time.Hour, Result{2, 20 * h, 20, 20, 0.5, 20, 2, 20, 0, 2, 2, 0.125, Wait{135, 90, 180, 180, 180}}},
	} {
		got := estimate(t, file, Options{After: 30 * time.Minute, MaxNodes: tt.maxNodes}, tt.warmUp, 3*time.Minute)
		if got != tt.want {
			t.Errorf("at most %d nodes, warm-up %s:\ngot  %+v\nwant %+v", tt.maxNodes, tt.warmUp, got, tt.want)
		}
	}
}

// The oracle has no events: it looks at each node in each second.
func TestEstimateAgreesWithOracle(t *testing.T) {
	t.Parallel()
	const nodes, seconds = 4, 300
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		after, eviction := random.IntN(10), random.IntN(30)
		jobs := []logged{{0, 1, 0, 0}, {seconds - 1, seconds, 0, nodes - 1}}
		for range random.IntN(40) {
			start, first := random.IntN(seconds-30), random.IntN(nodes)
			jobs = append(jobs, logged{start, start + 1 + random.IntN(29), first, first + random.IntN(nodes-first)})
		}
		idle, borrowed, waits := 0, 0, make([]int, len(jobs))
		for node := range nodes {
			free, emptyAt := after, 0 // seconds without jobs or an eviction
			for now := range seconds {
				busy := false
				for n, j := range jobs {
					if node < j.first || node > j.last || now < j.start || now >= j.end {
						continue
					}
					if busy = true; free > after {
						emptyAt = now + eviction
					}
					waits[n] = max(waits[n], emptyAt-now)
				}
				if !busy {
					idle++
				}
				if free++; busy || now < emptyAt {
					free = 0
				} else if free > after {
					borrowed++
				}
			}
		}
		waited := 0
		for _, wait := range waits {
			waited += wait
		}
		r := estimate(t, writeLog(t, jobs), Options{After: time.Duration(after) * time.Second}, 0,
			time.Duration(eviction)*time.Second)
		got := fmt.Sprint(math.Round(r.IdleHours*3600), math.Round(r.BorrowedHours*3600),
			math.Round(r.Wait.Mean*float64(r.Jobs)))
		if want := fmt.Sprint(idle, borrowed, waited); got != want {
			t.Errorf("seed %d: idle, borrowed and waited seconds are %s, want %s", seed, got, want)
		}
	}
}

// BenchmarkBatchYear reads and measures a year of 5,000 nodes and five million jobs.
func BenchmarkBatchYear(b *testing.B) {
	random, jobs := rand.New(rand.NewPCG(1, 0)), make([]logged, tier.Size(50_000, 50_000, 5_000_000))
	for n := range jobs {
		start, size := random.IntN(365*24*3600), 1<<max(random.IntN(16)-9, 0)
		first := random.IntN(5001 - size)
		jobs[n] = logged{start, start + int(6000*random.ExpFloat64()), first, first + size - 1}
	}
	file := writeLog(b, jobs)
	for b.Loop() {
		if r := estimate(b, file, Options{After: 10 * time.Second}, 0, 2*time.Minute); r.Jobs != len(jobs) {
			b.Fatalf("%+v", r)
		}
	}
}
