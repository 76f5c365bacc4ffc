package messaging

import (
	"maps"
	"slices"
	"sync"
	"time"

	"eucad/api/console/page"
	"eucad/api/protocol"
	"eucad/api/sqs/wire"
)

const (
	inboxTime  = 15 * time.Minute
	inboxBytes = 64 << 20 // of all sessions; one batch has up to 10 MiB
)

// An inbox keeps the messages that each session has last received from a queue. Receiving hides them and counts as a
// delivery, so the page that shows them cannot ask for them again.
type inbox struct {
	mu      sync.Mutex
	batches map[inboxKey]batch
}

type inboxKey struct{ session, queue string }

type batch struct {
	messages []wire.Message
	bytes    int
	expires  time.Time
}

func keyOf(r *page.Request) inboxKey { return inboxKey{r.Session.ID, r.Value("name")} }

// put drops the largest batches to stay within inboxBytes, so that one tenant's large messages do not displace the
// small ones of others.
func (x *inbox) put(key inboxKey, messages []wire.Message, now time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.batches, key)
	added := batch{messages, len(protocol.EncodeJSON(&wire.ReceiveMessageOutput{Messages: messages})), now.Add(inboxTime)}
	maps.DeleteFunc(x.batches, func(_ inboxKey, b batch) bool { return now.After(b.expires) })
	total := added.bytes
	for _, b := range x.batches {
		total += b.bytes
	}
	for total > inboxBytes && len(x.batches) > 0 {
		largest := slices.MaxFunc(slices.Collect(maps.Keys(x.batches)),
			func(a, b inboxKey) int { return x.batches[a].bytes - x.batches[b].bytes })
		total -= x.batches[largest].bytes
		delete(x.batches, largest)
	}
	x.batches[key] = added
}

// get returns a read-only slice.
func (x *inbox) get(key inboxKey, now time.Time) []wire.Message {
	x.mu.Lock()
	defer x.mu.Unlock()
	if b := x.batches[key]; !now.After(b.expires) {
		return b.messages
	}
	return nil
}

// remove forgets the messages that match.
func (x *inbox) remove(key inboxKey, match func(wire.Message) bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if b, ok := x.batches[key]; ok {
		b.messages = slices.DeleteFunc(slices.Clone(b.messages), match)
		x.batches[key] = b
	}
}
