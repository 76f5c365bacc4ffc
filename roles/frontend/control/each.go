package control

import (
	"context"
	"slices"

	"eucad/store"
)

// each has do write all that is to be done, in parts of up to batchMax, a
// transaction each. When one fails, what is in it is done one by one: so what is
// wrong with a single thing stops no other, and is named.
func each[T any](ctx context.Context, db *store.DB, all []T, id func(T) string, do func(part []T) error) error {
	for part := range slices.Chunk(all, batchMax) {
		err := do(part)
		if err == nil {
			for _, v := range part {
				db.Troubles().Clear(stepOf(id(v)))
			}
			continue
		}
		for n := range part {
			if len(part) > 1 {
				err = do(part[n : n+1])
			}
			switch {
			case store.Unusable(err), ctx.Err() != nil:
				return err
			case err != nil:
				leaveOut(db, id(part[n]), err)
			}
		}
	}
	return nil
}

// leaveOut notes that something does not get on for what is wrong with it alone.
func leaveOut(db *store.DB, id string, err error) {
	db.Troubles().Set(stepOf(id), err,
		"run eucad check to verify the database; if it finds no problem, this is a bug in eucad")
}

func stepOf(id string) string { return "reconciling " + id }
