package gate

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/ec2"
)

const feedPage = 5000 // lines of the change feed in one transaction

// cloudEvents adds to the audit trail what happens without a call: the loss and return of nodes, and the stops and
// terminations that the cloud decides. It follows the change feed, so no controller has to report those.
type cloudEvents struct {
	db    *store.DB
	trail *audit.Trail
	start time.Time
	rev   uint64

	lost     map[string]bool   // nodes, by name
	recorded map[string]string // by instance: the event of its current stop or termination
}

// newCloudEvents notes the present state, so it must precede the controllers' first pass.
func newCloudEvents(ctx context.Context, db *store.DB, trail *audit.Trail) *cloudEvents {
	c := &cloudEvents{db: db, trail: trail, start: db.Now(), rev: db.Rev(), lost: map[string]bool{},
		recorded: map[string]string{}}
	err := db.Read(ctx, func(rx store.Rx) error {
		nodes, err := ec2.Nodes.All(ctx, rx)
		for i := range nodes {
			c.lost[nodes[i].Name] = nodes[i].Lost && !nodes[i].IsOff()
		}
		return err
	})
	if err != nil { // damage must not prevent a start
		slog.Warn("the audit trail may repeat the loss of a node, or omit its return", "err", err)
	}
	return c
}

func (c *cloudEvents) run(ctx context.Context) error {
	return loop.New(clock.System, c.db.Troubles(), "audit of the cloud's events", time.Hour, c.follow).
		WakeOn(c.db.Watch(ec2.KindInstance, ec2.KindNode)).Batching().Run(ctx)
}

func (c *cloudEvents) follow(ctx context.Context) (err error) {
	for more := c.rev < c.db.Rev(); more && err == nil; {
		err = c.db.Read(ctx, func(rx store.Rx) error {
			oldest, err := rx.OldestRev(ctx)
			if err != nil {
				return err
			}
			changes, err := rx.Changes(ctx, max(c.rev, oldest), feedPage)
			if more = len(changes) == feedPage; err != nil || len(changes) == 0 {
				return err
			}
			if err := c.noteNodes(ctx, rx, changes); err != nil {
				return err
			}
			if err := c.noteInstances(ctx, rx, changes); err != nil {
				return err
			}
			c.rev = changes[len(changes)-1].Rev
			return nil
		})
	}
	return err
}

func (c *cloudEvents) noteNodes(ctx context.Context, rx store.Rx, changes []store.Change) error {
	var names []string
	for _, change := range changes {
		if change.Kind == ec2.KindNode {
			names = append(names, change.ID)
		}
	}
	if names == nil {
		return nil
	}
	nodes, err := ec2.Nodes.Among(ctx, rx, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		switch n := nodes[name]; {
		case n == nil:
			delete(c.lost, name)
		case n.Lost != c.lost[name] && !(n.Lost && n.IsOff()): // a batch node is switched off as a matter of routine
			event := audit.NodeReturned
			if n.Lost {
				event = audit.NodeLost
			}
			c.lost[name] = n.Lost
			c.trail.Add(audit.NewCloudEvent(event, "", map[string]string{"name": name}, rx.Now()))
		}
	}
	return nil
}

// eventOfState has the states in which an instance is, or is being, stopped or terminated.
var eventOfState = map[cloud.InstanceState]string{
	cloud.Stopping: audit.InstanceStopped, cloud.Stopped: audit.InstanceStopped,
	cloud.ShuttingDown: audit.InstanceTerminated, cloud.Terminated: audit.InstanceTerminated,
}

func (c *cloudEvents) noteInstances(ctx context.Context, rx store.Rx, changes []store.Change) error {
	down := map[string]bool{}
	for _, change := range changes {
		switch {
		case change.Kind != ec2.KindInstance || change.Is == "":
		case eventOfState[cloud.InstanceState(change.Is)] != "":
			down[change.ID] = true
		default:
			delete(c.recorded, change.ID)
		}
	}
	if len(down) == 0 {
		return nil
	}
	instances, err := ec2.Instances.Among(ctx, rx, slices.Collect(maps.Keys(down)))
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(instances)) {
		i := instances[id]
		event, byCloud := eventOfState[i.State], i.Reason != nil && strings.HasPrefix(i.Reason.Code, "Server.")
		if event == "" || !byCloud || c.recorded[id] == event || i.Since.Before(c.start) {
			continue
		}
		c.recorded[id] = event
		// DescribeInstances gives the owner the same message.
		c.trail.Add(audit.NewCloudEvent(event, i.AccountID, map[string]string{"id": id, "stateReason": i.Reason.Message},
			rx.Now()))
	}
	return nil
}
