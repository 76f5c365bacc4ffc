package runner

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/service"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
)

const (
	accountsAtOnce = 32          // of one controller; enough to share commits, and to pass accounts that are over budget
	defaultEvery   = time.Minute // see service.Controller.Every

	// Each commit starts a pass. After a long list, the next one rests for each item, or a backlog would keep a
	// processor busy with listing.
	longList    = 100
	restPerItem = 20 * time.Microsecond
)

// A controller runs a service.Controller. Its passes list the items, and start a turn for each account that has work.
// They do not wait for the turns, so a slow account delays no other.
type controller struct {
	service.Controller
	db     *store.DB
	budget *budget.Budget

	loop      *loop.Loop
	started   time.Time
	replanner deletion.Replanner
	changes   atomic.Uint64 // how often On or Wake have fired
	slots     chan struct{}
	turns     sync.WaitGroup

	mu    sync.Mutex
	busy  map[string]bool // the accounts that have a turn
	rests map[string]rest // by the ID of an item that has had its step, for as long as it stays due
}

// A rest delays an item's next step.
type rest struct {
	item    store.Due
	until   time.Time     // by the clock's Now
	changes uint64        // the controller's, when the item was listed
	waits   bool          // for a suspension or a doubt
	backoff time.Duration // after a failure
}

func newController(d service.Deps, declared service.Controller) *controller {
	c := &controller{Controller: declared, db: d.DB, budget: d.Budget, slots: make(chan struct{}, accountsAtOnce),
		busy: map[string]bool{}, rests: map[string]rest{}}
	var poll time.Duration
	if len(c.On) == 0 {
		poll = c.every()
	}
	c.loop = loop.Until(d.DB.Clock(), d.DB.Troubles(), c.Name, poll, recoveringPass(c.pass))
	return c
}

func (c *controller) every() time.Duration { return cmp.Or(c.Every, defaultEvery) }

func (c *controller) run(ctx context.Context) error {
	if c.Suspended == 0 || c.InDoubt == 0 {
		return errors.New("the controller must set Suspended and InDoubt")
	}
	defer c.turns.Wait()
	c.started = c.db.Clock().Now()
	written := c.db.Watch(c.On...)
	c.turns.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-written:
			case <-c.Wake:
			}
			c.changes.Add(1)
			c.loop.Wake()
		}
	})
	return c.loop.Run(deletion.Automatic(ctx))
}

func (c *controller) pass(ctx context.Context) (next time.Time, _ error) {
	if c.Replan != nil {
		err := recovering(func() error { return c.replanner.Run(ctx, c.db, c.Replan) })
		if store.Unusable(err) {
			return next, err
		}
		if c.db.Troubles().Note("planning "+c.Name+" again after the clock was set back", err, ""); err != nil {
			next = c.db.Now().Add(loop.RetryMax)
		}
	}
	changes := c.changes.Load() // before the list, which then has all that came earlier
	var due []store.Due
	err := c.db.Read(ctx, func(rx store.Rx) error {
		all, err := c.Due(ctx, rx)
		for _, item := range all {
			if item.At.After(rx.Now()) {
				next = clock.Earliest(next, item.At)
			} else {
				due = append(due, item)
			}
		}
		return err
	})
	if err != nil {
		return next, err
	}
	next = clock.Earliest(next, c.startTurns(ctx, due, changes))
	if len(due) > longList {
		clock.Sleep(ctx, c.db.Clock(), time.Duration(len(due))*restPerItem)
	}
	return next, nil
}

// startTurns returns when the first of the items that it has left out needs a step, or the zero time.
func (c *controller) startTurns(ctx context.Context, due []store.Due, changes uint64) (next time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, wall := c.db.Clock().Now(), c.db.Now()
	listed, turns := make(map[string]bool, len(due)), map[string][]store.Due{}
	for _, item := range due {
		if listed[item.ID] {
			continue
		}
		listed[item.ID] = true
		switch r, rests := c.rests[item.ID]; {
		case c.busy[item.Account]: // the end of its turn starts a pass
		case rests && r.until.After(now) && !c.cutsShort(r, item, changes):
			next = clock.Earliest(next, wall.Add(r.until.Sub(now)))
		default:
			turns[item.Account] = append(turns[item.Account], item)
		}
	}
	for id, r := range c.rests {
		if !listed[id] && !c.busy[r.item.Account] {
			delete(c.rests, id)
			c.clearTrouble(r)
		}
	}
	for account, items := range turns {
		c.busy[account] = true
		c.turns.Go(func() { c.takeTurn(ctx, account, items, changes) })
	}
	return next
}

// cutsShort reports whether something has happened that ends a rest early. Nothing ends a backoff: what starts a pass
// may be the failing step itself.
func (c *controller) cutsShort(r rest, item store.Due, changes uint64) bool {
	return r.backoff == 0 && (!item.At.Equal(r.item.At) || c.Every == 0 && !r.waits && changes != r.changes)
}
