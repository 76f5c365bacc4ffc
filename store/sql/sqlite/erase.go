package sqlite

import (
	"cmp"
	"errors"
)

// EraseFreeSpace rewrites the database, so that neither its file nor its log keeps deleted data. It needs as much free
// space as the database takes, both beside it and for temporary files. No transaction may be open.
func (c *Conn) EraseFreeSpace() error {
	// The temporary copy may be too large for memory.
	err := errors.Join(c.Script(`PRAGMA temp_store = FILE; VACUUM`), c.Script(`PRAGMA temp_store = MEMORY`))
	var busy, frames, copied int
	err = cmp.Or(err, c.Row(`PRAGMA wal_checkpoint(TRUNCATE)`).Scan(&busy, &frames, &copied))
	if err == nil && busy != 0 {
		return errors.New("a reader still uses the write-ahead log")
	}
	return err
}
