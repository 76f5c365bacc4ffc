package trace

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"eucad/store/base/textfile"
)

// A BatchLog says when a batch system's jobs occupied which nodes. Its times count from the first job's start.
type BatchLog struct {
	Nodes  []string
	Notes  []string // what was skipped or assumed; show them to the user
	SHA256 []byte

	changes []change // by time, and ends before starts
	indexes []int32  // of Nodes; changes share parts of it
}

// A change is the start or end of a job. It is small, because a year can have tens of millions.
type change struct {
	second uint32
	nodes  span // of BatchLog.indexes
	start  bool
}

type span struct{ from, to int32 }

// Len returns the number of starts and ends.
func (l *BatchLog) Len() int { return len(l.changes) }

// Change returns the nth start or end, with the indexes of the nodes that it takes or releases. Jobs may share a node.
func (l *BatchLog) Change(n int) (at time.Duration, nodes []int32, start bool) {
	c := l.changes[n]
	return time.Duration(c.second-l.changes[0].second) * time.Second, l.indexes[c.nodes.from:c.nodes.to], c.start
}

// Duration returns the time until the last job ends.
func (l *BatchLog) Duration() time.Duration {
	at, _, _ := l.Change(l.Len() - 1)
	return at
}

// add gives each job at least a second, because even the shortest takes its nodes back.
func (l *BatchLog) add(start, end uint32, nodes span) {
	l.changes = append(l.changes, change{start, nodes, true}, change{max(end, start+1), nodes, false})
}

// sort makes the order independent of that of the file, except among equally large jobs.
func (l *BatchLog) sort() {
	slices.SortFunc(l.changes, func(a, b change) int {
		switch {
		case a.second != b.second:
			return cmp.Compare(a.second, b.second)
		case a.start == b.start:
			return cmp.Compare(a.nodes.to-a.nodes.from, b.nodes.to-b.nodes.from)
		case a.start:
			return 1
		}
		return -1
	})
}

// BatchOptions say how to read sacct's output.
type BatchOptions struct {
	Nodes       []string       // that count; nil: those on which any job ran
	Location    *time.Location // of times without an offset; nil: unknown
	Placeholder string         // the partition whose jobs are eucad's own
}

// ReadBatchLog reads sacct's output or the Standard Workload Format, which it tells apart by the first line. The file
// may be compressed, unsorted or a pipe.
func ReadBatchLog(ctx context.Context, path string, o BatchOptions) (*BatchLog, error) {
	l, r := &BatchLog{}, &Reader{}
	if err := fromText(func(t *text, r *Reader) error { return l.read(t, r, o) })(ctx, path, r); err != nil {
		return nil, err
	}
	l.Notes, l.SHA256 = r.Notes(), r.SHA256
	return l, nil
}

func (l *BatchLog) read(t *text, r *Reader, o BatchOptions) (err error) {
	first := ""
	for (strings.TrimSpace(first) == "" || strings.HasPrefix(first, "sep=")) && err == nil { // a spreadsheet's hint
		first, err = t.next()
	}
	switch words := strings.Fields(first); {
	case err != nil:
	case words[0][0] != ';' && (strings.Contains(first, "NodeList") || len(words) < swfFields):
		err = l.readSacct(t, r, first, o)
	case o.Nodes != nil:
		err = t.Errorf("the Standard Workload Format has no node names to select; leave out --batch-nodes")
	default:
		t.again = first
		err = l.readSWF(t, r)
	}
	if (err == nil || err == io.EOF) && l.Len() == 0 {
		return textfile.Position{File: t.File}.Errorf("%s",
			strings.Join(slices.Concat([]string{"no job has run"}, r.Notes(), []string{sacctAdvice}), "; "))
	}
	return err
}
