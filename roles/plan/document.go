package plan

import (
	"errors"
	"fmt"
	"maps"
)

// A document is what several hosts must know of one thing: a Vpc, the Hosts.
// They are told it whole once, and from then on by updates U, so that what a
// change costs does not depend on the size of the document D. All of its
// methods are one line each; see Vpc.
type document[D, U any] interface {
	*D
	name() string
	revision() *uint64
	own()                 // gives it Parts of its own
	head(u *U) *Update[D] // what all updates have
	change(u *U)          // makes the changes of u in the Parts
	wrap(h Update[D]) U   // an update with that and no changes
}

// An Update is what all updates have. It leads a document D from revision Base
// to revision Rev, or is Whole. Applying what is Whole needs no base.
type Update[D any] struct {
	Base  uint64 `json:",omitempty"`
	Rev   uint64 `json:",omitempty"`
	Whole *D     `json:",omitempty"`
}

// Parts are one kind of what is in a document, by id. A part is never changed,
// only replaced, so that a copy of a document costs its maps.
type Parts[T any] map[string]T

// Changes are parts that an update replaces; nil: the part is gone.
type Changes[T any] map[string]*T

// change makes the changes c.
func (p Parts[T]) change(c Changes[T]) {
	for id, v := range c {
		if v == nil {
			delete(p, id)
		} else {
			p[id] = *v
		}
	}
}

// own returns a copy that is no nil map.
func (p Parts[T]) own() Parts[T] {
	if p == nil {
		return Parts[T]{}
	}
	return maps.Clone(p)
}

// Differences returns the changes that make is of was.
func Differences[T comparable](was, is Parts[T]) Changes[T] {
	return DifferencesFunc(was, is, func(a, b T) bool { return a == b })
}

// DifferencesFunc is Differences for parts that are not comparable.
func DifferencesFunc[T any](was, is Parts[T], equal func(a, b T) bool) Changes[T] {
	out := Changes[T]{}
	for id, v := range is {
		if w, ok := was[id]; !ok || !equal(w, v) {
			out[id] = &v
		}
	}
	for id := range was {
		if _, ok := is[id]; !ok {
			out[id] = nil
		}
	}
	return out
}

// Put replaces one part, or takes it out when v is nil, and notes that in changes.
func Put[T any](parts Parts[T], changes *Changes[T], id string, v *T) {
	if *changes == nil {
		*changes = Changes[T]{}
	}
	if (*changes)[id] = v; v == nil {
		delete(parts, id)
	} else {
		parts[id] = *v
	}
}

// ErrBase says that an update is of another revision than the document has:
// the whole of it is needed.
var ErrBase = errors.New("the document has another revision")

// update makes the change u in d.
func update[D, U any, P document[D, U]](d P, u U) error {
	h := d.head(&u)
	if h.Whole != nil {
		*d = *h.Whole
		d.own()
		return nil
	}
	rev := d.revision()
	if h.Base != *rev {
		return fmt.Errorf("%w: %s is at revision %d, but the update is based on %d", ErrBase, d.name(), *rev, h.Base)
	}
	if *rev == 0 {
		d.own() // there was nothing yet
	}
	d.change(&u)
	*rev = h.Rev
	return nil
}

// copied returns a document that later updates of d leave alone.
func copied[D, U any, P document[D, U]](d P) *D {
	c := *d
	P(&c).own()
	return &c
}

// whole returns an update that is all of d as it is now.
func whole[D, U any, P document[D, U]](d P) U {
	return d.wrap(Update[D]{Whole: copied[D, U](d)})
}

// A Master is a document at whoever tells it to hosts: as it is now, and what
// the last pass over the store did to it. A pass is Begin, then any number of
// Change, and Seal; then For says what each host must be told.
type Master[D, U any, P document[D, U]] struct {
	Doc D

	next *U   // what the pass changes; nil: nothing
	anew bool // the pass made it anew, and no update leads to it
	all  *U   // the whole of it, made when the first host needs it
}

// Begin begins a pass.
func (m *Master[D, U, P]) Begin() { m.next, m.anew, m.all = nil, false, nil }

// Change returns the update in which to note what is changed in Doc; see Put.
func (m *Master[D, U, P]) Change() *U {
	if m.next == nil {
		m.next = new(P(&m.Doc).wrap(Update[D]{}))
	}
	return m.next
}

// Anew says that Doc was made anew, in place of one of revision rev (0: none).
// Whoever has that is told the whole of it.
func (m *Master[D, U, P]) Anew(rev uint64) {
	m.anew = true
	*P(&m.Doc).revision() = rev
}

// Changed reports whether the pass has changed anything.
func (m *Master[D, U, P]) Changed() bool { return m.next != nil || m.anew }

// Seal gives Doc, if the pass has changed it, a revision: that of the store, rev,
// or a later one when that has been told already.
func (m *Master[D, U, P]) Seal(rev uint64) {
	if !m.Changed() {
		return
	}
	mine := P(&m.Doc).revision()
	was := *mine
	*mine = max(rev, was+1)
	if m.anew {
		m.next = nil
		return
	}
	h := P(&m.Doc).head(m.next)
	h.Base, h.Rev = was, *mine
}

// Rev returns the revision of the document.
func (m *Master[D, U, P]) Rev() uint64 { return *P(&m.Doc).revision() }

// For returns what a host must be told that has the document of revision has
// (0: none), and nil when it has the newest.
func (m *Master[D, U, P]) For(has uint64) *U {
	if has == m.Rev() {
		return nil
	}
	if m.next != nil && has != 0 && has == P(&m.Doc).head(m.next).Base {
		return m.next
	}
	if m.all == nil {
		m.all = new(whole[D, U](P(&m.Doc)))
	}
	return m.all
}
