package messaging

import (
	"strings"
	"testing"
	"time"

	"eucad/api/sqs/wire"
)

func TestInboxIsBounded(t *testing.T) {
	t.Parallel()
	x, now := &inbox{batches: map[inboxKey]batch{}}, time.Now()
	small, large, next := inboxKey{"a", "q"}, inboxKey{"b", "q"}, inboxKey{"c", "q"}
	x.put(small, []wire.Message{{Body: new("x")}}, now)
	x.batches[large] = batch{[]wire.Message{{}}, inboxBytes - 100, now.Add(inboxTime)}
	x.put(next, []wire.Message{{Body: new(strings.Repeat("x", 200))}}, now)
	for key, want := range map[inboxKey]int{small: 1, large: 0, next: 1} {
		if got := len(x.get(key, now)); got != want {
			t.Errorf("%v has %d messages, want %d", key, got, want)
		}
	}
	if got := x.get(small, now.Add(inboxTime+time.Second)); got != nil {
		t.Errorf("expired messages = %v, want none", got)
	}
}
