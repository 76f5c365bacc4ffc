package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"eucad/store/base/platform"
)

// Even a deletion needs disk space, and so does opening a database. So a database can have a reserve: a file beside it
// that only holds space. When the disk refuses one of SQLite's writes, that file shrinks and the write is repeated
// (reserve_files.go). It shrinks a little at a time, since whatever has filled the disk may still be writing, and it
// grows back as soon as it can. Conn.Admit decides which changes may cause that (admit.go).

// ReserveSuffix makes the name of a reserve from that of its database.
const ReserveSuffix = "-reserve"

const (
	reserveSteps = 64      // in which a reserve is used up
	minRefill    = 4 << 10 // bytes
)

// A ReserveSize is one part in Share of the file system, up to Max bytes.
type ReserveSize struct{ Share, Max int64 }

// A reserve is shared by all of a process's connections to its database.
type reserve struct {
	database string
	rule     ReserveSize

	mu     sync.Mutex
	file   *os.File // nil without users
	users  int
	size   int64 // that it should have
	held   int64
	denied bool // the disk has refused to refill it, whatever statfs says

	fullSince time.Time // zero unless the disk was full at the last look
}

var reserves sync.Map // by the database's path

// KeepReserve gives a database a reserve, for the connections that this process opens until stop is called. The file
// stays, so that the next process can start on a full disk. The database need not exist: its creation may need the
// reserve too. If its directory does not, the first connection makes the reserve.
func KeepReserve(database string, size ReserveSize) (stop func()) {
	database = filepath.Clean(database)
	reserves.Store(database, &reserve{database: database, rule: size})
	r := openReserve(database)
	return func() {
		reserves.Delete(database)
		if r != nil {
			r.close()
		}
	}
}

// openReserve returns nil for a database without one. The caller must close any other.
func openReserve(database string) *reserve {
	found, ok := reserves.Load(filepath.Clean(database))
	if !ok {
		return nil
	}
	r := found.(*reserve)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.users == 0 {
		if err := r.open(); err != nil {
			if !errors.Is(err, fs.ErrNotExist) {
				slog.Warn("the database has no reserve for a full disk", "file", database, "err", err)
			}
			return nil
		}
	}
	r.users++
	return r
}

func (r *reserve) open() error {
	path, err := filepath.EvalSymlinks(r.database) // as SQLite does for its log
	if err != nil {
		path = r.database
	}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(path), &disk); err != nil {
		return err
	}
	if disk.Blocks == 0 {
		return errors.New("its file system does not report a size")
	}
	file, err := os.OpenFile(path+ReserveSuffix, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	r.file, r.size = file, min(int64(disk.Blocks)/r.rule.Share*int64(disk.Bsize), r.rule.Max)
	var st syscall.Stat_t
	if err := syscall.Fstat(int(file.Fd()), &st); err != nil {
		return errors.Join(err, file.Close())
	}
	r.held = min(st.Size, r.size)
	if st.Blocks*512 < r.held { // a copy of the directory has made it sparse
		r.held = 0
	}
	if err := file.Truncate(r.held); err != nil {
		return errors.Join(err, file.Close())
	}
	r.refill()
	return nil
}

// close ends a use. The last connection deletes the log, whose space the next start needs again.
func (r *reserve) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refill()
	if r.users--; r.users == 0 {
		r.file.Close()
		r.file = nil
	}
}

// take frees at least n bytes if it has them, and reports whether it has freed any. r may be nil.
func (r *reserve) take(n int64) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.takeLocked(n)
}

func (r *reserve) takeLocked(n int64) bool {
	left := max(0, r.held-max(n, r.size/reserveSteps))
	if left == r.held || r.file.Truncate(left) != nil {
		return false
	}
	r.held = left
	_ = r.file.Sync() // a journaling file system reuses blocks only after a commit
	return true
}

// restore refills the reserve.
func (r *reserve) restore() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refill()
}

// refill takes free space until the reserve is whole. It does not ask how much there is, because root may have more
// than statfs says, and a quota may leave less. r.mu is held.
func (r *reserve) refill() {
	r.denied = false
	for n := r.size - r.held; n > 0; n = min(n, r.size-r.held) {
		err := platform.Allocate(int(r.file.Fd()), r.held, n)
		if err == nil {
			r.held += n
		} else if info, err := r.file.Stat(); err == nil { // it may have done a part
			r.held = info.Size()
		}
		r.denied = errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
		if err != nil && (!r.denied || n <= minRefill) {
			return
		}
		if r.denied {
			n = max(minRefill, n/2/minRefill*minRefill)
		}
	}
}

// diskSpace returns the free and total bytes of the file system, as df does.
func (r *reserve) diskSpace() (free, total int64) {
	var disk syscall.Statfs_t
	if syscall.Fstatfs(int(r.file.Fd()), &disk) != nil {
		return 2 * r.size, 0 // the write reports a broken disk
	}
	return int64(disk.Bavail) * int64(disk.Bsize), int64(disk.Blocks) * int64(disk.Bsize)
}

// A space is a measurement of a database's disk, in bytes.
type space struct {
	free, total int64
	held, size  int64 // of the reserve
}

// margin is what ordinary writes leave free beside the reserve, for the audit trail and the continuous log.
func (s space) margin() int64 { return s.size / 4 }

// low reports whether the next transaction could get near the reserve.
func (s space) low() bool { return s.free+s.held < 3*s.size }

// full reports whether ordinary writes are refused, or are about to be.
func (s space) full() bool { return s.free+s.held < s.size+2*s.margin() }

// measure refills the reserve first.
func (r *reserve) measure() space {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.measureLocked()
}

func (r *reserve) measureLocked() space {
	r.refill()
	s := space{held: r.held, size: r.size}
	s.free, s.total = r.diskSpace()
	if r.denied {
		s.free = 0
	}
	if !s.full() {
		r.fullSince = time.Time{}
	} else if r.fullSince.IsZero() {
		r.fullSince = time.Now()
		slog.Error("the disk of a database is full; only deletions and the operator's commands work", "file", r.database)
	}
	return s
}

// CheckDisk returns an error while the disk is too full for ordinary writes. Unlike other methods, any goroutine may
// call it at any time.
func (c *Conn) CheckDisk() (since time.Time, _ error) {
	r := c.reserve
	if r == nil {
		return since, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file == nil {
		return since, nil
	}
	s := r.measureLocked()
	if !s.full() {
		return since, nil
	}
	return r.fullSince, fmt.Errorf("it is full, so only deletions and the operator's commands work: %d MiB are free, "+
		"and %d of %d MiB are left in %s", s.free>>20, s.held>>20, s.size>>20, r.file.Name())
}

// ReserveSize returns the bytes of the database's reserve when it is whole, or 0.
func (c *Conn) ReserveSize() int64 {
	if c.reserve == nil {
		return 0
	}
	return c.reserve.size
}
