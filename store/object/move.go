package object

import "eucad/store/sql/sqldb"

// MarkOriginal has an index that was copied from the other engine take the place of its source; see origin.go.
func MarkOriginal(c sqldb.Conn) error { return c.Exec(`UPDATE origin SET home = ?`, anyHome) }

// MarkCopy has such an index count as a copy, even if its source was not opened since MarkOriginal.
func MarkCopy(c sqldb.Conn) error {
	return c.Exec(`UPDATE origin SET home = 'unknown' WHERE home = ?`, anyHome)
}

// TakeOver is Index.TakeOver for an index in PostgreSQL.
func TakeOver(c sqldb.Conn) error {
	return c.Exec(`UPDATE origin SET inherited = 0, home = ?`, anyHome)
}
