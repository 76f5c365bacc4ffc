// Package notify mails or posts new and resolved findings to a cloud's operators.
//
// What was reported, and what each destination has yet to get, is in the store, so a restart or a takeover repeats and
// loses nothing. The store may be what has failed, so notifications never wait for it. A crash between a delivery and
// its record repeats that message.
package notify

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/loop"
	"eucad/roles/support"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/base/inert"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

const (
	passEvery = 10 * time.Second

	// Tenants can cause findings, so a destination gets at most one message in pause, but for warnings of full storage.
	pause    = time.Minute
	maxRetry = 5 * time.Minute

	maxEvents = 100  // in a message, and so in a backlog
	maxText   = 1000 // characters of a finding or its fix
)

// Options are what a Notifier works with.
type Options struct {
	Config   config.Notifications
	Cloud    string // its name in messages
	Clock    clock.Clock
	Troubles *trouble.List // gets the failed deliveries
	DB       *store.DB     // nil keeps the state in memory

	// Findings returns what needs the operator now, and whether the list is complete. A value on Changed asks for a look.
	Findings func(context.Context) (_ []admin.Finding, complete bool)
	Changed  <-chan struct{}

	// Undecided, if not nil, reports whether it is too early to say that the finding with an identity has ended.
	Undecided func(id string) bool
}

// A backlog is what a destination has yet to get.
type backlog struct {
	Events  []Event
	Omitted int `json:",omitempty"`
}

// add keeps the first events, and lets warnings of full storage displace others.
func (b *backlog) add(e Event) {
	if len(b.Events) == maxEvents {
		b.Omitted++
		at := slices.IndexFunc(b.Events, func(other Event) bool { return !other.Urgent })
		if !e.Urgent || at < 0 {
			return
		}
		b.Events = slices.Delete(b.Events, at, at+1)
	}
	b.Events = append(b.Events, e)
}

// A recipient is a destination with the state of its deliveries.
type recipient struct {
	destination
	backlog
	next  time.Time     // of the next message; monotonic
	retry time.Duration // 0 unless the last attempt has failed
}

// A Notifier sends notifications.
type Notifier struct {
	opt        Options
	recipients []*recipient
	tracker    tracker
	keeper     keeper
	waiting    atomic.Int64
}

// New returns a Notifier, or what is wrong with --notify.
func New(o Options) (*Notifier, error) {
	all, err := destinations(o.Config)
	n := &Notifier{opt: o, tracker: newTracker()}
	for _, d := range all {
		n.recipients = append(n.recipients, &recipient{destination: d})
	}
	return n, err
}

// Waiting returns the number of events that the slowest destination could not yet get.
func (n *Notifier) Waiting() int64 { return n.waiting.Load() }

// Run notifies until ctx ends. Without destinations, it returns at once.
func (n *Notifier) Run(ctx context.Context) error {
	if n.recipients == nil {
		return nil
	}
	n.load(ctx)
	defer n.keeper.writing.Wait()
	return loop.New(n.opt.Clock, n.opt.Troubles, "notifications", passEvery, n.pass).WakeOn(n.opt.Changed).Run(ctx)
}

func (n *Notifier) pass(ctx context.Context) error {
	found, complete := n.opt.Findings(ctx)
	if ctx.Err() != nil { // the findings of a front end that is stopping mean nothing
		return nil
	}
	sure := func(id string) bool { return complete && (n.opt.Undecided == nil || !n.opt.Undecided(id)) }
	for _, e := range n.tracker.update(n.scrubbed(found), sure, n.opt.Clock.Now(), n.opt.Clock.Wall()) {
		for _, r := range n.recipients {
			r.add(e)
		}
	}
	var all sync.WaitGroup
	for _, r := range n.recipients {
		all.Go(func() { n.deliver(ctx, r) })
	}
	all.Wait()
	waiting := 0
	for _, r := range n.recipients {
		if r.retry > 0 {
			waiting = max(waiting, len(r.Events)+r.Omitted)
		}
	}
	n.waiting.Store(int64(waiting))
	n.save(ctx)
	return nil
}

// scrubbed returns findings whose text has no secrets, and nothing that could start a line or act on a terminal.
// Findings quote the errors of other programs, and the names that tenants have chosen.
func (n *Notifier) scrubbed(found []admin.Finding) []admin.Finding {
	if len(found) == 0 {
		return nil
	}
	secrets := support.Variables{"EUCAD_SMTP_PASSWORD_FILE": n.opt.Config.SMTPPasswordFile}
	for _, r := range n.recipients {
		secrets["SECRET_"+r.id] = r.secret
	}
	scrubber := support.NewScrubber(secrets)
	clean := func(text string) string {
		text = inert.Text(admin.OneLine(scrubber.Text(text)), "")
		if runes := []rune(text); len(runes) > maxText {
			return string(runes[:maxText]) + "…"
		}
		return text
	}
	found = slices.Clone(found)
	for i := range found {
		f := &found[i]
		f.Host, f.What, f.Fix = clean(f.Host), clean(f.What), clean(f.Fix)
	}
	return found
}

func (n *Notifier) deliver(ctx context.Context, r *recipient) {
	urgent := r.retry == 0 && slices.ContainsFunc(r.Events, func(e Event) bool { return e.Urgent })
	if len(r.Events) == 0 || !urgent && n.opt.Clock.Now().Before(r.next) {
		return
	}
	err := r.send(ctx, newMessage(n.opt.Cloud, r.backlog))
	if err != nil && ctx.Err() != nil {
		return
	}
	n.opt.Troubles.Note("notifying "+r.name, err, r.fix+"; eucad keeps the findings and tries again")
	if err != nil {
		r.retry = min(max(passEvery, 2*r.retry), maxRetry)
		r.next = n.opt.Clock.Now().Add(r.retry)
		return
	}
	r.backlog, r.retry, r.next = backlog{}, 0, n.opt.Clock.Now().Add(pause)
}

// Test sends a message to each destination, and returns the results.
func (n *Notifier) Test(ctx context.Context) ([]admin.Finding, error) {
	if n.recipients == nil {
		return nil, cloud.Faultf("IncorrectState", "There is nobody to notify. Set --notify, such as with: "+
			"eucad setup --notify ops@example.org")
	}
	m := newMessage(n.opt.Cloud, backlog{Events: []Event{{Time: n.opt.Clock.Wall(), State: stateNew, Severity: admin.OK,
		What: "this is a test, which an operator has requested"}}})
	m.Summary = "[eucad] " + n.opt.Cloud + ": test"
	results := make([]admin.Finding, len(n.recipients))
	var all sync.WaitGroup
	for i, r := range n.recipients {
		all.Go(func() {
			results[i] = admin.Finding{OK: true, What: "sent a test to " + r.name}
			if err := r.send(ctx, m); err != nil {
				results[i] = admin.Finding{What: "cannot notify " + r.name + ": " + err.Error(), Fix: r.fix}
			}
		})
	}
	all.Wait()
	return results, nil
}
