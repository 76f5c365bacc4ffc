package object

import (
	"sync"
	"time"
)

// reads know which reads are under way, and so which files may go. A read holds its own blob, which in turn holds
// its pieces. Until it has found that blob, it holds all that the index named when it began.
type reads struct {
	mu     sync.Mutex
	next   int64
	active map[int64]int64 // the blob of each read, or unresolved
	gone   []discarded
	more   chan struct{} // there may be files to remove
}

// unresolved stands for the blob of a read that is still looking at the index.
const unresolved = -1

// A discarded file is one that reads from before since may still need.
type discarded struct{ id, since int64 }

func newReads() reads { return reads{active: map[int64]int64{}, more: make(chan struct{}, 1)} }

// begin is called before the index is read.
func (r *reads) begin() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next++
	r.active[r.next] = unresolved
	return r.next
}

// resolve says which blob a read needs.
func (r *reads) resolve(n, blob int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.active[n] = blob
	if len(r.gone) > 0 {
		r.wake()
	}
}

func (r *reads) end(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.active, n)
	if len(r.gone) > 0 {
		r.wake()
	}
}

// discard has files go that nothing names any more.
func (r *reads) discard(ids []int64) {
	if len(ids) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		r.gone = append(r.gone, discarded{id, r.next})
	}
	r.wake()
}

func (r *reads) wake() {
	select {
	case r.more <- struct{}{}:
	default:
	}
}

// free returns the files that nobody reads.
func (r *reads) free() (ids []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest, held := r.next+1, map[int64]bool{}
	for n, blob := range r.active {
		if held[blob] = true; blob == unresolved {
			oldest = min(oldest, n)
		}
	}
	left := r.gone[:0]
	for _, g := range r.gone {
		if g.since < oldest && !held[g.id] {
			ids = append(ids, g.id)
		} else {
			left = append(left, g)
		}
	}
	r.gone = left
	return ids
}

// removeAgain is how long after a failure files are removed again.
const removeAgain = time.Minute

// remover removes files until the store closes. What it leaves, the next start does.
func (s *Store) remover() {
	var left []int64
	for {
		select {
		case <-s.reads.more:
		case <-s.life.Done():
			return
		}
		left = append(left, s.reads.free()...)
		err := s.remove(left)
		if s.life.Err() != nil {
			return
		}
		s.troubles.Note("the space of deleted objects", err, "check the disk or the external S3 backend; eucad "+
			"retries every minute")
		if err == nil {
			left = nil
			continue
		}
		select {
		case <-time.After(removeAgain):
			s.reads.wake()
		case <-s.life.Done():
			return
		}
	}
}

// remove removes files, and forgets them.
func (s *Store) remove(ids []int64) error {
	if len(ids) == 0 {
		return nil
	}
	if err := s.awaitBackups(s.life); err != nil {
		return err
	}
	if err := s.blobs.Remove(s.life, ids); err != nil {
		return err
	}
	return s.write(s.life, func(t *tx) error {
		t.removes()
		for _, id := range ids {
			if err := t.forget(id); err != nil {
				return err
			}
			if s.isInherited(id) { // it stays listed until this store may delete it
				if err := t.Exec(`INSERT INTO loose (id) VALUES (?)`, id); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
