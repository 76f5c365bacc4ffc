package growth

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"eucad/store/sql/sqlite"
)

// Growth below these amounts is noise, such as a few rows more or a buffer that no pool had.
const (
	spareSteps = 100
	spareBytes = 48 << 10
)

// A cost is that of one probe, with the background work that it starts at once.
type cost struct {
	answer
	steps     map[string]int // by statement
	allocated int            // bytes, of reads only: they show work on rows that are in memory
}

func measure(p probe) cost {
	c := cost{steps: map[string]int{}}
	var mu sync.Mutex
	synctest.Wait()
	defer sqlite.Trace(func(query string, steps int) {
		mu.Lock()
		defer mu.Unlock()
		c.steps[query] += steps
	})()
	a := p.send()
	synctest.Wait()
	c.answer = a
	return c
}

func measureWrite(p probe) cost {
	time.Sleep(250 * time.Millisecond) // loops that rest after a pass are ready again
	return measure(p)
}

// measureRead takes the least of several allocations, because the garbage collector empties pools at any time.
func measureRead(p probe) cost {
	var c cost
	least := allocation(func() { c = measure(p) })
	for try := 0; try < 2 && least > spareBytes; try++ {
		least = min(least, allocation(func() { p.send() }))
	}
	c.allocated = least
	return c
}

func allocation(do func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// growth describes how a probe's cost exceeds its limit in the large cloud, or returns "". An exception can name a
// statement, or "PROBE: STATEMENT".
func growth(name string, small, large cost, accepted exceptions) string {
	if small.steps == nil || small.code != large.code {
		return "" // the two clouds did different things
	}
	limit := 2 * max(1, float64(large.bytes)/float64(max(small.bytes, 1)))
	var findings []string
	for _, query := range slices.Sorted(maps.Keys(large.steps)) {
		was, is, text := small.steps[query], large.steps[query], strings.Join(strings.Fields(query), " ")
		if float64(is) > limit*float64(was)+spareSteps && !accepted.has(text) && !accepted.has(name+": "+text) {
			findings = append(findings, fmt.Sprintf("%d to %d steps: %s", was, is, text))
		}
	}
	if findings == nil && float64(large.allocated) > limit*float64(small.allocated)+spareBytes {
		return fmt.Sprintf("%d to %d KiB allocated", small.allocated>>10, large.allocated>>10)
	}
	return strings.Join(findings, "\n")
}
