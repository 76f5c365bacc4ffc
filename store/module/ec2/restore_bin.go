package ec2

import (
	"context"
	"encoding/json"

	"eucad/store"
	"eucad/store/cloud"
)

// mergeRecycled keeps a restore from putting back into the bin what its owner has taken out. What entered the bin after
// the backup returns, like any deleted resource.
func mergeRecycled(restored, newest *cloud.Recycled, exists bool) *cloud.Recycled {
	if restored != nil && exists {
		return newest
	}
	return restored
}

func mergeVolume(v, newest *cloud.Volume) {
	if v.Recycled != nil && (newest.ID == "" || newest.State == cloud.VolumeDeleting) {
		v.State = cloud.VolumeDeleting // it was purged
		return
	}
	v.Recycled = mergeRecycled(v.Recycled, newest.Recycled, true)
	v.WasRecycled = v.InstanceID != "" && (newest.WasRecycled || newest.Recycled != nil)
}

// keepUnconfirmedEntries stops the expiry of the bin's entries that may have been restored since the backup.
func keepUnconfirmedEntries(ctx context.Context, r *store.Restoration) error {
	var ids []string
	all, err := BinEntries(ctx, r.Rx, BinKinds...)
	for _, e := range all {
		var newest struct{ Recycled *cloud.Recycled }
		switch kind := store.Kind(cloud.ResourceType(e.ID)); {
		case err != nil || e.Purged() || !r.InDoubt(kind, e.ID):
		case json.Unmarshal([]byte(r.NewestBody(kind, e.ID)), &newest) == nil && newest.Recycled == nil:
			err = e.put(ctx, r.Tx, nil, false) // bringing back its account must not delete it again
		default:
			e.Recycled.Unconfirmed, ids = true, append(ids, e.ID)
			err = e.put(ctx, r.Tx, &e.Recycled, false)
		}
	}
	r.NoteList("Owners may have taken these out of the Recycle Bin after the backup, so they stay in it until they are "+
		"restored again or you run eucad recycle-bin purge", ids)
	return err
}
