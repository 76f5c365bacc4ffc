package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// Strays are what may be left of instances on nodes that they were taken from.
var Strays = store.NewTable(
	store.Noun{Kind: KindStray},
	func(s *cloud.Stray) (id, account string) { return s.Key(), "" },
	column("instance_id", func(s *cloud.Stray) any { return s.InstanceID }),
	column("node", func(s *cloud.Stray) any { return s.Node }))

var straysOnNode = Strays.Where("node = ?")

// StraysOnNode returns what may be left on node of instances that were taken
// from it.
func StraysOnNode(ctx context.Context, rx store.Rx, node string) ([]cloud.Stray, error) {
	return Strays.Query(ctx, rx, straysOnNode, node)
}

var straysOfInstance = Strays.Where("instance_id = ?")

// StraysOfInstance returns what may be left of an instance on nodes that it
// was taken from.
func StraysOfInstance(ctx context.Context, rx store.Rx, instance string) ([]cloud.Stray, error) {
	return Strays.Query(ctx, rx, straysOfInstance, instance)
}
