package control

import (
	"context"
	"maps"
	"slices"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// waitingTime is how long a start waits for a report before its history says
// that its node was told. Most starts are reported sooner, and then both are
// written at once.
const waitingTime = 2 * time.Second

// A sent tells when the node of an instance was first told of a start.
type sent struct {
	boot uint64
	at   time.Time // by the clock on the wall
	told time.Time // by what passes
}

// event returns the line of the instance's history that tells of it.
func (s sent) event() cloud.Event {
	return cloud.Event{Kind: cloud.EventPlan, At: s.at, Boot: s.boot}
}

// Started remembers which starts (instance → boot) nodes are told of.
func (c *Control) Started(starts map[string]uint64, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, boot := range starts {
		if c.sent[id].boot < boot {
			c.sent[id] = sent{boot, now, c.clock.Now()}
		}
	}
}

// events returns what a report, or the time, adds to the history of i on its way to next.
func (c *Control) events(i, next cloud.Instance, s *plan.Status, now time.Time) []cloud.Event {
	var events []cloud.Event
	add := func(kind cloud.EventKind, boot uint64, text string, phases []cloud.Phase) {
		events = append(events, cloud.Event{Kind: kind, At: now, Boot: boot, Text: text, Phases: phases})
	}
	if s != nil && s.Phases != nil {
		add(cloud.EventNode, s.Boot, "", s.Phases)
	}
	switch told := s != nil && s.Err != "" && i.State == cloud.Pending; {
	case next.State != i.State:
	case told:
		add(cloud.EventWaiting, i.Boot, s.Err, nil)
	case next.Late != i.Late && next.Late != "":
		add(cloud.EventWaiting, i.Boot, next.Late, nil)
	}
	if next.State != i.State {
		why := ""
		if r := next.Why(); r != nil {
			why = r.Message
		}
		switch next.State {
		case cloud.Running:
			add(cloud.EventRunning, i.Boot, "", nil)
		case cloud.Stopped:
			add(cloud.EventStopped, i.Boot, why, nil)
		case cloud.Terminated:
			add(cloud.EventEnded, i.Boot, why, nil)
		default:
			add(cloud.EventEnding, i.Boot, why, nil)
		}
	}
	if len(events) == 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if told, ok := c.sent[i.ID]; ok {
		events = append([]cloud.Event{told.event()}, events...)
	}
	return events
}

// forgetSent forgets what the histories of these instances now tell.
func (c *Control) forgetSent(ids []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		delete(c.sent, id)
	}
}

// noteSent writes down that nodes were told of starts which they have not
// reported for a while.
func (c *Control) noteSent(ctx context.Context) error {
	late, now := map[string]sent{}, c.clock.Now()
	c.mu.Lock()
	for id, s := range c.sent {
		if now.Sub(s.told) >= waitingTime {
			late[id] = s
		}
	}
	c.mu.Unlock()
	ids := slices.Sorted(maps.Keys(late))
	return each(ctx, c.db, ids, func(id string) string { return id }, func(part []string) error {
		err := c.db.Write(ctx, func(tx store.Tx) error {
			for _, id := range part {
				c.mu.Lock()
				_, unreported := c.sent[id]
				c.mu.Unlock()
				if !unreported { // a report has recorded it while earlier parts were written
					continue
				}
				if err := ec2.Note(ctx, tx, id, late[id].event()); err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil || len(part) == 1 && !store.Unusable(err) {
			c.forgetSent(part)
		}
		return err
	})
}
