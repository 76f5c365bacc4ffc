package charge

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"eucad/store/base/budget"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

// Past a limit, an account's calls are refused. It keeps a reserve for its background work and for cleaning up, because
// both also write: the deletion of a stack records events. Without an end to the reserve, a schedule or a repeated
// DeleteTags could still fill the disk. Writes of eucad's own have no Class, and are never refused.
const (
	rowsReserveShare = 4 // the reserve is one part in so many of the limit on rows, and all of that on the log
	minReserve       = 1 << 20

	// minorGrowth allows for a changed attribute or state. Protection against deletion is such an attribute.
	minorGrowth = 1 << 10

	// LongWrite is the part of a write's time that is free. Taking turns is enough for shorter ones.
	LongWrite   = 50 * time.Millisecond
	writerBurst = 10 * time.Second
	writerShare = 0.05 // of the time, after the burst

	problemTime = 10 * time.Minute // for which eucad doctor names an account
)

// A Class says how a write is treated past a limit.
type Class int

// The classes.
const (
	Call       Class = iota
	Internal         // a call that a service makes for the account
	CleanUp          // a call that frees resources, or that a client needs first
	Background       // a step of the account's background work
)

// cleanUpVerbs begin the names of the actions of class CleanUp.
var cleanUpVerbs = strings.Fields(`Abort Assume BatchDelete Cancel CompleteLifecycleAction ContinueUpdateRollback
	Deactivate Delete Deregister Detach Disable Disassociate Get Purge Reject Release Remove Retire Revoke Rollback
	ScheduleKeyDeletion Stop Suspend Terminate Un UpdateAccessKey`)

// ClassOf returns the class of a tenant's call.
func ClassOf(c *cloud.Call) Class {
	switch {
	case slices.ContainsFunc(cleanUpVerbs, func(verb string) bool { return strings.HasPrefix(c.Action, verb) }):
		return CleanUp
	case c.Internal:
		return Internal
	}
	return Call
}

// An Effect is what a write has done. If it was not measured, Growth is Written and the flags are false.
type Effect struct {
	Written int64 // bytes, which the log repeats
	Growth  int64 // bytes by which the rows have grown

	Added, Deleted, ChangedState bool // some row
}

func (e Effect) isMinor() bool { return e.Growth <= minorGrowth && (!e.Added || e.Deleted) }

func (a *account) rowsReserve() int64 { return max(a.Rows.Bytes/rowsReserveShare, minReserve) }
func (a *account) logReserve() int64  { return max(a.Log.Bytes, minReserve) }

// setCeiling begins the reserve where an account is found, so that one far above a lowered limit has it too.
func (a *account) setCeiling() {
	if a.counted < a.Rows.Bytes {
		a.ceiling = 0
	} else if a.ceiling == 0 {
		a.ceiling = a.counted + a.rowsReserve()
	}
}

func (a *account) mayStore(class Class, e Effect) bool {
	inReserve := a.counted+e.Growth <= cmp.Or(a.ceiling, a.Rows.Bytes+a.rowsReserve())
	switch {
	case class == CleanUp || e.Growth <= 0:
		return true
	case class == Background:
		return inReserve || e.isMinor()
	}
	return inReserve && (a.counted < a.Rows.Bytes || e.isMinor())
}

func (a *account) mayLog(class Class, e Effect, logged float64) bool {
	excess, reserve := logged-float64(a.Log.Bytes), float64(a.logReserve())
	switch {
	case excess < 0 || e.Written == 0:
		return true
	case class == CleanUp:
		return excess < reserve || e.Deleted || e.ChangedState
	case class == Background:
		return excess < reserve/2 || e.Deleted || e.ChangedState
	}
	return excess < reserve && e.Growth < 0
}

const limitExceeded = "LimitExceededException"

// limitCodes are the errors of the services that do not say limitExceeded. The last two have no general one.
var limitCodes = map[string]string{
	"ec2": "ResourceLimitExceeded", "ssm": "ResourceLimitExceededException", "route53": "LimitsExceeded",
	"iam": "LimitExceeded", "autoscaling": "LimitExceeded", "monitoring": "LimitExceeded", "sqs": "OverLimit",
	"s3": "ServiceQuotaExceededException", "ebs": "ServiceQuotaExceededException",
	"rbin": "ServiceQuotaExceededException", "sns": "Throttled", "elasticloadbalancing": "Throttling",
	"lambda": "CodeStorageExceededException", "rds": "StorageQuotaExceeded",
}

func (l *Ledger) check(w *Write, a *account, e Effect, logged float64) error {
	var limit Limit
	var what, advice string
	switch {
	case !a.mayStore(w.Class, e):
		a.refused = true
		limit, advice = a.Rows, "delete unused resources, versions and tags"
		what = fmt.Sprintf("is limited to %s of records, and has no room for more", mib(limit.Bytes))
	case !a.mayLog(w.Class, e, logged):
		limit, advice = a.Log, "make fewer or smaller changes and try again later"
		what = fmt.Sprintf("has used up its limit of %s of changes a day", mib(limit.Bytes))
	default:
		return nil
	}
	l.report(w.Account, a, "it "+what, fmt.Sprintf("have it %s, or run eucad account limit %s %s=N", advice,
		cmp.Or(a.Name, w.Account), limit.Quota))
	return cloud.Faultf(cmp.Or(limitCodes[w.Service], limitExceeded),
		"This account %s. Either %s, or ask the operator to raise the limit '%s'.", what, advice, limit.Quota)
}

func mib(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }

// Occupied charges a write that has taken longer than LongWrite while other accounts were writing too. Computing takes
// no virtual time, so no result in virtual time depends on the machine's speed.
func (l *Ledger) Occupied(account string, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.account(account)
	// One stall of the disk or the host does not use up the burst.
	a.writer.level = a.writer.drain(time.Now(), writerShare) + min(took-LongWrite, writerBurst/2).Seconds()
	a.writer.level = min(a.writer.level, 2*writerBurst.Seconds())
	if a.writer.level > writerBurst.Seconds() {
		l.report(account, a, "its long transactions keep other accounts waiting",
			"have it make smaller requests, or run eucad account suspend "+cmp.Or(a.Name, account))
	}
}

// checkTime refuses only calls from the network, whose clients retry.
func (l *Ledger) checkTime(w *Write, a *account) error {
	if a.writer.level == 0 || !a.Timed || w.Class != Call ||
		a.writer.drain(time.Now(), writerShare) <= writerBurst.Seconds() {
		return nil
	}
	return fmt.Errorf("%w: it has used its share of the time in %s", budget.ErrExceeded, l.database)
}

func (l *Ledger) report(id string, a *account, why, fix string) {
	now := l.clock.Now()
	if !a.hasProblem(now) {
		a.problem.Since = l.clock.Wall()
		slog.Warn("account over its limit", "account", id, "database", l.database, "err", why, "fix", fix)
	}
	if a.Name != "" {
		id = a.Name + " (" + id + ")"
	}
	a.problem.What = "the account " + id + " in " + l.database
	a.problem.Why, a.problem.Fix, a.refusedAt = why, fix, now
}

func (a *account) hasProblem(now time.Time) bool {
	return !a.refusedAt.IsZero() && now.Sub(a.refusedAt) < problemTime
}

func (l *Ledger) problems() (all []trouble.Trouble) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.clock.Now()
	for _, a := range l.accounts {
		if a.hasProblem(now) {
			all = append(all, a.problem)
		}
	}
	return all
}
