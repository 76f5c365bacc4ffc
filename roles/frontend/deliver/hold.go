package deliver

import (
	"context"
	"errors"
	"maps"
	"slices"

	"eucad/net/balancer"
	"eucad/roles/plan"
	"eucad/store"
)

// holds are what a store.Rewind keeps out of plans. One begins before a node gets its whole plan, or not at all.
type holds struct {
	rewound  bool
	accounts map[string]bool
}

var errHoldLifted = errors.New("hosts need the plans of an account that was held")

func (h *holds) load(ctx context.Context, rx store.Rx) error {
	if h.rewound {
		return nil
	}
	w, err := rx.Rewind(ctx)
	if w == nil {
		return err
	}
	held, err := rx.HeldAccounts(ctx)
	*h = holds{rewound: err == nil, accounts: map[string]bool{}}
	for _, a := range held {
		h.accounts[a.ID] = true
	}
	return err
}

// follow returns errHoldLifted if changes have ended a hold.
func (h *holds) follow(ctx context.Context, rx store.Rx, changes []store.Change) error {
	if !h.rewound || !slices.ContainsFunc(changes, func(c store.Change) bool { return c.Kind == store.KindAccount }) {
		return nil
	}
	var now holds
	if err := now.load(ctx, rx); err != nil || now.rewound && maps.Equal(now.accounts, h.accounts) {
		return err
	}
	return errHoldLifted
}

// withhold finishes a batch that already lacks the machines and VPCs of held accounts.
func (s *Sender) withhold(b *plan.Batch) {
	if !s.holds.rewound {
		return
	}
	b.Partial = b.Full
	b.Balancers = slices.DeleteFunc(b.Balancers, func(n balancer.Node) bool { return s.holdsVpc(n.VpcID) })
}

func (s *Sender) holdsVpc(id string) bool {
	doc := s.docs.vpcs[id]
	return doc != nil && s.holds.accounts[doc.Doc.Account]
}
