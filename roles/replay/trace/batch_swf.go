package trace

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"eucad/store/base/textfile"
)

// readSWF reads a log in the Standard Workload Format.
func (l *BatchLog) readSWF(t *text, r *Reader) error {
	var nodes, cpus int
	var unscheduled []job
	header := func(name, value string) {
		value, _, _ = strings.Cut(value, "(") // the sizes of partitions may follow
		switch words := strings.Fields(value); {
		case len(words) == 0:
		case strings.EqualFold(name, "MaxNodes"):
			nodes = max(t.whole(name, words[0], -1, MaxNodes), 0)
		case strings.EqualFold(name, "MaxProcs"):
			cpus = max(t.whole(name, words[0], -1, maxCPUs), 0)
		}
	}
	err := eachJob(t, r, header, func(j job) error {
		waited := t.number("field 3 (wait time)", j.waited, -maxSeconds, maxSeconds)
		start := j.submitted + max(waited, 0)
		switch {
		case j.submitted < 0 || j.ran < 0 || j.cpus <= 0:
			r.note(j.line, "skipped jobs without a submit time, run time or processor count")
		case j.ran == 0 && j.status == swfCancelled:
			r.note(j.line, neverStarted)
		case start+j.ran > maxSeconds:
			t.fail("the job ends after more than 126 years; times must be in seconds")
		case waited < 0:
			r.note(j.line, "jobs without a wait time start in order, as soon as they fit")
			unscheduled = append(unscheduled, job{submitted: j.submitted, ran: j.ran, cpus: j.cpus})
		default:
			l.addJob(j, start)
		}
		return t.err
	})
	if err = cmp.Or(err, t.err); err != nil {
		return err
	}
	if nodes == 0 || cpus == 0 {
		r.note(0, "the header lacks MaxNodes or MaxProcs, so each processor counts as a node")
	}
	if nodes, cpus = cmp.Or(nodes, cpus), cmp.Or(cpus, nodes); nodes == 0 || nodes > min(cpus, MaxNodes) {
		return textfile.Position{File: t.File}.Errorf("the header gives no valid size of the cluster; " +
			`start the file with lines such as "; MaxNodes: 100" and "; MaxProcs: 6400"`)
	}
	if !l.schedule(unscheduled, cpus) {
		return textfile.Position{File: t.File}.Errorf("the jobs need more than 126 years; check MaxProcs in the header")
	}
	if excess := l.pack(nodes, cpus); excess > 0 {
		r.note(0, fmt.Sprintf("%d jobs start while the %d processors are too few; the excess is ignored", excess, cpus))
	}
	return nil
}

// addJob adds a job with its number of processors in place of its nodes.
func (l *BatchLog) addJob(j job, start float64) {
	l.add(uint32(math.Round(start)), uint32(math.Round(start+j.ran)), span{0, int32(j.cpus)})
}

// schedule adds jobs first come, first served. Workload models have no wait times, and would overload the cluster in
// bursts and leave it idle in between. It returns false if a job ends too late.
func (l *BatchLog) schedule(jobs []job, free int) bool {
	type release struct {
		at   float64
		cpus int
	}
	var releases []release // the earliest first
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(a.submitted, b.submitted) })
	now := 0.0
	for _, j := range jobs {
		now = max(now, j.submitted)
		for ; len(releases) > 0 && (free < j.cpus || releases[0].at <= now); releases = releases[1:] {
			now, free = max(now, releases[0].at), free+releases[0].cpus
		}
		end := now + max(j.ran, 1)
		if end > maxSeconds {
			return false
		}
		l.addJob(j, now)
		n, _ := slices.BinarySearchFunc(releases, end, func(r release, at float64) int { return cmp.Compare(r.at, at) })
		releases, free = slices.Insert(releases, n, release{end, j.cpus}), free-j.cpus
	}
	return true
}

// pack replaces the changes' numbers of processors with nodes. The format does not say where jobs ran, so the busy
// processors always fill the first nodes. It returns how many jobs did not fit.
func (l *BatchLog) pack(nodes, cpus int) (excess int) {
	for n := range nodes {
		l.Nodes, l.indexes = append(l.Nodes, fmt.Sprint("batch", n+1)), append(l.indexes, int32(n))
	}
	l.sort()
	busyCPUs, busyNodes := 0, int32(0)
	for n, c := range l.changes {
		if !c.start {
			busyCPUs -= int(c.nodes.to)
		} else if busyCPUs += int(c.nodes.to); busyCPUs > cpus {
			excess++
		}
		needed := int32((min(busyCPUs, cpus)*nodes + cpus - 1) / cpus)
		l.changes[n].nodes, busyNodes = span{min(busyNodes, needed), max(busyNodes, needed)}, needed
	}
	return excess
}
