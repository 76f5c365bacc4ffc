package audit

import (
	"bufio"
	"bytes"
	"cmp"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	minRead, maxRead = 16 << 10, 256 << 10 // bytes that a search reads at a time

	// Unauthenticated clients choose the names of actions, so these bound the memory of an index.
	maxNames, maxNameLength = 4096, 64
)

// A fileIndex has 44 bytes for each line of a file, so that a search reads and parses only the lines that can match.
// It is in memory: the files stay the only record, and no call pays for another write. Lines are indexed as they are
// written, and those of earlier starts by the first search that filters them.
type fileIndex struct {
	mu      sync.Mutex
	size    int64 // of the lines that it has
	entries []entry
	names   map[string]uint16 // numbers for accounts and actions
	flags   flags             // of any entry

	accounts map[string]*postings // for Trail.History

	first, last uint32 // the extremes of the entries' times
}

// An entry describes a line. A time or a name that is 0 is unknown, and matches any query.
type entry struct {
	length                    uint32
	time, request             uint32 // Unix seconds, and a hash
	caller, recipient, action uint16
	flags                     flags
}

type flags uint8

const (
	failed flags = 1 << iota
	mayChange
	notPageRead
	unnamed // a name or the time is unknown
)

func (j *journal) index(n int) *fileIndex {
	x, ok := j.indexes.Load(n)
	if !ok {
		x, _ = j.indexes.LoadOrStore(n, &fileIndex{})
	}
	return x.(*fileIndex)
}

// appended notes lines that were written at an offset, unless a search has yet to index those before them.
func (x *fileIndex) appended(offset int64, lines []byte) {
	if !x.mu.TryLock() { // the disk must not wait for a search, and the next one catches up
		return
	}
	defer x.mu.Unlock()
	if x.limit(offset); x.size == offset {
		for line := range bytes.Lines(lines) {
			x.add(line)
		}
	}
}

// limit empties the index of a file that is shorter than it was: somebody has truncated or deleted it.
func (x *fileIndex) limit(size int64) {
	if size < x.size {
		x.size, x.entries, x.names, x.flags, x.first, x.last = 0, nil, nil, 0, 0, 0
		x.accounts = nil
	}
}

// extend indexes the whole lines of a file up to a size.
func (x *fileIndex) extend(file io.ReaderAt, size int64) error {
	if size <= x.size {
		return nil
	}
	in := bufio.NewReaderSize(io.NewSectionReader(file, x.size, size-x.size), int(min(size-x.size, maxRead)))
	for {
		line, err := in.ReadSlice('\n')
		if err == bufio.ErrBufferFull {
			start := slices.Clone(line)
			line, err = in.ReadBytes('\n')
			line = append(start, line...)
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		x.add(line)
	}
}

// add does not parse the line, which would cost ten times as much. A caller chooses the keys of requestParameters,
// and could imitate a field with one, so the fields before those are found by their first occurrence, and the fields
// after them by their last.
func (x *fileIndex) add(line []byte) {
	head, _, _ := bytes.Cut(line, []byte(`"requestParameters":`))
	tail := line[max(bytes.LastIndex(line, []byte(`"requestID":"`)), 0):]
	e := entry{length: uint32(len(line)), request: crc32.ChecksumIEEE(field(tail, `"requestID":"`)),
		caller: x.number(field(head, `"accountId":"`)), recipient: x.number(field(tail, `"recipientAccountId":"`)),
		action: x.number(field(head, `"eventName":"`))}
	if at, err := time.Parse(time.RFC3339, string(field(head, `"eventTime":"`))); err == nil {
		e.time = seconds(at)
	}
	if field(head, `"errorCode":"`) != nil {
		e.flags |= failed
	}
	if !bytes.Contains(tail, []byte(`"readOnly":true`)) && string(field(tail, `"eventCategory":"`)) != Data &&
		(e.flags&failed == 0 || bytes.Contains(tail, []byte(`"resources":`))) {
		e.flags |= mayChange
	}
	if !bytes.Contains(tail, []byte(`"sessionCredentialFromConsole"`)) || !isPageRead(line) {
		e.flags |= notPageRead
	}
	if e.time == 0 || e.caller == 0 || e.recipient == 0 || e.action == 0 {
		e.flags |= unnamed
	}
	x.post(line, head, tail, e.time)
	x.first, x.last = min(cmp.Or(x.first, e.time), e.time), max(x.last, e.time)
	x.entries, x.size, x.flags = append(x.entries, e), x.size+int64(len(line)), x.flags|e.flags
}

// field returns the text after a key, up to the next quote.
func field(record []byte, key string) []byte {
	_, rest, _ := bytes.Cut(record, []byte(key))
	text, _, _ := bytes.Cut(rest, []byte(`"`))
	return text
}

func seconds(t time.Time) uint32 { return uint32(min(max(t.Unix(), 0), math.MaxUint32)) }

// number returns 0 for a name that the index does not take.
func (x *fileIndex) number(name []byte) uint16 {
	n, known := x.names[string(name)]
	if known || len(x.names) == maxNames || len(name) > maxNameLength || bytes.IndexByte(name, '\\') >= 0 {
		return n
	}
	if x.names == nil {
		x.names = map[string]uint16{}
	}
	n = uint16(len(x.names) + 1)
	x.names[string(name)] = n
	return n
}
