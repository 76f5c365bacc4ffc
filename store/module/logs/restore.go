package logs

import (
	"context"
	"slices"

	"eucad/store"
)

// keepNewestKeys gives groups the data keys of their newer events.
func keepNewestKeys(ctx context.Context, r *store.Restoration) error {
	newest, _ := store.ReadReplacedRows(Groups, r.Newest) // the restore reports damage
	all, err := Groups.All(ctx, r)
	for _, g := range all {
		missing := slices.DeleteFunc(newest[g.ARN].Keys, func(k DataKey) bool { return g.key(k.ID) != nil })
		if err == nil && newest[g.ARN].ID == g.ID && len(missing) > 0 {
			g.Keys = append(g.Keys, missing...)
			err = Groups.Put(ctx, r.Tx, g)
		}
	}
	return err
}
