// Package delivery sends the notifications of all services: SNS's messages, EventBridge's events, and those of
// lifecycle hooks, alarms and buckets.
//
// A delivery is a sealed row in the messages database until it succeeds or is given up. It gets there from Enqueue,
// or from the outbox of another database (outbox.go). Each target has a lane with its own worker (lane.go), so a slow
// one delays no other. An attempt acts as the source's service principal or role (attempt.go).
//
// Queues and topics are in the same database, and end a delivery in the commit that takes its message (Complete).
// Other targets can get a message again after a crash.
package delivery

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	pending "eucad/store/module/delivery"
	"eucad/store/module/outbox"
	"eucad/store/traffic"
)

// A Delivery is one message on its way to one target.
type Delivery struct {
	Account   string // the source's
	Service   string // "sns.amazonaws.com"
	SourceARN string
	RoleARN   string `json:",omitempty"` // that Service assumes; without one, the target's policy must allow Service

	Origin *cloud.Origin `json:",omitempty"` // who passed the role

	Target string // an ARN, or whatever the Sender understands
	Kind   string `json:",omitempty"` // names the Sender; "" for the service in Target's ARN
	Order  string `json:",omitempty"` // if set, deliveries with the same Target and Order are sent in order

	Subject, Body          string               `json:",omitempty"`
	Attributes             map[string]Attribute `json:",omitempty"` // for a queue or a topic
	TraceHeader            string               `json:",omitempty"`
	Group, DeduplicationID string               `json:",omitempty"` // for a FIFO target
	Note                   []byte               `json:",omitempty"` // for the source's Sender and observer

	Retries    *int64        `json:",omitempty"` // nil for no limit
	MaxAge     time.Duration `json:",omitempty"` // 0 for a day, but at least one attempt
	Rate       int           `json:",omitempty"` // attempts per second; 0 for no limit
	DeadLetter string        `json:",omitempty"` // a queue's ARN

	// Explain adds EventBridge's attributes to a dead letter.
	Explain bool `json:",omitempty"`

	// DryRun makes Send only ask a function whether it would take the call.
	DryRun bool `json:"-"`

	// The queue sets these.
	ID       string
	Created  time.Time
	Attempts int        `json:"-"` // that have failed
	Payload  payloadRef `json:",omitzero"`
	Notice   bool       `json:",omitempty"` // it stems from the cloud itself; see traffic.AsNotice
}

// An Attribute is one of SQS's message attributes.
type Attribute struct {
	Type, Value string
	Binary      []byte `json:",omitempty"`
}

// A Sender makes one attempt, within its own time limit. Its context has the delivery's principal.
//
// A cloud.Fault is final, unless it reports a limit or an outage. Other errors are retried. RetryAfter, Permanent and
// ErrObsolete override that.
type Sender = func(context.Context, *Delivery) error

// A Result is how a delivery ended.
type Result struct {
	Err           error
	DeadLettered  bool
	DeadLetterErr error
}

// A Queue runs deliveries. Services call Register, Observe and RouteWith before its loops start.
type Queue struct {
	deps      service.Deps
	messages  *traffic.DB
	senders   map[string]Sender
	observers map[string]func(context.Context, *Delivery, Result)
	route     Router
	lanes     lanes

	delayed sync.Map // by account, the last retry that noteDelay has stored
}

// New returns a Queue that can send to queues, topics and functions.
func New(d service.Deps, messages *traffic.DB) *Queue {
	q := &Queue{deps: d, messages: messages, observers: map[string]func(context.Context, *Delivery, Result){}}
	q.senders = map[string]Sender{"sqs": q.sendToQueue, "sns": q.sendToTopic, "lambda": q.sendToFunction}
	q.lanes = lanes{clock: d.DB.Clock(), wake: make(chan struct{}, 1), all: map[pending.Lane]*lane{},
		pools: map[poolKey]*pool{}}
	return q
}

// Register adds the Sender of a Kind.
func (q *Queue) Register(kind string, send Sender) { q.senders[kind] = send }

// Observe calls f when a delivery of a service principal, or of any for "*", has ended. A crash can skip the call.
func (q *Queue) Observe(principal string, f func(context.Context, *Delivery, Result)) {
	q.observers[principal] = f
}

func (q *Queue) report(ctx context.Context, d *Delivery, r Result) {
	for _, principal := range []string{d.Service, "*"} {
		if f := q.observers[principal]; f != nil {
			f(ctx, d, r)
		}
	}
}

// Loops returns the loops that send deliveries, and that empty the store's outbox.
func (q *Queue) Loops() []service.Loop {
	return []service.Loop{
		{Name: "deliveries", Until: whenWoken(q.dispatch), Wake: q.lanes.wake},
		q.Drain(noticeOutbox, outbox.In(q.deps.DB), q.deps.DB.Watch(outbox.Kind)),
	}
}

// maxPending bounds the bytes of an account's deliveries.
const maxPending = 512 << 20

// ErrFull says that an account has too many pending deliveries.
var ErrFull = errors.New("the account has too many pending deliveries")

const sealLabel = "delivery"

func (d *Delivery) unseal(db *store.DB, body []byte) error {
	text, err := db.Unseal(body, sealLabel)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, d)
}

// EachPending calls fn for all pending deliveries but the unreadable ones, which their lanes drop.
func EachPending(db *store.DB, rx traffic.Rx, fn func(*Delivery)) error {
	detached := map[string][]Delivery{}
	err := pending.EachBody(rx, func(body []byte) {
		switch d := new(Delivery); {
		case d.unseal(db, body) != nil:
		case d.Payload.ID != "":
			detached[d.Payload.ID] = append(detached[d.Payload.ID], *d)
		default:
			fn(d)
		}
	})
	for _, sharing := range detached {
		content := sharing[0]
		if err := content.attach(db, rx); errors.Is(err, errPayload) {
			continue
		} else if err != nil {
			return err
		}
		for _, d := range sharing {
			d.Body, d.Note = content.Body, content.Note
			fn(&d)
		}
	}
	return err
}

// Enqueue adds deliveries, which start when tx commits.
func (q *Queue) Enqueue(tx traffic.Tx, all ...Delivery) error {
	for account, own := range byAccount(all) {
		if err := q.enqueue(tx, account, maxPending, own); err != nil {
			return err
		}
	}
	return nil
}

func byAccount(all []Delivery) map[string][]Delivery {
	groups := map[string][]Delivery{}
	for _, d := range all {
		groups[d.Account] = append(groups[d.Account], d)
	}
	return groups
}

func (q *Queue) enqueue(tx traffic.Tx, account string, limit int64, all []Delivery) error {
	rows, size, large := make([]pending.New, len(all)), int64(0), payloads{}
	for i, d := range all {
		d.ID, d.Created, d.Notice = protocol.NewID(), tx.Now(), tx.IsNotice()
		large.detach(&d)
		text, err := json.Marshal(d)
		if err != nil {
			return err
		}
		if size += int64(len(text) + d.Payload.size()); size > limit {
			return ErrFull
		}
		rows[i] = pending.New{Lane: d.lane(), Ordered: d.Order != "", Body: q.deps.DB.Seal(text, sealLabel),
			Payload: d.Payload.ID, PayloadSize: d.Payload.size()}
	}
	switch err := pending.Add(tx, account, limit, rows); {
	case errors.Is(err, traffic.ErrQuota):
		return fmt.Errorf("%w: %w", ErrFull, err)
	case err != nil:
		return err
	}
	if err := large.save(q.deps.DB, tx, account); err != nil {
		return err
	}
	tx.OnCommit(func() {
		for _, row := range rows {
			q.lanes.ready(pending.Lane{Account: account, Name: row.Lane})
		}
	})
	return nil
}

// lane returns the name of d's lane. It is a hash, because a URL can hold a password.
func (d *Delivery) lane() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", d.Target, d.Order, d.Rate))
	if strings.HasPrefix(d.Target, "arn:") {
		return fmt.Sprintf("%x", sum[:12])
	}
	return fmt.Sprintf("%s%x", externalPrefix, sum[:12])
}
