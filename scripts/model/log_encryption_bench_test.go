package model

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// BenchmarkLogEncryption compares log groups without a KMS key with those of the last build that stored their events
// in plaintext.
func BenchmarkLogEncryption(b *testing.B) {
	current, err := testBinary()
	if err != nil {
		b.Fatal(err)
	}
	var both [2]logWriter
	for side, binary := range []string{releasedBinary(b, release{commit: "a8884737"}), current} {
		s := newSimulator(b, binary)
		both[side] = logWriter{s, newLoader(s, 0), rand.New(rand.NewPCG(1, 2))}
		both[side].addGroup("batches", 5) // too little for a chunk
		both[side].addGroup("chunks", 100)
		both[side].compact("chunks")
		both[side].addGroup("written", 0)
	}
	run := func(name string, calls int, call func(logWriter)) {
		b.Run(name, func(b *testing.B) {
			alternate(b, "µs-cpu/call", func(side int) float64 {
				w := both[side]
				w.sim.t = b
				before := w.sim.cpuTime()
				for range calls {
					call(w)
				}
				return float64((w.sim.cpuTime() - before).Microseconds()) / float64(calls)
			})
		})
	}
	for _, group := range []string{"batches", "chunks"} {
		run("tail-"+group, 5, func(w logWriter) {
			w.do("logs:GetLogEvents", "logGroupName", group, "logStreamName", "s", "limit", 100)
		})
		run("search-"+group, 5, func(w logWriter) {
			w.do("logs:FilterLogEvents", "logGroupName", group, "filterPattern", "ERROR")
		})
	}
	run("put-and-compact", 1, func(w logWriter) {
		for range 10 {
			w.put("written", 1000)
		}
		w.compact("written")
	})
	run("put-1", 30, func(w logWriter) { w.put("written", 1) })
	run("put-1000", 5, func(w logWriter) { w.put("written", 1000) })
}

type logWriter struct {
	sim *simulator
	*loader
	random *rand.Rand
}

func (w logWriter) addGroup(group string, batches int) {
	w.addLog(group, 0)
	for range batches {
		w.put(group, 1000)
	}
}

// put sends lines like a web server's.
func (w logWriter) put(group string, n int) {
	events := make([]any, n)
	for i := range events {
		events[i] = map[string]any{"timestamp": time.Now().UnixMilli(), "message": fmt.Sprintf(
			`10.0.%d.%d - - "GET /api/orders/%d HTTP/1.1" 200 %d "-" "Mozilla/5.0 (X11; Linux x86_64)" request=%016x`,
			w.random.IntN(256), w.random.IntN(256), w.random.IntN(1e6), w.random.IntN(1e4), w.random.Uint64())}
	}
	w.do("logs:PutLogEvents", "logGroupName", group, "logStreamName", "s", "logEvents", events)
}

// compact wakes the service's loop, as the deletion of a group does, and waits until a group has stopped shrinking.
func (w logWriter) compact(group string) {
	size := func() int64 {
		var out struct{ LogGroups []struct{ StoredBytes int64 } }
		w.sim.must(json.Unmarshal([]byte(w.do("logs:DescribeLogGroups", "logGroupNamePrefix", group)), &out))
		return out.LogGroups[0].StoredBytes
	}
	w.do("logs:CreateLogGroup", "logGroupName", "deleted")
	w.do("logs:DeleteLogGroup", "logGroupName", "deleted")
	for was, is := int64(-1), size(); is != was; was, is = is, size() {
		time.Sleep(200 * time.Millisecond)
	}
}
