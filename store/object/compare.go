package object

import (
	"cmp"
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
		highest = ours.inherited
	}
	newer, err4 := numbers(backup.c, `SELECT id FROM blob WHERE id > ? LIMIT 1`, highest)
	empty, err5 := x.Empty()
	if sameCloud = ours.cloud == theirs.cloud; ours.cloud == "" || theirs.cloud == "" {
		sameCloud = !empty // an older release cannot tell; keep what holds data
	}
	return sameCloud, len(newer) > 0, cmp.Or(err1, err2, err3, err4, err5)
}
