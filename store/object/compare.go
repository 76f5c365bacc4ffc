package object

import (
	"cmp"

	"eucad/store/sql/capture"
)

// Compare reports whether x and the index from a backup belong to the same cloud, and
// whether the backup has blobs that its cloud wrote after x last saw it.
func (x *Index) Compare(backup *Index) (sameCloud, backupNewer bool, err error) {
	if has, err := hasTable(x.c, "blob"); !has {
		return false, false, err
	}
	ours, err1 := originOf(x.c)
	theirs, err2 := originOf(backup.c)
	highest, err3 := highestID(x.c)
	if ours.inherited > 0 && theirs.home != ours.home { // the copy's own uploads say nothing about the original's
		err3 = x.c.Row(`SELECT COALESCE(MAX(id), 0) FROM blob WHERE id <= ?`, ours.inherited).Scan(&highest)
	}
	newer, err4 := numbers(backup.c, `SELECT id FROM blob WHERE id > ? LIMIT 1`, highest)
	empty, err5 := x.Empty()
	if sameCloud = ours.cloud == theirs.cloud; ours.cloud == "" || theirs.cloud == "" {
		sameCloud = !empty // an older release cannot tell; keep what holds data
	}
	return sameCloud, len(newer) > 0, cmp.Or(err1, err2, err3, err4, err5)
}

// IsBefore reports whether the index is known to precede a position of the continuous log.
func (x *Index) IsBefore(p capture.Position) bool {
	own, _ := capture.Current(x.c) // Verify finds damage
	return own != 0 && own < p
}
