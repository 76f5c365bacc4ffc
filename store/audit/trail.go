package audit

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/store/clock"
	"eucad/store/cloud"
	"eucad/store/inert"
	"eucad/store/metric"
	"eucad/store/trouble"
)

const (
	fileMost   = 32 << 20 // bytes, from which on another file is begun
	filesMost  = 16       // of each kind; the oldest ones go
	waitMost   = 8 << 20  // bytes of each kind that wait for the disk
	flushEvery = 100 * time.Millisecond
)

// A Trail writes events to the files of a directory. Its methods may be called at once.
type Trail struct {
	region   string
	troubles *trouble.List
	wake     chan struct{}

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

	waiting []byte // under Trail.mu
	lost    int    // events of which it has not told yet; the same
}

// Open returns the trail in dir, of the cloud of a region. troubles is told while events are lost.
func Open(dir, region string, troubles *trouble.List) *Trail {
	return &Trail{region: region, troubles: troubles, wake: make(chan struct{}, 1),
		changes: journal{prefix: filepath.Join(dir, "changes-"), most: fileMost},
		others:  journal{prefix: filepath.Join(dir, "others-"), most: fileMost}}
}

// Add has an event be written soon.
func (t *Trail) Add(e Event) {
	j, line := &t.others, t.line(e)
	t.mu.Lock()
	if e.Who.Type == operator || e.changes() && t.affords(&e, len(line)) {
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
	b, _ := json.Marshal(&e) // of texts, and a time of ours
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
	j.waiting, j.lost = nil, 0
	t.mu.Unlock()
	events := bytes.Count(lines, []byte("\n"))
	if lost > 0 {
		e := New(cloud.Call{Service: OperatorService, Action: LossEvent, RequestID: rand.Text()}, time.Now())
		e.Type, e.Parameters = "AwsServiceEvent", map[string]string{"count": strconv.Itoa(lost)}
		lines = append(t.line(e), lines...)
	}
	if len(lines) == 0 {
		return nil
	}
	err := j.write(lines)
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

// numbers returns those of the files, in order.
func (j *journal) numbers() (all []int) {
	files, _ := os.ReadDir(filepath.Dir(j.prefix)) // there may be none yet
	for _, f := range files {
		digits := strings.TrimSuffix(strings.TrimPrefix(f.Name(), filepath.Base(j.prefix)), ".jsonl")
		if n, err := strconv.Atoi(digits); err == nil {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

// write appends all of the lines, or none.
func (j *journal) write(lines []byte) error {
	all := j.numbers()
	last, size := slices.Max(append(all, 1)), int64(0)
	if fi, err := os.Stat(j.path(last)); err == nil {
		size = fi.Size()
	}
	if size >= j.most {
		last, size = last+1, 0
		for _, n := range all[:max(len(all)+1-filesMost, 0)] {
			os.Remove(j.path(n)) // or the next time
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
	}
	return errors.Join(err, f.Close())
}
