package orphan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/hyper"
	"eucad/store"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// maxAsked limits how many nodes are asked at once.
const maxAsked = 32

// findGuests asks every node for its orphans.
func (m *Manager) findGuests(ctx context.Context, s *survey) error {
	var nodes []cloud.Node
	err := m.DB.Read(ctx, func(rx store.Rx) (err error) {
		nodes, err = ec2.Nodes.All(ctx, rx)
		return err
	})
	if err != nil {
		return err
	}
	guests, errs := make([][]admin.OrphanGuest, len(nodes)), make([]error, len(nodes))
	plans := make([]hyper.Holdings, len(nodes))
	var g errgroup.Group
	g.SetLimit(maxAsked)
	for n, node := range nodes {
		g.Go(func() error {
			ctx, cancel := m.DB.Clock().WithTimeout(ctx, askTime)
			defer cancel()
			var h Host
			if h, errs[n] = m.Host(ctx, node.Name); h != nil {
				plans[n], guests[n], errs[n] = askGuests(ctx, h)
			}
			return nil
		})
	}
	g.Wait()
	return m.DB.Read(ctx, func(rx store.Rx) error {
		for n, node := range nodes {
			if errs[n] != nil {
				s.unchecked = append(s.unchecked, fmt.Sprintf("the guests of node %s: %v", node.Name, errs[n]))
			}
			newer, err := s.addPlan(ctx, rx, plans[n], guests[n])
			if err != nil {
				return err
			}
			for at, guest := range append(guests[n], newer...) {
				i, _, err := ec2.Instances.Find(ctx, rx, guest.ID)
				if err != nil {
					return err
				}
				if i.State != cloud.Terminated && (i.Node == node.Name || i.Next() == node.Name) {
					continue // the node has yet to receive its plan
				}
				s.orphans = append(s.orphans, orphan{guest: guest, planned: at >= len(guests[n]),
					Orphan: admin.Orphan{ID: guest.ID, Kind: admin.OrphanInstance, Location: node.Name}})
			}
		}
		return nil
	})
}

// awaitPlan waits until the node of a guest knows that it is an orphan. m.mu must be free, because the Locator needs it
// before that node gets a plan.
func (m *Manager) awaitPlan(ctx context.Context, id string) error {
	if !strings.HasPrefix(id, "i-") {
		return nil
	}
	c := m.DB.Clock()
	for wait, began := minRetry, c.Now(); ; wait = backoff.Next(wait, minRetry, maxRetry) {
		s := &survey{users: map[string]string{}}
		err := m.findGuests(ctx, s)
		o := s.find(id)
		if err != nil || o == nil || !o.planned {
			return err
		}
		if clock.Since(c, began) > othersTime+askTime || !clock.Sleep(ctx, c, wait) {
			return refuse("The node %s has yet to get its plan from the restored records. Try again in a minute.",
				o.Location)
		}
	}
}

// askGuests reads the plan first, so that a guest that leaves it meanwhile is among the orphans.
func askGuests(ctx context.Context, h Host) (hyper.Holdings, []admin.OrphanGuest, error) {
	plan, planErr := h.Holdings(ctx)
	if errors.Is(planErr, errOlder) {
		planErr = nil
	}
	guests, err := h.OrphanGuests(ctx)
	return plan, guests, cmp.Or(err, planErr)
}

// addPlan notes which volumes a node's guests use. It returns the guests without a record that the node does not list
// as orphans, because it still has the plan from before the restore.
func (s *survey) addPlan(
	ctx context.Context, rx store.Rx, plan hyper.Holdings, listed []admin.OrphanGuest,
) (newer []admin.OrphanGuest, _ error) {
	for id, g := range plan.Guests {
		for _, d := range g.Disks {
			if g.Running {
				s.users[d.ID] = id
			}
		}
		_, known, err := ec2.Instances.Find(ctx, rx, id)
		if err != nil {
			return nil, err
		}
		if !known && !slices.ContainsFunc(listed, func(o admin.OrphanGuest) bool { return o.ID == id }) {
			newer = append(newer, admin.OrphanGuest{ID: id, Running: g.Running, Boot: g.Boot, Record: g.Meta})
		}
	}
	return newer, nil
}
