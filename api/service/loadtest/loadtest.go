// Package loadtest has costly inputs that are within all stated limits, and measures the memory that they take.
package loadtest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"sync"
	"testing"
	"time"
)

// Resources for Template.
const (
	Handle  = `{"Type": "AWS::CloudFormation::WaitConditionHandle"}`
	Waiting = `{"Type": "AWS::CloudFormation::WaitCondition", "CreationPolicy": {"ResourceSignal": {"Timeout": "PT1H"}}}`
)

// list formats the numbers below n, with commas between them.
func list(n int, format string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(items, ", ")
}

// Template returns JSON with the resource R, and with mappings of 30 × 8 values, which take 5 KB each.
func Template(resource string, mappings int) string {
	mapping := list(30, `"key%d": {`+list(8, `"name%d": "value-%[1]d"`)+`}`)
	return `{"Resources": {"R": ` + resource + `}, "Mappings": {` + list(mappings, `"M%d": {`+mapping+`}`) + `}}`
}

// YAML returns a template that only the YAML parser reads.
func YAML(template string) string { return "---\n" + template }

// Parent returns a template with n nested stacks.
func Parent(url string, n int) string {
	return `{"Resources": {` +
		list(n, `"S%d": {"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": "`+url+`"}}`) + `}}`
}

// Wildcards returns an event pattern with 100 wildcards, which does not match Array.
func Wildcards() string { return `{"detail": {"a": [` + list(100, `{"wildcard": "*x%d*"}`) + `]}}` }

// Array returns an event's detail with n strings.
func Array(n int) string { return `{"a": [` + list(n, `"value-%d"`) + `]}` }

// AtOnce calls do n times concurrently.
func AtOnce(n int, do func()) {
	var all sync.WaitGroup
	for range n {
		all.Go(do)
	}
	all.Wait()
}

// LiveMemory returns the bytes of the heap and stacks after garbage collection.
func LiveMemory() float64 {
	var m runtime.MemStats
	for range 4 { // finalizers run, and stacks shrink by half each time
		time.Sleep(time.Second)
		runtime.GC()
	}
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// LimitHeap fails a test during which the live heap grows by more than so many MiB. The test must not be parallel.
// Call it outside virtual time.
func LimitHeap(t *testing.T, mib int64) {
	live := func() int64 {
		sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(sample)
		return int64(sample[0].Value.Uint64() >> 20)
	}
	percent := debug.SetGCPercent(50)
	runtime.GC()
	before, peak := live(), int64(0)
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for ticks := time.Tick(5 * time.Millisecond); t.Context().Err() == nil; <-ticks {
			peak = max(peak, live()-before)
		}
	})
	t.Cleanup(func() {
		sampling.Wait()
		debug.SetGCPercent(percent)
		if t.Logf("the heap grew by %d MiB", peak); peak > mib {
			t.Errorf("want at most %d MiB", mib)
		}
	})
}
