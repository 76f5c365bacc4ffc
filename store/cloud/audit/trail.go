package audit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/store/base/clock"
	"eucad/store/base/inert"
	"eucad/store/base/metric"
	"eucad/store/base/trouble"
	"eucad/store/sql/rowjson"
)

const (
	fileMost   = 32 << 20  // bytes, from which on another file is begun
	filesMost  = 16        // full files of each kind; the oldest ones go
	countMost  = 1000      // files of each kind, however small
	waitMost   = 8 << 20   // bytes of each kind that wait for the disk
	spareMost  = 256 << 10 // bytes of a buffer that is used again
	usualLine  = 768       // bytes
	flushEvery = 100 * time.Millisecond
)

// A Trail writes events to the files of a directory. Its methods may be called at once.
type Trail struct {
	region   string
	troubles *trouble.List
	wake     chan struct{}
	archive  Archive // nil unless the trail is or was shared

	// Observe, if it is set before the first call, gets each added event. It must not block.
	Observe func(Event)

	mu              sync.Mutex
	changes, others journal
	day             int
	spent           map[string]int64 // bytes of changes on that day, by account

	flushMu sync.Mutex
}

// A journal is a row of files, KIND-000001.jsonl and so on, of which the last one is written.
type journal struct {
	prefix string
	most   int64 // fileMost, but for tests

	first    int   // lowest number that this process may write to; see archive.go
	rotateAt int64 // replaces most as the size of a file, unless it is 0

	waiting []byte // under Trail.mu
	lost    int    // events of which it has not told yet; the same

	spare []byte // the buffer of the last flush, under Trail.flushMu

	indexes sync.Map // the number of a file → *fileIndex
}

// Open returns the trail in dir, of the cloud of a region. troubles is told while events are lost.
func Open(dir, region string, troubles *trouble.List) *Trail {
	return &Trail{region: region, troubles: troubles, wake: make(chan struct{}, 1),
		changes: journal{prefix: filepath.Join(dir, "changes-"), most: fileMost},
		others:  journal{prefix: filepath.Join(dir, "others-"), most: fileMost}}
}

// Add has an event be written soon.
func (t *Trail) Add(e Event) {
	if t.Observe != nil {
		t.Observe(e)
	}
	j, line := &t.others, t.line(e)
	provokable := e.Type == ServiceEvent && e.Recipient != "" // by a tenant, such as with launches that fail
	t.mu.Lock()
	if e.ByOperator() && !provokable || e.changes() && t.affords(&e, len(line)) {
		j = &t.changes
	}
	if len(j.waiting) < waitMost {
		j.waiting = append(j.waiting, line...)
	} else {
		j.lost++
		metric.AuditLost.Inc()
	}
	t.mu.Unlock()
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// affords reports whether an account may have so many bytes more among the changes. Beyond a file of them in a
// day they are among the others, or one account could push out those of all. t.mu is held.
func (t *Trail) affords(e *Event, n int) bool {
	if day := e.Time.YearDay(); day != t.day {
		t.day, t.spent = day, map[string]int64{}
	}
	account := cmp.Or(e.Who.Account, e.Recipient) // a web identity has no account of its own
	t.spent[account] += int64(n)
	return t.spent[account] <= t.changes.most
}

func (t *Trail) line(e Event) []byte {
	if e.Region = t.region; e.Response == nil {
		e.Response = e.responseElements()
	}
	b, _ := rowjson.Append(make([]byte, 0, usualLine), &e) // of texts, and a time of ours
	return append(inert.JSON(b), '\n')
}

// Run writes what is added, until ctx ends.
func (t *Trail) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.wake:
			t.Flush()
			clock.Sleep(ctx, clock.System, flushEvery)
		}
	}
}

// Flush writes what waits.
func (t *Trail) Flush() {
	t.flushMu.Lock()
	defer t.flushMu.Unlock()
	t.troubles.Note("the audit trail", cmp.Or(t.flush(&t.changes), t.flush(&t.others)),
		"free disk space; until then API calls are served but not logged, and eucad_audit_lost_total counts them")
}

// LossEvent is the name of the event that tells, in its parameter "count", how many are missing before it.
const LossEvent = "LostEvents"

func (t *Trail) flush(j *journal) error {
	t.mu.Lock()
	lines, lost := j.waiting, j.lost
	j.waiting, j.spare, j.lost = j.spare[:0], nil, 0
	t.mu.Unlock()
	events := bytes.Count(lines, []byte("\n"))
	if lost > 0 {
		e := NewCloudEvent(LossEvent, "", map[string]string{"count": strconv.Itoa(lost)}, time.Now())
		lines = append(t.line(e), lines...)
	}
	if len(lines) == 0 {
		return nil
	}
	err := j.write(lines)
	if cap(lines) <= spareMost {
		j.spare = lines
	}
	if err != nil {
		metric.AuditLost.Add(float64(events))
		t.mu.Lock()
		j.lost += lost + events
		t.mu.Unlock()
	}
	return err
}

// Lost returns how many events are missing of which the trail could not tell yet.
func (t *Trail) Lost() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changes.lost + t.others.lost
}

func (j *journal) path(n int) string { return fmt.Sprintf("%s%06d.jsonl", j.prefix, n) }

// number returns the number of the file with this name, if it belongs to the journal.
func (j *journal) number(name string) (n int, ok bool) {
	n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(name, filepath.Base(j.prefix)), ".jsonl"))
	return n, err == nil
}

// numbers returns those of the files, in order.
func (j *journal) numbers() (all []int) {
	files, _ := os.ReadDir(filepath.Dir(j.prefix)) // there may be none yet
	for _, f := range files {
		if n, ok := j.number(f.Name()); ok {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

// sizes returns the size of each file by its number.
func (j *journal) sizes() map[int]int64 {
	sizes := map[int]int64{}
	for _, n := range j.numbers() {
		if info, err := os.Stat(j.path(n)); err == nil {
			sizes[n] = info.Size()
		}
	}
	return sizes
}

// expired returns the oldest files, which must go to leave space for one more full file.
func (j *journal) expired(sizes map[int]int64) []int {
	all := slices.Sorted(maps.Keys(sizes))
	var total int64
	for i, n := range slices.Backward(all) {
		if total += min(sizes[n], j.most); total > (filesMost-1)*j.most || len(all)-i > countMost {
			return all[:i+1]
		}
	}
	return nil
}

// write appends all of the lines, or none.
func (j *journal) write(lines []byte) error {
	last, size := slices.Max(append(j.numbers(), 1, j.first)), int64(0)
	if fi, err := os.Stat(j.path(last)); err == nil {
		size = fi.Size()
	}
	if size >= cmp.Or(j.rotateAt, j.most) {
		last, size = last+1, 0
		for _, n := range j.expired(j.sizes()) {
			os.Remove(j.path(n)) // or the next time
			j.indexes.Delete(n)
		}
	}
	if err := os.MkdirAll(filepath.Dir(j.prefix), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(j.path(last), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	end := []byte{0}
	if _, err := f.ReadAt(end, size-1); err == nil && end[0] != '\n' { // the power was cut within a line
		lines = append([]byte{'\n'}, lines...)
	}
	if _, err = f.Write(lines); err != nil {
		err = errors.Join(err, f.Truncate(size))
	} else {
		j.index(last).appended(size, lines)
	}
	return errors.Join(err, f.Close())
}
