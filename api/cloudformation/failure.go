package cloudformation

import (
	"context"
	"slices"
	"strings"

	"eucad/store"
	cfn "eucad/store/module/cloudformation"
)

// A Failure is a resource's event, for the admin API. It has no secrets.
type Failure struct {
	LogicalID, Type, PhysicalID string
	Status                      cfn.Status
	Reason                      string
}

// FirstFailure returns the first resource that failed in a stack's latest operation, or nil. Only the events have it,
// because a rollback deletes or restores the resource.
func FirstFailure(ctx context.Context, rx store.Rx, st *cfn.Stack) (first *Failure, _ error) {
	for before := st.Events; ; {
		batch, err := cfn.BatchBefore(ctx, rx, st.ID, before)
		if batch == nil {
			return first, err
		}
		var events []event
		if err := unseal(rx, batch.ID, batch.Sealed, &events); err != nil {
			return nil, err
		}
		for _, e := range slices.Backward(events) {
			own := e.PhysicalID == st.ID
			if own && (e.Status == cfn.CreateInProgress || e.Status == cfn.UpdateInProgress ||
				e.Status == cfn.DeleteInProgress) {
				return first, nil
			}
			if !own && e.Status.Failed() && !strings.HasSuffix(e.Reason, " cancelled") {
				first = &Failure{e.LogicalID, e.Type, e.PhysicalID, e.Status, e.Reason}
			}
		}
		before = batch.First
	}
}
