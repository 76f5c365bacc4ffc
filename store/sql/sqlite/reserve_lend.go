package sqlite

import (
	"errors"
	"syscall"
)

// UsingReserve calls create, and repeats that with space from a database's reserve while it fails with ENOSPC. It is
// for the few small files without which the process cannot start.
func UsingReserve(database string, create func() error) error {
	r := openReserve(database)
	if r == nil {
		return create()
	}
	defer r.close()
	r.mu.Lock() // or a transaction could refill it in between
	defer r.mu.Unlock()
	for {
		if err := create(); !errors.Is(err, syscall.ENOSPC) || !r.takeLocked(0) {
			return err
		}
	}
}
