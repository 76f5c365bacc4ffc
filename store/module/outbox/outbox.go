// Package outbox records an event or a notification in the transaction that changes the state that it reports, so
// that neither exists without the other. Package api/delivery moves the entries to the messages database.
package outbox

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"sync"
	"time"
	"uuid"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/events"
)

// Kind is that of entries, for store.DB.Watch.
const Kind store.Kind = "outbox_entry"

// Module is the outbox's part of the store.
var Module = store.Module{
	Name:        "outbox",
	Tables:      []store.AnyTable{entries},
	Bookkeeping: []store.Kind{Kind},
	Newest:      []store.Kind{Kind}, // a notification that was delivered is not sent again
	ARN:         func(_, _, _ string) string { return "" },
}

var entries = store.NewTable(
	store.Noun{Kind: Kind, NotForHosts: "only the front end delivers notifications", Unlisted: true},
	func(e *Entry) (id, account string) { return e.ID, e.Account },
)

// An Event goes to its account's default event bus.
type Event struct {
	Account    string
	Source     string // "aws.autoscaling"
	DetailType string
	Resources  []string `json:",omitempty"` // ARNs
	Detail     any      `json:"-"`          // encodes as a JSON object

	Time time.Time // zero for the transaction's
	Rule string    `json:",omitempty"` // the ARN of the rule whose schedule this is

	TraceHeader string `json:",omitempty"` // of the request that has caused it
}

// A Message goes to one queue or topic. Those of one source reach a target in order.
type Message struct {
	Account   string // the source's
	Service   string // "cloudwatch.amazonaws.com"
	SourceARN string
	RoleARN   string `json:",omitempty"` // that Service assumes; without one, the target's policy must allow Service
	Target    string // an ARN
	Subject   string `json:",omitempty"` // for a topic
	Body      string
	Note      string `json:",omitempty"` // for the source's own observer of the result
	Unordered bool   `json:",omitempty"` // it may overtake others, which is faster

	TraceHeader string `json:",omitempty"` // of the request that has caused it

	Origin *cloud.Origin `json:",omitempty"` // who passed the role
}

// An Entry is a stored Event or Message.
type Entry struct {
	ID      string
	Account string

	Message *Message `json:",omitempty"`

	Event   *Event `json:",omitempty"`
	EventID string `json:",omitempty"`
	Detail  string `json:",omitempty"` // the event's, encoded
}

// Emit records an event, unless its account has no rule.
func Emit(ctx context.Context, tx store.Tx, e Event) error {
	if wanted, err := tx.HasRows(ctx, events.KindRule, e.Account); !wanted {
		return err
	}
	if e.Time.IsZero() {
		e.Time = tx.Now()
	}
	entry, err := e.Entry()
	if err != nil {
		return err
	}
	return entries.Add(ctx, tx, entry)
}

// Send records a message.
func Send(ctx context.Context, tx store.Tx, m Message) error { return entries.Add(ctx, tx, m.Entry()) }

// Entry returns a new entry for e.
func (e Event) Entry() (Entry, error) {
	detail, err := json.Marshal(e.Detail)
	return Entry{ID: newID(), Account: e.Account, Event: &e, EventID: uuid.New().String(), Detail: string(detail)}, err
}

// Entry returns a new entry for m.
func (m Message) Entry() Entry { return Entry{ID: newID(), Account: m.Account, Message: &m} }

var lastID struct {
	sync.Mutex
	nanos int64
}

// newID returns ascending IDs. Unlike the values of a counter, they do not repeat after a restore.
func newID() string {
	lastID.Lock()
	defer lastID.Unlock()
	lastID.nanos = max(lastID.nanos+1, time.Now().UnixNano())
	return fmt.Sprintf("%016x%.8s", lastID.nanos, rand.Text())
}
