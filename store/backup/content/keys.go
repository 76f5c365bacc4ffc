package content

import (
	"context"
	"fmt"

	"eucad/store/backup/datakey"
	"eucad/store/object"
)

// checkKeys adds what cannot be decrypted to a report, and no longer counts it as confirmed.
func (c *Checker) checkKeys(ctx context.Context, r *Report, inv *inventory, before *records) error {
	counts := map[bool]int{} // separately, so that deleted keys cannot hide lost ones
	add := func(f datakey.Failure) {
		if counts[f.Deleted]++; counts[f.Deleted] <= object.NamedObjectsMax {
			r.Undecryptable = append(r.Undecryptable, f)
		}
		n, needed := before.needs[f.ID]
		if f.Kind == Object && inv.objects.Named[f.ID] == nil || needed && inv.satisfies(f.ID, n) == nil {
			r.Confirmed[f.Kind] = max(0, r.Confirmed[f.Kind]-1)
		}
	}
	err := datakey.CheckRecords(ctx, c.Read, add)
	if err == nil && c.Objects != nil {
		err = datakey.CheckObjects(ctx, c.Read, c.Objects, add)
	}
	if err == nil {
		r.InactiveKeys, err = datakey.InactiveKeys(ctx, c.Read)
	}
	if more := len(r.InactiveKeys) - object.NamedObjectsMax; more > 0 {
		rest := fmt.Sprintf("each of %d more keys is inactive", more)
		r.InactiveKeys = append(r.InactiveKeys[:object.NamedObjectsMax], rest)
	}
	for _, deleted := range []bool{false, true} {
		if more := counts[deleted] - object.NamedObjectsMax; more > 0 {
			r.Undecryptable = append(r.Undecryptable, datakey.Failure{Kind: "further", ID: "resources", Deleted: deleted,
				Err: fmt.Errorf("%d are not listed", more)})
		}
	}
	return err
}
