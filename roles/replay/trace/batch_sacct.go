package trace

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/base/hostlist"
)

// SacctCommand prints what ReadBatchLog needs: all users' jobs (-a) without steps (-X), with requeued runs (-D),
// unabridged (-P), and cut to the period (-T).
const SacctCommand = "SLURM_TIME_FORMAT=%s sacct -aXDPT -S now-30days -E now -o JobID,Partition,Start,End,NodeList"

const (
	sacctAdvice  = "export Slurm's log with: " + SacctCommand
	neverStarted = "skipped jobs that never started"

	maxIndexes     = 1 << 30 // of a BatchLog, which then takes 4 GiB
	maxCachedLists = 1 << 18
)

// A sacctReader reads the output of sacct --parsable or --parsable2.
type sacctReader struct {
	*text
	log  *BatchLog
	opt  BatchOptions
	note func(line int, text string)

	delimiter                           string
	id, partition, start, end, nodeList int // columns; partition may be -1

	byName  map[string]int32
	lists   map[string]span // most jobs repeat an earlier host list
	running []change        // the starts of jobs without an end
	last    uint32          // the latest time so far
	local   bool            // some time had no offset
}

func (l *BatchLog) readSacct(t *text, r *Reader, header string, o BatchOptions) error {
	s := &sacctReader{text: t, log: l, opt: o, note: r.note, byName: map[string]int32{}, lists: map[string]span{}}
	for _, name := range o.Nodes {
		s.addNode(name)
	}
	s.delimiter = "|"
	if n := strings.IndexAny(header, "|;\t"); n >= 0 { // not a comma, which host lists contain
		s.delimiter = header[n : n+1]
	}
	names := s.split(nil, header)
	s.readHeader(names)
	for row := []string(nil); t.err == nil; {
		line, err := t.next()
		if err == io.EOF {
			s.finish()
			return nil
		} else if err != nil {
			return err
		}
		switch row = s.split(row[:0], line); {
		case strings.Trim(line, "|; \t") == "", slices.Equal(row, names): // several exports may be concatenated
		case len(row) != len(names):
			t.fail("has %d fields, but the header has %d; it is cut off, or a field such as JobName contains %q",
				len(row), len(names), s.delimiter)
		default:
			s.readJob(row)
		}
	}
	return fmt.Errorf("%w; %s", t.err, sacctAdvice)
}

func (s *sacctReader) split(row []string, line string) []string {
	for field := range strings.SplitSeq(line, s.delimiter) {
		row = append(row, strings.TrimSpace(field))
	}
	return row
}

func (s *sacctReader) readHeader(names []string) {
	if len(names) == 1 {
		s.fail("%.60q is neither a header of sacct with | between its columns, nor the Standard Workload Format", names[0])
	}
	find := func(name string) int {
		return slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
	}
	s.id, s.partition = max(find("JobID"), find("JobIDRaw")), find("Partition")
	s.start, s.end, s.nodeList = find("Start"), find("End"), find("NodeList")
	if n := slices.Index([]int{s.id, s.start, s.end, s.nodeList}, -1); n >= 0 {
		s.fail("the header has no column %s", []string{"JobID", "Start", "End", "NodeList"}[n])
	}
}

func (s *sacctReader) readJob(row []string) {
	unset := func(column int) bool {
		return slices.Contains([]string{"Unknown", "None", "None assigned", "(null)"}, row[column])
	}
	switch {
	case strings.Contains(row[s.id], "."): // a step runs within its job
		return
	case unset(s.start) || unset(s.nodeList):
		s.note(s.Line, neverStarted)
		return
	case s.partition >= 0 && s.opt.Placeholder != "" && row[s.partition] == s.opt.Placeholder:
		s.note(s.Line, "skipped placeholders in the partition "+s.opt.Placeholder)
		return
	}
	start, nodes := s.second("Start", row[s.start]), s.nodes(row[s.nodeList])
	end := start
	if !unset(s.end) {
		end = s.second("End", row[s.end])
	}
	const hour = 3600
	if s.local && end < start && start-end <= hour {
		s.note(s.Line, "jobs that end before they start get the hour that daylight saving repeats")
		end += hour
	}
	switch s.last = max(s.last, end); {
	case end < start:
		s.note(s.Line, "skipped jobs that end before they start")
	case nodes.from == nodes.to:
		s.note(s.Line, "skipped jobs outside --batch-nodes")
	case unset(s.end):
		s.note(s.Line, "jobs without an end run until the log ends")
		s.running = append(s.running, change{start, nodes, true})
	default:
		s.log.add(start, end, nodes)
	}
}

// second returns a Unix time.
func (s *sacctReader) second(column, value string) uint32 {
	var unix int64
	var err error
	if strings.Contains(value, ":") {
		unix, err = s.parseDate(strings.Replace(value, " ", "T", 1))
	} else {
		unix, err = strconv.ParseInt(value, 10, 64)
	}
	if err != nil || unix < int64(unixTimes.Seconds()) || unix > maxSeconds {
		s.fail("%s is %.40q, not a time since 1980 such as 1767225600 or 2026-01-01T00:00:00", column, value)
	}
	return uint32(unix)
}

func (s *sacctReader) parseDate(value string) (unix int64, err error) {
	layout := "2006-01-02T15:04:05"
	switch {
	case len(value) <= len(layout):
		s.local = true
	case strings.Count(value, ":") > 2:
		layout += "Z07:00"
	default:
		layout += "Z0700"
	}
	t, err := time.ParseInLocation(layout, value, cmp.Or(s.opt.Location, time.UTC))
	return t.Unix(), err
}

// nodes returns those of a host list that count.
func (s *sacctReader) nodes(list string) span {
	if known, ok := s.lists[list]; ok {
		return known
	}
	names, err := hostlist.ExpandUpTo(list, MaxNodes)
	if strings.ContainsAny(list, `+" `) {
		s.fail("NodeList is %.40q, which is abridged or no host list", list)
	} else if err != nil {
		s.fail("NodeList: %w", err)
	}
	from := len(s.log.indexes)
	for _, name := range names {
		if n, ok := s.byName[name]; ok {
			s.log.indexes = append(s.log.indexes, n)
		} else if s.opt.Nodes == nil {
			s.log.indexes = append(s.log.indexes, s.addNode(strings.Clone(name)))
		}
	}
	if len(s.log.Nodes) > MaxNodes || len(s.log.indexes) > maxIndexes {
		s.fail("the log is too large; use a shorter period, or --batch-nodes")
	}
	if len(s.lists) == maxCachedLists {
		clear(s.lists)
	}
	nodes := span{int32(from), int32(len(s.log.indexes))}
	s.lists[strings.Clone(list)] = nodes
	return nodes
}

func (s *sacctReader) addNode(name string) int32 {
	n := int32(len(s.log.Nodes))
	s.byName[name], s.log.Nodes = n, append(s.log.Nodes, name)
	return n
}

func (s *sacctReader) finish() {
	l := s.log
	for _, c := range s.running {
		l.add(c.second, s.last, c.nodes)
	}
	l.sort()
	if s.local && s.opt.Location == nil {
		s.note(0, "times without a zone are read as UTC; if the log spans a change of the clocks, set --batch-timezone")
	}
	if l.Len() > 0 && l.changes[1].second > l.changes[0].second {
		s.note(0, "the log begins with a single job; if others are missing there, add -T to sacct, or use --warm-up")
	}
	used := make([]bool, len(l.Nodes))
	for _, n := range l.indexes {
		used[n] = true
	}
	if n := slices.Index(used, false); n >= 0 {
		s.note(0, fmt.Sprintf("some of --batch-nodes ran no job and count as always idle, such as %.40q", l.Nodes[n]))
	}
}
