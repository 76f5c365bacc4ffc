package deletion

import (
	"cmp"
	"context"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

const (
	// settleTime lets guests and clients reconnect after an outage, before their timeouts continue.
	settleTime = time.Minute

	// maxNotice is the last part of a retention period, in which doubt extends it. It is a queue's longest retention.
	maxNotice = 14 * 24 * time.Hour
)

// A Clock measures time without the doubts of some scopes, as one transaction sees them.
type Clock struct {
	now, setBack time.Time
	doubts       []doubt
}

// ClockOf returns the Clock of a scope.
func ClockOf(ctx context.Context, rx store.Rx, scope Scope) (Clock, error) {
	s, err := Load(ctx, rx)
	h, historyErr := loadHistory(ctx, rx, cloudKey)
	now := rx.Now()
	if s.jumped(now) { // the Watcher has yet to see it
		h = append(h, doubt{Cause: Gap, From: earlier(s.Checkpoint, now), To: now}, doubt{Cause: Pause, From: now})
	} else if s.distrusts() { // also if the history is damaged
		h.set(Pause, true, now)
	}
	h.set(Hold, s.Hold != "", now)
	if err = cmp.Or(err, historyErr); err == nil && scope.Account != "" {
		var own history
		own, err = accountHistory(ctx, rx, scope.Account)
		h = append(h, own...)
	}
	if err != nil {
		return Clock{}, err
	}
	return Clock{now, s.SetBack, h}.In(ctx, rx, scope.Zone)
}

func accountHistory(ctx context.Context, rx store.Rx, account string) (history, error) {
	a, _, err := store.Accounts.Find(ctx, rx, account)
	h, historyErr := loadHistory(ctx, rx, accountKey+account)
	h.set(Suspension, a.Suspended && a.State == cloud.AccountActive, time.Unix(0, 0)) // the account's row decides
	return h, cmp.Or(err, historyErr)
}

// In returns c with the doubts of further zones.
func (c Clock) In(ctx context.Context, rx store.Rx, zones ...string) (Clock, error) {
	for _, zone := range zones {
		if zone == "" {
			continue
		}
		h, err := loadHistory(ctx, rx, zoneKey+zone)
		if err != nil {
			return c, err
		}
		c.doubts = append(slices.Clip(c.doubts), h...)
	}
	return c, nil
}

// Deadline returns when a period from start to due ends, if the time that the scope spent in doubt does not count.
// held reports that it is in doubt now, so nothing is due. It is true with any error.
func Deadline(ctx context.Context, rx store.Rx, s Scope, start, due time.Time) (at time.Time, held bool, err error) {
	c, err := ClockOf(ctx, rx, s)
	c = c.only(doubt.keepsData)
	return c.end(start, due), err != nil || c.Stopped() != "", err
}

// keepsData leaves out undelivered notifications, because they may be waiting for the space that expiry frees.
func (d doubt) keepsData() bool { return d.Cause != Undelivered }

// Stopped returns the cause of a doubt that lasts now, or "". Any arguments select the causes.
func (c Clock) Stopped(by ...Cause) Cause {
	for _, d := range c.doubts {
		if d.lasts(c.now) && (len(by) == 0 || slices.Contains(by, d.Cause)) {
			return d.Cause
		}
	}
	return ""
}

func (c Clock) only(keep func(doubt) bool) Clock {
	c.doubts = slices.DeleteFunc(slices.Clone(c.doubts), func(d doubt) bool { return !keep(d) })
	return c
}

// intervals returns the union of the doubts up to now, in order.
func (c Clock) intervals() (union []doubt) {
	for _, d := range slices.SortedFunc(slices.Values(c.doubts), func(a, b doubt) int { return a.From.Compare(b.From) }) {
		if d.lasts(c.now) {
			d.To = c.now
		}
		if last := len(union) - 1; last >= 0 && !d.From.After(union[last].To) {
			union[last].To = later(union[last].To, d.To)
		} else if d.From.Before(d.To) {
			union = append(union, d)
		}
	}
	return union
}

// begin moves a start that a fast clock has stamped to the time of that clock's correction.
func (c Clock) begin(start time.Time) time.Time {
	if !c.setBack.IsZero() && start.Sub(c.now) > maxStep {
		return c.setBack
	}
	return start
}

func (c Clock) end(start, due time.Time) time.Time {
	start, due = c.begin(start), due.Add(c.begin(start).Sub(start))
	for _, d := range c.intervals() {
		if d.To.After(start) && d.From.Before(due) {
			due = due.Add(d.To.Sub(later(d.From, start)))
		}
	}
	return due
}

// Waited returns how much of a wait counts towards its timeout, and why it stands still now, if it does. A restore or
// a jump affects only the waits that it has interrupted.
func (c Clock) Waited(start time.Time) (waited time.Duration, stopped Cause) {
	start = c.begin(start)
	c = c.only(func(d doubt) bool { return d.lasts(start) && (d.Cause != Pause || !start.After(d.From)) })
	for n, d := range c.doubts {
		if (d.Cause == Gap || d.Cause == Outage) && !d.To.IsZero() {
			c.doubts[n].To = d.To.Add(min(d.To.Sub(d.From), settleTime))
		}
	}
	waited = c.now.Sub(start)
	for _, d := range c.intervals() {
		waited -= max(d.To.Sub(later(d.From, start)), 0)
	}
	return waited, c.Stopped()
}

// Skipped reports whether a date may have passed only because of a restore or a jump that is still in doubt.
func (c Clock) Skipped(date time.Time) bool {
	return c.only(func(d doubt) bool { return !date.After(d.From) }).Stopped(Pause) != ""
}

// PausedSince returns when the pause began that lasts now, or the zero time.
func (c Clock) PausedSince() (since time.Time) {
	for _, d := range c.doubts {
		if d.Cause == Pause && d.lasts(c.now) {
			since = later(since, d.From)
		}
	}
	return since
}

// Interrupted reports whether an outage or a hold has lasted beyond start.
func (c Clock) Interrupted(start time.Time) bool {
	return slices.ContainsFunc(c.doubts, func(d doubt) bool {
		return (d.Cause == Outage || d.Cause == Hold) && d.lasts(start)
	})
}

// Cutoff returns the time at or before which data has outlived a retention period. While held, none may be deleted.
func (c Clock) Cutoff(retention time.Duration) (cutoff time.Time, held bool) {
	c = c.only(func(d doubt) bool { return d.keepsData() && !d.Accepted })
	notice := min(retention, maxNotice)
	cutoff = c.now.Add(-notice)
	for _, d := range slices.Backward(c.intervals()) {
		if d.To.After(cutoff) {
			cutoff = cutoff.Add(d.From.Sub(d.To))
		}
	}
	return cutoff.Add(notice - retention), c.Stopped() != ""
}

// Horizon returns the time with which to compare the date on which an account's data is to be deleted. Doubt in the
// week before a date postpones it, so that the owner can still cancel. While in doubt, or with an error, it is zero.
func Horizon(ctx context.Context, rx store.Rx, account string) (time.Time, error) {
	c, err := ClockOf(ctx, rx, Scope{Account: account})
	if cutoff, held := c.Cutoff(MaxPause); err == nil && !held {
		return cutoff.Add(MaxPause), nil
	}
	return time.Time{}, err
}
