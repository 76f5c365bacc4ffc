package audit

import (
	"hash/crc32"
	"io"
	"math"
	"os"
	"slices"
)

// candidates calls f with the lines of a file that q may want, the last one first, for as long as it returns true.
func (t *Trail) candidates(j *journal, n int, q *Query, f func(line []byte) bool) error {
	if *q == (Query{Text: q.Text}) {
		return backward(j.path(n), f)
	}
	file, err := os.Open(j.path(n))
	if err != nil {
		return err
	}
	defer file.Close()
	x := j.index(n)
	size, err := t.measure(file, x)
	if err != nil {
		return err
	}
	x.mu.Lock()
	err = x.extend(file, size)
	entries, end, s := x.entries, x.size, x.sieve(q)
	x.mu.Unlock()
	if err != nil || s == nil {
		return err
	}
	return s.read(file, entries, end, f)
}

// measure returns the size up to which the index of a file may be extended.
func (t *Trail) measure(file *os.File, x *fileIndex) (int64, error) {
	t.flushMu.Lock() // a write that fails is cut off again
	defer t.flushMu.Unlock()
	size, err := file.Seek(0, io.SeekEnd)
	if x.mu.TryLock() {
		x.limit(size)
		x.mu.Unlock()
	}
	return size, err
}

// A sieve is a Query in the terms of one file's index.
type sieve struct {
	from, to   uint32 // both are included
	request    uint32 // 0 for any
	anyAccount bool
	account    uint16
	actions    []bool // by number; nil for any
	flags      flags
}

// sieve returns nil if no line of the file can match.
func (x *fileIndex) sieve(q *Query) *sieve {
	s := &sieve{from: seconds(q.From), to: math.MaxUint32, request: crc32.ChecksumIEEE([]byte(q.Request)),
		anyAccount: q.Account == "", account: x.names[q.Account]}
	if !q.To.IsZero() {
		s.to = seconds(q.To)
	}
	for flag, wanted := range map[flags]bool{failed: q.Failed, mayChange: q.Changes, notPageRead: q.NoPageReads} {
		if wanted {
			s.flags |= flag
		}
	}
	if q.Action != "" {
		s.actions = make([]bool, len(x.names)+1)
		for name, n := range x.names {
			s.actions[n] = q.wantsAction(name)
		}
	}
	absent := s.from > x.last || s.to < x.first || !s.anyAccount && s.account == 0 ||
		s.actions != nil && !slices.Contains(s.actions, true)
	if x.flags&s.flags != s.flags || absent && x.flags&unnamed == 0 {
		return nil
	}
	return s
}

func (s *sieve) passes(e *entry) bool {
	return e.flags&s.flags == s.flags && (s.request == 0 || s.request == e.request) &&
		(s.anyAccount || e.caller == s.account || e.recipient == s.account || e.caller == 0 || e.recipient == 0) &&
		(s.actions == nil || e.action == 0 || s.actions[e.action]) && (e.time == 0 || e.time >= s.from && e.time <= s.to)
}

// read calls f with the lines of the entries that pass, which end at an offset. It reads neighbours together.
func (s *sieve) read(file io.ReaderAt, entries []entry, end int64, f func(line []byte) bool) error {
	var b []byte
	for i, limit := len(entries), minRead; i > 0; {
		first, size := i, 0
		for ; first > 0 && size < limit && s.passes(&entries[first-1]); first-- {
			size += int(entries[first-1].length)
		}
		if first == i {
			i--
			end -= int64(entries[i].length)
			continue
		}
		b, end, limit = slices.Grow(b[:0], size)[:size], end-int64(size), min(2*limit, maxRead)
		if _, err := file.ReadAt(b, end); err != nil {
			return err
		}
		for ; i > first; i-- {
			start := size - int(entries[i-1].length)
			if !f(b[start:size]) {
				return nil
			}
			size = start
		}
	}
	return nil
}
