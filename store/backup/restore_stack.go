package backup

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloudformation"
)

// changedStacks finds the stacks that were created or changed since the backup. Their owners must deploy them again,
// and what they created outside the store, such as buckets and instances, belongs to no stack any more.
func changedStacks(ctx context.Context, rx store.Rx, replaced string) (names []string, _ error) {
	newer, _ := store.ReadReplacedRows(cloudformation.Stacks, replaced) // it may well be missing or damaged
	for id, later := range newer {
		restored, ok, err := cloudformation.Stacks.Find(ctx, rx, id)
		switch {
		case store.Unusable(err):
			return nil, err
		case !ok && later.Status != cloudformation.DeleteComplete:
			names = append(names, id)
		case ok && later.Pass > restored.Pass:
			names = append(names, "the latest operations on "+id)
		}
	}
	slices.Sort(names)
	return names, nil
}
