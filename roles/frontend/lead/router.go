package lead

import "sync"

// A route says where calls go. With neither a term nor a leader, they wait.
type route struct {
	term    *term           // this front end serves them
	leader  *remote         // they are forwarded
	outage  error           // the database is unreachable, so waiting for a leader is pointless
	changed <-chan struct{} // closed when there is a newer route
}

// A router holds the current route, and counts the calls that a term is serving. The zero value routes nowhere.
type router struct {
	mu      sync.Mutex
	route   route
	changed chan struct{}
	calls   *batch // those admitted since the last pause
}

// A batch counts calls under way.
type batch struct {
	n        int
	paused   bool
	finished chan struct{}
}

func (r *router) current() route {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.currentLocked()
}

func (r *router) currentLocked() route {
	if r.changed == nil {
		r.changed = make(chan struct{})
	}
	rt := r.route
	rt.changed = r.changed
	if rt.term != nil && !rt.term.Leads() {
		rt.term = nil
	}
	return rt
}

// enter returns the route of a call. If that has a term, the caller must call leave when it has answered.
func (r *router) enter() (_ route, leave func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rt, b := r.currentLocked(), r.calls
	if rt.term == nil {
		return rt, nil
	}
	b.n++
	return rt, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if b.n--; b.n == 0 && b.paused {
			close(b.finished)
		}
	}
}

// lead routes calls to a term.
func (r *router) lead(t *term) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.route.term, r.calls = t, &batch{finished: make(chan struct{})}
	r.wakeLocked()
}

// pause holds new calls. The channel is closed when those admitted since lead have finished.
func (r *router) pause() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.calls
	if !b.paused && b.n == 0 {
		close(b.finished)
	}
	r.route.term, b.paused = nil, true
	return b.finished
}

// follow routes calls to another front end, or to none.
func (r *router) follow(leader *remote) {
	r.mu.Lock()
	was := r.route.leader
	if was != leader {
		r.route.leader = leader
		r.wakeLocked()
	}
	r.mu.Unlock()
	if was != nil && was != leader {
		was.retire()
	}
}

func (r *router) setOutage(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.route.outage = err; err != nil {
		r.wakeLocked()
	}
}

// wake makes waiting calls read the route again.
func (r *router) wake() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wakeLocked()
}

func (r *router) wakeLocked() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}
