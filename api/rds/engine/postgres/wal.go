package postgres

import (
	"iter"
	"os"
	"regexp"
	"strconv"
	"time"
)

// The format of the write-ahead log, from xlog_internal.h, xlogrecord.h and xact.h in src/include/access.
const (
	segmentSize = 16 << 20
	pageSize    = 8192

	pageHeaderSize      = 24
	firstPageHeaderSize = 40
	pageFlagsAt         = 2
	pageRemainderAt     = 16 // the bytes that are left of a record from an earlier page
	systemIdentifierAt  = 24 // in the first page
	continuesRecord     = 1  // a page's flag

	recordHeaderSize = 24
	recordInfoAt     = 16
	recordManagerAt  = 17

	transactionManager = 1
	operationMask      = 0x70
	commitOperation    = 0x00
	commitPrepared     = 0x30

	// A commit's header is followed by tags, and those by its data, which starts with its time.
	topTransactionTag = 252
	originTag         = 253
	longDataTag       = 254
	shortDataTag      = 255
	maxCommitPrefix   = recordHeaderSize + 5 + 3 + 5 + 8

	epochMicro = 946684800e6 // the year 2000
)

var (
	segmentName = regexp.MustCompile(`^[0-9A-F]{24}$`)
	tagSizes    = map[byte]int{topTransactionTag: 5, originTag: 3, longDataTag: 5, shortDataTag: 2}
)

// listSegments returns the names of a directory's files of log, in order.
func listSegments(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if segmentName.MatchString(entry.Name()) {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// segmentStart returns the position of the first byte of a file, whose name matches segmentName.
func segmentStart(name string) uint64 {
	n, _ := strconv.ParseUint(name[8:], 16, 64)
	return n>>32<<32 + uint64(uint32(n))*segmentSize
}

// An extent has the offsets of a record's first byte, and of the byte after its last.
type extent struct{ from, to int }

// commits yields the place and the time of each complete commit that starts in a segment. The log may go on with the
// following segments, and may end anywhere.
func commits(log []byte) iter.Seq2[extent, time.Time] {
	return func(yield func(extent, time.Time) bool) {
		for page := 0; page < segmentSize && page+pageHeaderSize <= len(log); page += pageSize {
			at := page + headerSize(page)
			if order.Uint16(log[page+pageFlagsAt:])&continuesRecord != 0 {
				at += align(order.Uint32(log[page+pageRemainderAt:]))
			}
			for at+4 <= min(page+pageSize, len(log)) {
				size := order.Uint32(log[at:])
				if size < recordHeaderSize { // the rest of a segment that was ended early
					break
				}
				prefix, end := recordPrefix(log, at, int(size))
				if t, ok := commitTime(prefix); ok && !yield(extent{at, end}, t) {
					return
				}
				at += align(size)
			}
		}
	}
}

func align(size uint32) int { return (int(size) + 7) &^ 7 }

func headerSize(page int) int {
	if page%segmentSize == 0 {
		return firstPageHeaderSize
	}
	return pageHeaderSize
}

// recordPrefix returns at least maxCommitPrefix bytes of a record, or all of it, and where it ends. It returns nil if
// the log ends within the record, or if the server crashed while writing it and went on with others.
func recordPrefix(log []byte, at, size int) (prefix []byte, end int) {
	for {
		page := at - at%pageSize + pageSize
		n := min(size, page-at)
		switch {
		case at+n > len(log):
			return nil, 0
		case prefix == nil:
			prefix = log[at : at+n : at+n]
		case len(prefix) < maxCommitPrefix:
			prefix = append(prefix, log[at:at+min(n, maxCommitPrefix)]...)
		}
		if size -= n; size == 0 {
			return prefix, at + n
		}
		if at = page + headerSize(page); at > len(log) || order.Uint16(log[page+pageFlagsAt:])&continuesRecord == 0 {
			return nil, 0
		}
	}
}

func commitTime(record []byte) (time.Time, bool) {
	if len(record) < recordHeaderSize || record[recordManagerAt] != transactionManager {
		return time.Time{}, false
	}
	if operation := record[recordInfoAt] & operationMask; operation != commitOperation && operation != commitPrepared {
		return time.Time{}, false
	}
	for rest := record[recordHeaderSize:]; len(rest) > 0; {
		tag, size := rest[0], tagSizes[rest[0]]
		if size == 0 || len(rest) < size+8 {
			break
		}
		if rest = rest[size:]; tag == longDataTag || tag == shortDataTag {
			return time.UnixMicro(int64(order.Uint64(rest)) + epochMicro), true
		}
	}
	return time.Time{}, false
}
