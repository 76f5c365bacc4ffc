package channel

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"
	"uuid"
)

const (
	// ChunkSize is the largest payload of data that AWS's programs send.
	ChunkSize = 1024

	window      = 64  // messages that wait for their acknowledgement
	maxEarly    = 256 // messages that wait for an earlier one
	resendEvery = 200 * time.Millisecond
)

// A Stream is one end of a data channel. It delivers messages once and in order, although a reconnection loses some,
// and AWS's programs drop those that arrive before they are ready.
type Stream struct {
	sends string
	write func(frame []byte)
	slots chan struct{} // holds a value for each of unacknowledged

	expected int64
	early    map[int64]Message

	mu             sync.Mutex
	next           int64
	unacknowledged map[int64][]byte
}

type ack struct {
	Type       string `json:"AcknowledgedMessageType"`
	ID         string `json:"AcknowledgedMessageId"`
	Sequence   int64  `json:"AcknowledgedMessageSequenceNumber"`
	Sequential bool   `json:"IsSequentialMessage"`
}

// NewStream returns the end that sends TypeInput or TypeOutput. write may lose frames, and is called concurrently.
func NewStream(sends string, write func(frame []byte)) *Stream {
	return &Stream{sends: sends, write: write, slots: make(chan struct{}, window), unacknowledged: map[int64][]byte{},
		early: map[int64]Message{}}
}

// Send sends a message. It waits while too many are unacknowledged.
func (s *Stream) Send(ctx context.Context, payloadType uint32, payload []byte) error {
	select {
	case s.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	s.mu.Lock()
	frame := Message{Type: s.sends, Sequence: s.next, ID: uuid.New(), PayloadType: payloadType, Payload: payload}.Encode()
	s.unacknowledged[s.next] = frame
	s.next++
	s.mu.Unlock()
	s.write(frame)
	return nil
}

// Ack returns the frame that acknowledges m.
func (m Message) Ack() []byte { return Frame(TypeAck, ack{m.Type, m.ID.String(), m.Sequence, true}) }

// Receive takes each message of the other end, from one goroutine, and returns those that are now in order.
func (s *Stream) Receive(m Message) (ready []Message) {
	var a ack
	switch ahead := m.Sequence - s.expected; {
	case m.Type == TypeAck && json.Unmarshal(m.Payload, &a) == nil:
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.unacknowledged[a.Sequence] != nil {
			delete(s.unacknowledged, a.Sequence)
			<-s.slots
		}
	case m.Type != TypeInput && m.Type != TypeOutput:
	case ahead > maxEarly || ahead > 0 && len(m.Payload) > 2*ChunkSize: // it comes again
	case ahead >= 0:
		s.early[m.Sequence] = m
		fallthrough
	default:
		s.write(m.Ack())
	}
	for ; s.early[s.expected].Type != ""; s.expected++ {
		ready = append(ready, s.early[s.expected])
		delete(s.early, s.expected)
	}
	return ready
}

// Retransmit repeats the messages that stay unacknowledged for a whole period, until ctx ends.
func (s *Stream) Retransmit(ctx context.Context) {
	tick := time.NewTicker(resendEvery)
	defer tick.Stop()
	for overdue := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		s.mu.Lock()
		waiting, next := maps.Clone(s.unacknowledged), s.next
		s.mu.Unlock()
		for _, sequence := range slices.Sorted(maps.Keys(waiting)) {
			if sequence < overdue {
				s.write(waiting[sequence])
			}
		}
		overdue = next
	}
}
