package redo

import (
	"context"
	"time"
)

// Retention says which files of a log a place keeps.
type Retention struct {
	Needed time.Time // all that were written since; a backup needs them
	Wanted time.Time // and those since this time, as far as they fit
	Bytes  int64
}

// Prune deletes the oldest files of a database's log, and returns the size of the rest. The newest always stays.
func Prune(ctx context.Context, place Place, database string, keep Retention) (left int64, _ error) {
	all, err := list(ctx, place, database)
	if err != nil {
		return 0, err
	}
	for _, f := range all {
		left += f.size()
	}
	for _, f := range all[:max(len(all)-1, 0)] {
		if !f.modified.Before(keep.Needed) || !f.modified.Before(keep.Wanted) && left <= keep.Bytes {
			continue
		}
		if err := f.remove(ctx); err != nil {
			return left, err
		}
		left -= f.size()
	}
	return left, nil
}
