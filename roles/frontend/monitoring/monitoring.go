// Package monitoring turns the nodes' measurements into the CloudWatch metrics of instances, volumes and load
// balancers.
//
// Just after each minute, the Collector asks every node for its report of that minute. Nodes keep an hour of them, so
// a restart, a takeover and a broken link are all handled by asking again; package series counts a sample once. The
// store says what runs where, and the rest of a report is ignored, so a node can describe only its own guests.
//
// Each metric comes from a task, which needs some parts of the reports. A task publishes nothing until it has all its
// parts, because the average of half a group could fire an alarm. Until then, and for ever if a node has not measured a
// part, its minute is a gap. But groups must go on scaling, so an aggregate leaves out the members on a lost node,
// and after three minutes those that their node does not measure, or a minority on silent nodes. Its sums then remain
// unknown.
//
// Status checks come from the store, so they agree with DescribeInstanceStatus and need no answer from the node.
package monitoring

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/roles/loop"
	"eucad/roles/plan/measure"
	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
	"eucad/store/module/series"
	"eucad/store/module/series/gaplog"
	"eucad/store/traffic"
)

const (
	settleTime = 2 * time.Second // after a minute, for nodes to take its last sample
	retryTime  = 5 * time.Second // while the latest minute is incomplete; older ones are tried once a minute
	answerTime = 5 * time.Second // for a node, in real time
	maxAsked   = 64              // nodes at once
)

// Ask returns a node's report of a minute.
type Ask func(ctx context.Context, node string, minute time.Time) (measure.Report, error)

// A Collector gathers the metrics of a cloud.
type Collector struct {
	db        *store.DB
	telemetry *traffic.DB
	metrics   *series.Store
	ask       Ask
	started   time.Time

	inventory  inventory
	pending    []*minute // oldest first
	unmeasured []*part   // instances that the latest minute lacked when it was first collected

	mu   sync.Mutex  // Run alone writes the rest
	gaps *gaplog.Log // nil until it is loaded
	next time.Time   // the first minute that has not been asked for; zero while nothing runs
}

// New returns a Collector that does nothing before Run.
func New(db *store.DB, telemetry *traffic.DB, metrics *series.Store, ask Ask) *Collector {
	c := &Collector{db: db, telemetry: telemetry, metrics: metrics, ask: ask, started: db.Now()}
	metrics.SetCoverage(c.coverage, namespaces...)
	return c
}

// Run works until ctx ends. It sets no timer while the cloud has nothing to measure.
func (c *Collector) Run(ctx context.Context) error {
	var due time.Time
	return loop.Until(c.db.Clock(), c.db.Troubles(), "metric collection", 0, func(ctx context.Context) (time.Time, error) {
		if wait := due.Sub(c.db.Now()); wait > 0 && wait <= time.Minute+settleTime {
			return due, nil
		}
		if err := c.pass(ctx); err != nil {
			return time.Time{}, err
		}
		due = c.due()
		return due, nil
	}).WakeOn(c.db.Watch(ec2.KindInstance, elb.KindNode)).Run(ctx)
}

// due returns the time of the next pass. Retries stop early, so that a node that hangs does not delay the next minute.
func (c *Collector) due() time.Time {
	if c.next.IsZero() {
		return c.next
	}
	due, retry := c.next.Add(time.Minute+settleTime), c.db.Now().Add(retryTime)
	if n := len(c.pending); n > 0 && c.pending[n-1].To.Equal(c.next) && due.Sub(retry) > answerTime {
		return retry
	}
	return due
}

func (c *Collector) setNext(t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next = t
}

// resume finds the first minute that an earlier front end may not have stored.
func (c *Collector) resume(ctx context.Context) error {
	gaps, err := gaplog.Load(ctx, c.telemetry)
	if err = errors.Join(err, c.inventory.update(ctx, c.db)); err != nil {
		return err
	}
	next := c.inventory.oldest()
	if !next.IsZero() {
		saved, err := c.metrics.Saved(ctx)
		if err != nil {
			return err
		}
		if saved = saved.Add(-settleTime - 2*answerTime); saved.After(next) {
			next = saved
		}
		next = next.Truncate(time.Minute)
		if now := c.started.Truncate(time.Minute); next.Before(now) { // in case this front end does not catch up
			gaps.Add(gaplog.Subject{}, series.Gap{From: next, To: now})
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gaps, c.next = gaps, next
	return nil
}

// pass collects the minutes that have ended, and then what earlier ones lack.
func (c *Collector) pass(ctx context.Context) (err error) {
	if c.gaps == nil {
		if err := c.resume(ctx); err != nil || c.next.IsZero() {
			return err
		}
	}
	defer func() { err = errors.Join(err, c.gaps.Save(context.WithoutCancel(ctx))) }()
	now := c.db.Now()
	oldest := now.Truncate(time.Minute).Add(-measure.Kept)
	switch {
	case c.next.IsZero(), c.next.After(now): // something may have started, or the clock was set back
		c.setNext(now.Truncate(time.Minute))
		c.pending = nil
	case c.next.Before(oldest):
		c.gaps.Add(gaplog.Subject{}, series.Gap{From: c.next, To: oldest})
		c.setNext(oldest)
	}
	retried, silent := c.pending[max(len(c.pending)-1, 0):], map[string]bool{}
	for earlier := c.pending; now.Sub(c.next) >= time.Minute+settleTime; retried = earlier {
		if err := c.collectNext(ctx, silent); err != nil {
			return err
		}
		if c.inventory.oldest().IsZero() {
			c.setNext(time.Time{})
			c.pending = nil
			return nil
		}
	}
	for _, m := range retried {
		if err := c.collect(ctx, m, silent); err != nil {
			return err
		}
	}
	c.pending = slices.DeleteFunc(c.pending, func(m *minute) bool { return len(m.tasks) == 0 || m.From.Before(oldest) })
	return nil
}

func (c *Collector) collectNext(ctx context.Context, silent map[string]bool) error {
	if err := c.inventory.update(ctx, c.db); err != nil {
		return err
	}
	m := &minute{Gap: series.Gap{From: c.next, To: c.next.Add(time.Minute)}}
	guests := m.guestParts(&c.inventory)
	markOverdue(guests, c.unmeasured, c.db.Now())
	m.addBalancers(c.inventory.balancers)
	c.askNodes(ctx, m, slices.Concat(guests, m.missingParts()), silent)
	balancers, err := c.publish(ctx, m, slices.Values(m.tasks))
	if err != nil {
		return err
	}
	waiting, err := c.publish(ctx, m, m.instanceTasks(guests, c.inventory.volumes, m.To.After(c.started)))
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	m.tasks, c.pending = append(balancers, waiting...), append(c.pending, m)
	c.unmeasured = slices.DeleteFunc(guests, func(p *part) bool { return p.guest != nil })
	c.gaps.Fill(gaplog.Subject{}, m.Gap)
	c.setNext(m.To)
	return nil
}

// coverage implements series.Coverage.
func (c *Collector) coverage(_ context.Context, key series.Key, from, to time.Time) (series.Gaps, error) {
	if !slices.Contains(namespaces, key.Namespace) {
		return nil, nil
	}
	c.mu.Lock()
	log, next := c.gaps, c.next
	c.mu.Unlock()
	if log == nil {
		return series.Gaps{{From: from, To: to}}, nil
	}
	gaps, dimensions := slices.Clone(log.Of(gaplog.Subject{})), key.Dimensions
	if len(dimensions) == 0 {
		dimensions = []series.Dimension{{}}
	}
	for _, d := range dimensions {
		gaps = append(gaps, log.Of(subject(key.Account, d, strings.HasPrefix(key.Name, statusPrefix)))...)
	}
	if !next.IsZero() && next.Before(to) {
		gaps = append(gaps, series.Gap{From: next, To: to})
	}
	return gaps, nil
}

// subject stands for the metrics that have a dimension: either their status checks, or all others.
func subject(account string, d series.Dimension, status bool) gaplog.Subject {
	if status {
		return gaplog.Subject{Account: account, Name: d.Name + " status=" + d.Value}
	}
	return gaplog.Subject{Account: account, Name: d.Name + "=" + d.Value}
}
