package share

import (
	"context"

	"eucad/roles/plan"
	"eucad/store/block"
)

// A nodeDisk is a node's instance store, as a pool without an ID.
type nodeDisk struct {
	name string
	ask  func(ctx context.Context, node string, req plan.InstanceStoreRequest) (plan.InstanceStore, error)
}

func (n nodeDisk) PoolSpace(ctx context.Context, _ string) (used, total int64, err error) {
	s, err := n.ask(ctx, n.name, plan.InstanceStoreRequest{})
	return s.Used, s.Total, err
}

func (n nodeDisk) Usage(ctx context.Context, _ string) (block.Usage, error) {
	s, err := n.ask(ctx, n.name, plan.InstanceStoreRequest{})
	return s.Usage, err
}

func (n nodeDisk) Restrict(ctx context.Context, _ string, r block.Restriction) error {
	_, err := n.ask(ctx, n.name, plan.InstanceStoreRequest{Restriction: &r})
	return err
}
