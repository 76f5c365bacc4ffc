package traffic

import (
	"context"

	"eucad/store/sql/postgres"
)

// UsedBytes returns what counts against the database's limit: its size, less the space that new rows can reuse.
func (db *DB) UsedBytes(ctx context.Context) (used int64, err error) {
	if !db.Exists() {
		return 0, nil
	}
	err = db.Read(ctx, func(rx Rx) error {
		size, free, err := db.sizeOf(rx.c)
		used = size - free
		// Sampling the tables is costly, and changes no verdict far from the limit.
		if pg, ok := rx.c.(*postgres.Conn); ok && err == nil && free == 0 && size > db.opt.Limit/2 {
			used, err = pg.LiveSize(db.Name.Schema())
		}
		return err
	})
	return used, err
}
