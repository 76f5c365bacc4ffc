// Package borrow models how eucad borrows the idle nodes of a batch system, whose jobs come from a log.
//
// A Model decides when nodes open and close, and measures loans and the jobs' waits. Its caller supplies the guests:
// package replay those of the real front end, and Estimate one on every open node. Jobs keep their logged times and
// nodes, so a wait is measured but delays no other job.
package borrow

import (
	"container/list"
	"time"

	"eucad/roles/replay/trace"
)

// Options say which nodes are borrowed.
type Options struct {
	Log      *trace.BatchLog
	After    time.Duration // for which a node is idle before it opens
	MaxNodes int           // that are open or being evicted; 0: all
}

// A Model follows a log through time. Nodes are indexes of the log's. The times of its calls must not decrease.
type Model struct {
	opt     Options
	setOpen func(node int, open bool)

	next      int // change of the log
	nodes     []node
	available list.List // indexes of nodes without jobs, guests or a loan; the longest idle first
	evicting  int
	meter
}

type node struct {
	jobs         int
	open, guests bool
	since        time.Duration // when it became available, or opened
	available    *list.Element
	waiting      []*job
}

// A job waits for the guests of some of its nodes.
type job struct {
	start          time.Duration
	nodes, blocked int
}

// New returns a Model that measures from warmUp on, and calls setOpen when a node opens or closes.
func New(o Options, warmUp time.Duration, setOpen func(node int, open bool)) *Model {
	m := &Model{opt: o, setOpen: setOpen, nodes: make([]node, len(o.Log.Nodes))}
	m.meter = meter{from: warmUp, idle: len(m.nodes), waits: map[time.Duration]int{}}
	for k := range m.nodes {
		m.offer(k)
		m.nodes[k].since = -o.After // it was idle before the log began
	}
	return m
}

// Next returns when to call Step, or false at the end of the log. SetGuests can change the answer.
func (m *Model) Next() (time.Duration, bool) {
	if m.next == m.opt.Log.Len() {
		return 0, false
	}
	at, _, _ := m.opt.Log.Change(m.next)
	if _, due, ok := m.candidate(); ok {
		at = min(at, max(due, m.now))
	}
	return at, true
}

// candidate returns the node to open next, and from when.
func (m *Model) candidate() (k int, due time.Duration, ok bool) {
	if m.available.Len() == 0 || m.opt.MaxNodes > 0 && m.open+m.evicting >= m.opt.MaxNodes {
		return 0, 0, false
	}
	k = m.available.Front().Value.(int)
	return k, m.nodes[k].since + m.opt.After, true
}

// Step ends and starts the jobs that are due, and then opens nodes.
func (m *Model) Step(now time.Duration) {
	m.advance(now)
	for ; m.next < m.opt.Log.Len(); m.next++ {
		at, nodes, start := m.opt.Log.Change(m.next)
		if at > now {
			break
		}
		if start {
			m.startJob(nodes)
		} else {
			m.endJob(nodes)
		}
	}
	for k, due, ok := m.candidate(); ok && due <= now; k, due, ok = m.candidate() {
		n := &m.nodes[k]
		m.withdraw(n)
		n.open, n.since = true, now
		m.open++
		m.setOpen(k, true)
	}
}

func (m *Model) startJob(nodes []int32) {
	j := &job{start: m.now, nodes: len(nodes)}
	for _, k := range nodes {
		n := &m.nodes[k]
		if n.jobs++; n.jobs == 1 {
			m.idle--
		}
		m.withdraw(n)
		if n.open {
			m.close(int(k))
		}
		if n.guests {
			j.blocked++
			n.waiting = append(n.waiting, j)
		}
	}
	if j.blocked == 0 {
		m.recordWait(j, m.now)
	}
}

func (m *Model) close(k int) {
	n := &m.nodes[k]
	n.open = false
	m.open--
	if n.guests {
		m.used--
		m.evicting++
	}
	m.recordLoan(n.since)
	m.setOpen(k, false)
}

func (m *Model) endJob(nodes []int32) {
	for _, k := range nodes {
		if m.nodes[k].jobs--; m.nodes[k].jobs == 0 {
			m.idle++
			m.offer(int(k))
		}
	}
}

// offer makes a closed node available, unless it has jobs or guests.
func (m *Model) offer(k int) {
	if n := &m.nodes[k]; n.jobs == 0 && !n.guests {
		n.since, n.available = m.now, m.available.PushBack(k)
	}
}

func (m *Model) withdraw(n *node) {
	if n.available != nil {
		m.available.Remove(n.available)
		n.available = nil
	}
}

// SetGuests says whether a node has any guest now. Only an open node may get its first.
func (m *Model) SetGuests(now time.Duration, k int, guests bool) {
	n := &m.nodes[k]
	if n.guests == guests {
		return
	}
	m.advance(now)
	switch n.guests = guests; {
	case guests:
		m.used++
	case n.open:
		m.used--
	default:
		m.evicting--
		m.unblock(n, now)
		m.offer(k)
	}
}

func (m *Model) unblock(n *node, at time.Duration) {
	for _, j := range n.waiting {
		if j.blocked--; j.blocked == 0 {
			m.recordWait(j, at)
		}
	}
	n.waiting = n.waiting[:0]
}

// Finish ends all loans and waits, and returns the result.
func (m *Model) Finish(now time.Duration) Result {
	m.advance(now)
	for k := range m.nodes {
		n := &m.nodes[k]
		if n.open {
			m.recordLoan(n.since)
		}
		m.unblock(n, now)
	}
	return m.result(len(m.nodes))
}
