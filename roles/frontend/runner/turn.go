package runner

import (
	"context"
	"fmt"
	"time"

	"eucad/api/service"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/base/backoff"
	"eucad/store/base/budget"
	"eucad/store/base/clock"
	"eucad/store/base/metric"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
)

// takeTurn steps an account's items in order. It queues for a slot before each, behind the other accounts.
func (c *controller) takeTurn(ctx context.Context, account string, items []store.Due, changes uint64) {
	begun := c.db.Clock().Now()
	var err error
	for _, item := range items {
		r, stepped := rest{item: item, changes: changes}, c.db.Now()
		if !store.Unusable(err) { // otherwise the remaining items would fail too, and only share the backoff
			c.slots <- struct{}{}
			err = recovering(func() (err error) {
				r.waits, err = c.step(ctx, item)
				return err
			})
			<-c.slots
			if ctx.Err() != nil {
				return
			}
			c.report(item, err)
		}
		c.putToRest(r, stepped, err != nil)
	}
	metric.LoopTime.WithLabelValues(c.Name).Observe(clock.Since(c.db.Clock(), begun).Seconds())
	c.mu.Lock()
	delete(c.busy, account)
	c.mu.Unlock()
	c.loop.Wake()
}

// step calls Step, unless the item waits.
func (c *controller) step(ctx context.Context, item store.Due) (waits bool, err error) {
	if item.Account == "" {
		return false, c.Step(ctx, item)
	}
	if c.Suspended == service.Wait || c.InDoubt == service.Wait {
		err = c.db.Read(ctx, func(rx store.Rx) (err error) {
			waits, err = c.mustWait(ctx, rx, item)
			return err
		})
	}
	if waits || err != nil {
		return waits, err
	}
	ctx, work := c.budget.Begin(ctx, item.Account, budget.Background)
	defer work.End()
	return false, budget.Run(ctx, c.Name, func() error { return c.Step(ctx, item) })
}

func (c *controller) mustWait(ctx context.Context, rx store.Rx, item store.Due) (bool, error) {
	err := rx.CheckAccountActive(ctx, item.Account)
	suspended := cloud.FaultCode(err) != ""
	switch {
	case err != nil && !suspended:
		return false, err
	case suspended && c.Suspended == service.Wait:
		return true, nil
	case c.InDoubt != service.Wait:
		return false, nil
	}
	doubts, err := deletion.ClockOf(ctx, rx, deletion.Scope{})
	drops := suspended && c.Suspended == service.Drop
	if err != nil || doubts.Stopped(deletion.Hold) != "" && !drops {
		return true, err
	}
	skipped := !item.At.IsZero() && doubts.Skipped(item.At)
	if !skipped || c.Recurs == nil {
		return skipped, nil
	}
	next, err := c.Recurs(ctx, rx, item, doubts.PausedSince())
	return next.IsZero() || next.After(rx.Now()), err
}

// putToRest decides when an item gets its next step, if it stays due.
func (c *controller) putToRest(r rest, stepped time.Time, failed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, every := c.db.Clock().Now(), c.every()
	if r.waits {
		every = min(every, defaultEvery)
	}
	switch {
	case failed:
		r.backoff = backoff.Next(c.rests[r.item.ID].backoff, loop.RetryMin, loop.RetryMax)
		r.until = now.Add(r.backoff)
	case stepped.Sub(r.item.At).Abs() < time.Millisecond: // its row has a finer time than its column
		r.until = now.Add(time.Millisecond)
	default: // all rests end together, so that one pass serves them
		r.until = now.Add(every - now.Sub(c.started)%every)
	}
	c.rests[r.item.ID] = r
}

// report tells the operator of a step's result. Throttling is no fault of the item.
func (c *controller) report(item store.Due, err error) {
	if cloud.FaultCode(err) == cloud.TooManyCalls {
		return
	}
	fix := "eucad retries it, and continues with the other items"
	if store.Damaged(err) {
		fix = store.FixDamage
	}
	if c.db.Troubles().Note(c.troubleName(item), err, fix); err != nil {
		metric.LoopErrors.WithLabelValues(c.Name).Inc()
	}
}

func (c *controller) clearTrouble(r rest) {
	if r.backoff > 0 {
		c.db.Troubles().Clear(c.troubleName(r.item))
	}
}

func (c *controller) troubleName(item store.Due) string {
	if item.Account == "" {
		return fmt.Sprintf("the background work %q on %s", c.Name, item.ID)
	}
	return fmt.Sprintf("the background work %q on %s of account %s", c.Name, item.ID, item.Account)
}
