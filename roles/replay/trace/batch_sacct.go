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

	columns sacctColumns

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
	s.columns.readHeader(t, header)
	for row := []string(nil); t.err == nil; {
		line, err := t.next()
		if err == io.EOF {
			s.finish()
			return nil
		} else if err != nil {
			return err
		}
		row = s.columns.split(row[:0], line)
		if isBlank(strings.ReplaceAll(line, s.columns.delimiter, "")) || slices.Equal(row, s.columns.names) {
			continue // several exports may be concatenated
		}
		if j, ok := s.columns.job(row, s.isTime); ok {
			s.readJob(j)
		} else {
			s.note(s.Line, fmt.Sprintf("skipped lines that are cut off, or unclear because a field such as JobName contains %q",
				s.columns.delimiter))
		}
	}
	return fmt.Errorf("%w; %s", t.err, sacctAdvice)
}

func (s *sacctReader) readJob(j sacctJob) {
	switch {
	case strings.Contains(j[jobID], "."): // a step runs within its job
		return
	case isUnset(j[jobStart]) || isUnset(j[jobNodes]):
		s.note(s.Line, neverStarted)
		return
	case s.opt.Placeholder != "" && j[jobPartition] == s.opt.Placeholder:
		s.note(s.Line, "skipped placeholders in the partition "+s.opt.Placeholder)
		return
	}
	start, nodes := s.second("Start", j[jobStart]), s.nodes(j[jobNodes])
	end := start
	if !isUnset(j[jobEnd]) {
		end = s.second("End", j[jobEnd])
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
	case isUnset(j[jobEnd]):
		s.note(s.Line, "jobs without an end run until the log ends")
		s.running = append(s.running, change{start, nodes, true})
	default:
		s.log.add(start, end, nodes)
	}
}

// second returns a Unix time.
func (s *sacctReader) second(column, value string) uint32 {
	unix, local, ok := s.parseTime(value)
	if s.local = s.local || local; !ok {
		s.fail("%s is %.40q, not a time since 1980 such as 1767225600 or 2026-01-01T00:00:00", column, value)
	}
	return uint32(unix)
}

func (s *sacctReader) isTime(value string) bool {
	_, _, ok := s.parseTime(value)
	return ok
}

// parseTime also reports whether the time is a date without an offset.
func (s *sacctReader) parseTime(value string) (unix int64, local, ok bool) {
	var err error
	if strings.Contains(value, ":") {
		layout := "2006-01-02T15:04:05"
		switch local = len(value) <= len(layout); {
		case local:
		case strings.Count(value, ":") > 2:
			layout += "Z07:00"
		default:
			layout += "Z0700"
		}
		var t time.Time
		t, err = time.ParseInLocation(layout, strings.Replace(value, " ", "T", 1), cmp.Or(s.opt.Location, time.UTC))
		unix = t.Unix()
	} else {
		unix, err = strconv.ParseInt(value, 10, 64)
	}
	return unix, local, err == nil && unix >= int64(unixTimes.Seconds()) && unix <= maxSeconds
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
