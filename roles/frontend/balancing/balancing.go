// Package balancing puts the nodes of load balancers on hosts, and keeps them running.
//
// Plans follows the change feed for roles/frontend/deliver. It rebuilds the configuration of each load balancer that a
// change affects, and passes it to the Controller. The Controller examines a load balancer then, when a host reports on
// it or changes, and at its next deadline. Its progress is in the rows, so a new front end continues it.
//
// A node leaves a host in one of two ways:
//
//   - It is replaced, if its addresses may change. A successor starts with new ones, and the old node serves until DNS
//     has stopped naming it. On an unreachable host it keeps its addresses, so that no other host gets them.
//   - It is moved, if it belongs to a Network Load Balancer or no address is free. The next host gets it only when the
//     last one has confirmed its removal, or has been fenced.
package balancing

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"eucad/net/balancer"
	"eucad/roles/frontend/rescue"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

const (
	startTime     = time.Minute      // for a node to start, before it tries another host
	provisionTime = 2 * time.Minute  // for a load balancer to serve, before it has failed
	checkTime     = 5 * time.Minute  // for a successor to check its targets, before it takes over anyway
	withdrawTime  = 90 * time.Second // that a node serves after leaving DNS: the TTL, and time for requests to end
	retryTime     = 5 * time.Second  // after an error, and while a host is being fenced
	idleTime      = time.Hour        // between passes that nothing has asked for
)

// A Controller runs the load balancers of a cloud.
type Controller struct {
	db      *store.DB
	site    cloud.Site
	rescuer *rescue.Rescuer
	started time.Time // by the clock's Now
	pass    *loop.Loop

	// Only the pass uses these.
	timer clock.Timer
	hosts map[string]hostState

	mu         sync.Mutex
	configs    map[string]*balancer.Config // by ARN
	due        map[string]time.Time        // by ARN, hostsTask or targetsTask
	terminated []string                    // instances that may be targets
}

// What the pass does besides examining load balancers.
const (
	hostsTask   = "hosts"
	targetsTask = "targets"
)

// New returns a Controller that does nothing before Run.
func New(db *store.DB, site cloud.Site, rescuer *rescue.Rescuer) *Controller {
	c := &Controller{db: db, site: site, rescuer: rescuer, started: db.Clock().Now(),
		configs: map[string]*balancer.Config{}, due: map[string]time.Time{}}
	c.pass = loop.New(db.Clock(), db.Troubles(), "load balancers", idleTime, c.runDue)
	return c
}

// Run works until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	c.timer = c.db.Clock().AfterFunc(idleTime, c.pass.Wake)
	defer c.timer.Stop()
	return c.pass.Run(ctx)
}

// schedule runs a task after at most wait.
func (c *Controller) schedule(task string, wait time.Duration) {
	at := c.db.Clock().Now().Add(wait)
	c.mu.Lock()
	defer c.mu.Unlock()
	if due, ok := c.due[task]; !ok || at.Before(due) {
		c.due[task] = at
		c.pass.Wake()
	}
}

// takeDue removes the tasks that are due, and sets the timer for the next.
func (c *Controller) takeDue() (tasks []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, next := c.db.Clock().Now(), idleTime
	for task, at := range c.due {
		if wait := at.Sub(now); wait > 0 {
			next = min(next, wait)
			continue
		}
		tasks = append(tasks, task)
		delete(c.due, task)
	}
	c.timer.Reset(next)
	slices.Sort(tasks)
	return tasks
}

func (c *Controller) runDue(ctx context.Context) (unusable error) {
	for _, task := range c.takeDue() {
		err := unusable
		switch {
		case err != nil:
		case task == hostsTask:
			err = c.compareHosts(ctx)
		case task == targetsTask:
			err = c.removeTargets(ctx)
		default:
			err = c.reconcile(ctx, task, nil)
		}
		if err != nil {
			c.schedule(task, retryTime)
		}
		if store.Unusable(err) {
			unusable = err
		} else {
			c.db.Troubles().Note("load balancing for "+task, err, damageFix)
		}
	}
	return unusable
}

const damageFix = "run eucad check to find the damage in the database; eucad restore restores a backup"

// configure takes the configuration of a load balancer, or nil if it is deleted.
func (c *Controller) configure(arn string, config *balancer.Config) {
	c.mu.Lock()
	if c.configs[arn] = config; config == nil {
		delete(c.configs, arn)
	}
	c.mu.Unlock()
	c.schedule(arn, 0)
}

func (c *Controller) config(arn string) *balancer.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.configs[arn]
}

// A hostState is what matters of a host's row, which is written every minute.
type hostState struct{ exists, lost, open, closing bool }

// compareHosts schedules the load balancers on hosts that have changed, and all that wait for something.
func (c *Controller) compareHosts(ctx context.Context) error {
	return c.db.Read(ctx, func(rx store.Rx) error {
		hosts, err := ec2.Nodes.All(ctx, rx)
		if err != nil {
			return err
		}
		states := map[string]hostState{}
		for _, h := range hosts {
			states[h.Name] = hostState{true, h.Lost, refusal(&h) == "", mustVacate(&h)}
		}
		if c.hosts != nil && maps.Equal(states, c.hosts) {
			return nil
		}
		nodes, err := elb.Nodes.All(ctx, rx)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if now := states[n.Host]; !now.exists || now != c.hosts[n.Host] || n.State() != "serving" ||
				n.Waits != "" || len(n.Former) > 0 {
				c.schedule(n.Balancer, 0)
			}
		}
		c.hosts = states
		return nil
	})
}
