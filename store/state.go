package store

import (
	"fmt"
	"reflect"

	"eucad/store/cloud"
)

// A State is what a module keeps in the writer's memory, usually a cache of rows. The writer reports savepoints and
// rollbacks to it, so that it never keeps what the database has undone. Only one goroutine uses it.
type State interface {
	// Savepoint is called before each Write and each Tx.Try. Earlier savepoints of this depth or more have ended.
	Savepoint(Savepoint)

	// RollBack undoes all that followed an open savepoint.
	RollBack(Savepoint)

	// Reset drops all that was read from the database, after a whole batch of writes has failed.
	Reset()
}

// A Savepoint is a point to which the writer may roll back.
type Savepoint struct {
	Depth      int    // 0 for a Write, and one more for each Tx.Try
	WriteCount uint64 // see Tx.WriteCount
}

// WriteCount grows with each statement that writes. What was read at a count above that of a Savepoint may be undone
// by a rollback to it.
func (tx Tx) WriteCount() uint64 { return tx.c.writeCount }

// Uncommitted reports whether the open batch has written a row of a kind.
func (tx Tx) Uncommitted(kind Kind) bool { return tx.c.written[kind] == pendingRev }

// StateOf returns the State of type S. It panics if the store was opened without that module.
func StateOf[S State](tx Tx) S { return findState[S](tx.c.states) }

// WithState configures the State of type S. It must follow WithModules.
func WithState[S State](configure func(S)) Option {
	return func(db *DB) { configure(findState[S](db.states)) }
}

func newStates(modules []Module) (all []State) {
	for _, m := range modules {
		if m.NewState != nil {
			all = append(all, m.NewState())
		}
	}
	return all
}

func findState[S State](all []State) S {
	for _, s := range all {
		if s, ok := s.(S); ok {
			return s
		}
	}
	panic(fmt.Sprintf("the store was opened without the module of %v: use schema.Open", reflect.TypeFor[S]()))
}

// Scratch returns the writer's transaction if the store was opened with WithScratch, whose reads run in it.
func (rx Rx) Scratch() (Tx, bool) {
	if rx.c.scratch == nil {
		return Tx{}, false
	}
	return Tx{rx}, true
}

// Preloaded is a module's state on a reader: rows that it has read ahead, to save round trips. Table.Find and Rx.Tags
// ask it first. Its methods return nil for what it has not read.
type Preloaded interface {
	Body(kind Kind, id string) []byte
	Tags(account, id string) []cloud.Tag
}

// CanPreload reports whether this is a read-only transaction in which each query costs a round trip.
func (rx Rx) CanPreload() bool { return rx.Remote() && !rx.c.writes }

// SetPreloaded keeps p, which may be nil, until the transaction ends. It requires CanPreload.
func (rx Rx) SetPreloaded(p Preloaded) { rx.c.preloaded = p }

// Preloaded returns what SetPreloaded has kept, or nil.
func (rx Rx) Preloaded() Preloaded { return rx.c.preloaded }
