package elb

import (
	"context"
	"maps"

	"eucad/net/balancer"
	"eucad/store"
)

// KindHealth is the kind of Healths in the change feed.
const KindHealth store.Kind = "elb_health"

// A Health has one node's results for one target group.
type Health struct {
	AccountID, Node, Group string
	Targets                map[string]balancer.TargetHealth // by Target.ID
}

// Healths are written only when a result changes.
var Healths = store.NewTable(store.Noun{Kind: KindHealth},
	func(h *Health) (id, account string) { return h.Node + "/" + h.Group, h.AccountID },
	store.Column[Health]{Name: "node", Value: func(h *Health) any { return h.Node }},
	store.Column[Health]{Name: "target_group", Value: func(h *Health) any { return h.Group }},
)

var healthsOfNode = Healths.Where("node = ?")

// Health returns the stored results of n.
func (n *Node) Health(ctx context.Context, r store.Reader) (balancer.Health, error) {
	rows, err := Healths.Query(ctx, r, healthsOfNode, n.ID)
	health := balancer.Health{}
	for _, h := range rows {
		health[h.Group] = h.Targets
	}
	return health, err
}

// SetHealth replaces the stored results of n.
func (n *Node) SetHealth(ctx context.Context, tx store.Tx, health balancer.Health) error {
	stored, err := n.Health(ctx, tx)
	if err != nil {
		return err
	}
	for group := range stored {
		if len(health[group]) == 0 {
			if err := Healths.Delete(ctx, tx, Health{n.AccountID, n.ID, group, nil}); err != nil {
				return err
			}
		}
	}
	for group, results := range health {
		if len(results) > 0 && !maps.Equal(results, stored[group]) {
			if err := Healths.Put(ctx, tx, Health{n.AccountID, n.ID, group, results}); err != nil {
				return err
			}
		}
	}
	return nil
}
