package backup

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloudformation"
)

// changedStacks finds the stacks that were created or changed since the backup. What they have created since can
// outlive the restore, as buckets and queues do, and then belongs to no stack.
func changedStacks(ctx context.Context, rx store.Rx, replaced string) (names []string, _ error) {
	newer, _ := store.ReadReplacedRows(cloudformation.Stacks, replaced) // it may well be missing or damaged
	for id, later := range newer {
		restored, ok, err := cloudformation.Stacks.Find(ctx, rx, id)
		switch {
		case store.Unusable(err):
			return nil, err
		case !ok && later.Status != cloudformation.DeleteComplete, ok && later.Pass > restored.Pass:
			names = append(names, later.AccountID+"/"+later.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}
