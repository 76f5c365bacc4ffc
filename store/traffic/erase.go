package traffic

import (
	"context"

	"eucad/store/sql/sqlite"
)

// erasedCounter is 1 while the database's free space has no plaintext that an earlier release wrote.
const erasedCounter = "traffic-erased"

const setCounter = `INSERT INTO traffic_counter (name, value) VALUES (?, ?)
	ON CONFLICT (name) DO UPDATE SET value = excluded.value`

// NeedErasure notes that the transaction replaces plaintext, which stays in free space until EraseFreeSpace.
func (tx Tx) NeedErasure() error { return tx.Exec(setCounter, erasedCounter, 0) }

// EraseFreeSpace rewrites the database without deleted data: once, and again after each NeedErasure. PostgreSQL
// rewrites only the chunks and a module's table. Writes wait meanwhile. It must not run concurrently with NeedErasure.
// It reports false if it must be repeated, because a deleted chunk has yet to leave the database.
func (db *DB) EraseFreeSpace(ctx context.Context, table string) (done bool, err error) {
	var waits bool
	err = db.Read(ctx, func(rx Rx) error {
		return rx.Row(`SELECT EXISTS (SELECT 1 FROM traffic_counter WHERE name = ? AND value = 1),
			EXISTS (SELECT 1 FROM traffic_chunk_data JOIN traffic_chunk USING (id) WHERE deleted > 0)`, erasedCounter).
			Scan(&done, &waits)
	})
	if err != nil || done || waits {
		return done, err
	}
	if db.opt.Term != nil {
		err = db.opt.Term.EraseFreeSpace(db.Name.Schema(), table, "traffic_chunk_data")
	} else {
		err = db.eraseFile(ctx)
	}
	if err == nil {
		err = db.Write(ctx, func(tx Tx) error { return tx.Exec(setCounter, erasedCounter, 1) })
	}
	return err == nil, err
}

// eraseFile borrows the writer's connection between two transactions.
func (db *DB) eraseFile(ctx context.Context) error {
	result := make(chan error)
	select {
	case db.between <- func(c *sqlite.Engine) { result <- db.rewrite(c) }:
		return <-result
	case <-ctx.Done():
		return ctx.Err()
	case <-db.life.Done():
		return errClosed
	}
}

func (db *DB) rewrite(c *sqlite.Engine) error {
	if db.paused.Load() {
		return errPaused
	}
	size, free, err := db.sizeOf(c)
	if err == nil {
		err = db.Name.CheckDisk(db.opt.Dir, size-free) // or its log would take the space of other writers
	}
	if err != nil {
		return err
	}
	return c.EraseFreeSpace()
}
