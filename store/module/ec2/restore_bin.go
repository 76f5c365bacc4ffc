package ec2

import (
	"context"

	"eucad/store"
)

// keepUnconfirmedEntries stops the expiry of the bin's entries that may have been restored since.
func keepUnconfirmedEntries(ctx context.Context, r *store.Restoration) error {
	var ids []string
	all, err := BinEntries(ctx, r.Rx, BinKinds...)
	for _, e := range all {
		if err == nil && !e.Purged() && r.InDoubt(e.AccountID) {
			e.Recycled.Unconfirmed, ids = true, append(ids, e.ID)
			err = e.put(ctx, r.Tx, &e.Recycled, false)
		}
	}
	r.NoteList("Owners may have taken these out of the Recycle Bin later, so they stay in it until they are "+
		"restored again or you run eucad recycle-bin purge", ids)
	return err
}
