package rescue

import (
	"context"
	"sync"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A nodeCache saves the polling loops from decoding all nodes while none changes. They read a node again in the
// transaction that acts on it.
type nodeCache struct {
	db *store.DB

	mu    sync.Mutex
	nodes []cloud.Node
	rev   uint64
}

// all returns the nodes, which the caller must not modify.
func (c *nodeCache) all(ctx context.Context) (nodes []cloud.Node, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	rev := c.db.RevOf(ec2.KindNode) // before the read, so that a concurrent commit invalidates it
	if c.nodes != nil && rev == c.rev {
		return c.nodes, nil
	}
	err = c.db.Read(ctx, func(rx store.Rx) (err error) {
		nodes, err = ec2.Nodes.All(ctx, rx)
		return err
	})
	if err == nil {
		c.nodes, c.rev = nodes, rev
	}
	return nodes, err
}
