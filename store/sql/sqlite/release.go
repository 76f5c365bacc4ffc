package sqlite

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"syscall"

	"eucad/store/base/platform"
)

// ReleaseFreePages gives the space of deleted rows back to a disk that is three quarters full, if the database has a
// reserve. SQLite would keep it, and VACUUM needs more space than such a disk has. So it punches holes where the file
// has free pages, whose content SQLite never reads.
//
// It is for the only writer of a database without auto_vacuum, between transactions. While a reader needs an older
// state, it does nothing.
func (c *Conn) ReleaseFreePages() {
	w := &c.writer
	if w.pageSize == 0 || w.space.free > w.space.total/4 {
		return
	}
	var free int64
	if c.Row(`PRAGMA freelist_count`).Scan(&free) != nil {
		return // the next transaction reports it
	}
	w.released = min(w.released, free)
	if w.releaseFailed || (free-w.released)*w.pageSize < w.space.margin()/2 || c.checkpoint() > 0 {
		return
	}
	fd := fileNumber(c.mainFile()) // closing a descriptor of our own would drop SQLite's locks
	pages, err := freeLeaves(fd, w.pageSize)
	for len(pages) > 0 && err == nil {
		n := 1
		for n < len(pages) && pages[n] == pages[0]+int64(n) {
			n++
		}
		err = platform.PunchHole(fd, (pages[0]-1)*w.pageSize, int64(n)*w.pageSize)
		pages = pages[n:]
	}
	if err != nil {
		w.releaseFailed = true
		slog.Warn("the database keeps the space of deleted rows for itself", "file", c.reserve.database, "err", err)
		return
	}
	w.released = free
	c.reserve.restore()
}

var errFreelist = errors.New("its list of free pages is damaged; run eucad check")

// freeLeaves returns the sorted numbers of the free pages, without those that hold the list of them
// (https://sqlite.org/fileformat2.html#the_freelist). The log must be checkpointed.
func freeLeaves(fd int, pageSize int64) (leaves []int64, err error) {
	page := make([]byte, pageSize)
	word := func(n int64) int64 { return int64(binary.BigEndian.Uint32(page[4*n:])) }
	read := func(number int64) error {
		n, err := syscall.Pread(fd, page, (number-1)*pageSize)
		if err == nil && n != len(page) {
			return errFreelist
		}
		return err
	}
	if err := read(1); err != nil {
		return nil, err
	}
	last, trunk, count := word(7), word(8), int(word(9))
	var trunks []int64
	for ; trunk != 0 && len(trunks)+len(leaves) < count; trunk = word(0) {
		if err := read(trunk); err != nil {
			return nil, err
		}
		if word(1) > pageSize/4-2 {
			return nil, errFreelist
		}
		trunks = append(trunks, trunk)
		for n := range word(1) {
			leaves = append(leaves, word(2+n))
		}
	}
	all := slices.Concat(trunks, leaves)
	slices.Sort(all)
	if trunk != 0 || len(all) != count || count > 0 && (all[0] < 2 || all[count-1] > last) ||
		len(slices.Compact(all)) != count {
		return nil, errFreelist
	}
	slices.Sort(leaves)
	return leaves, nil
}
