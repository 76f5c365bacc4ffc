package orphan

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/store"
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
	var g errgroup.Group
	g.SetLimit(maxAsked)
	for n, node := range nodes {
		g.Go(func() error {
			ctx, cancel := m.DB.Clock().WithTimeout(ctx, askTime)
			defer cancel()
			var h Host
			if h, errs[n] = m.Host(ctx, node.Name); h != nil {
				guests[n], errs[n] = h.OrphanGuests(ctx)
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
			for _, guest := range guests[n] {
				i, _, err := ec2.Instances.Find(ctx, rx, guest.ID)
				if err != nil {
					return err
				}
				if i.State != cloud.Terminated && (i.Node == node.Name || i.Next() == node.Name) {
					continue // the node has yet to receive its plan
				}
				s.orphans = append(s.orphans, orphan{guest: guest,
					Orphan: admin.Orphan{ID: guest.ID, Kind: admin.OrphanInstance, Location: node.Name}})
			}
		}
		return nil
	})
}
