package sqlite

import (
	"fmt"
	"sync"
	"syscall"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store/base/platform"
)

// Left to itself, SQLite makes two system calls for each page that a commit
// changed, and flushes the log's times with its data: a third of what a commit
// costs. Here all that is written to a log is gathered and goes out in one
// piece, before the flush at the latest.
//
// What is promised stays as it was. A commit is over only after xSync, which
// writes what was gathered and waits until the disk has it; other connections
// learn of its pages after that. A process that dies before it has written
// leaves a log that ends with the commit before. All of this rests on
// synchronous=FULL: with less, SQLite commits without xSync.

// fileSystem is what SQLite knows our way to write logs by.
const fileSystem = "eucad"

// gatherMax is how many bytes are gathered before they are written all the
// same: a batch of some thirty launches.
const gatherMax = 512 << 10

// register makes our file system known to SQLite, once.
var register = sync.OnceValue(func() error {
	tls := libc.NewTLS() // its memory stays, as SQLite's list of file systems does
	base = sqlite3.Xsqlite3_vfs_find(tls, 0)
	if base == 0 {
		return fmt.Errorf("SQLite has no file system")
	}
	if err := replaceFcntl(tls); err != nil {
		return err
	}
	name, err := libc.CString(fileSystem)
	if err != nil {
		return err
	}
	vfs := allocate[sqlite3.Tsqlite3_vfs](tls)
	if vfs == 0 {
		return fmt.Errorf("no memory for SQLite's file system")
	}
	v := at[sqlite3.Tsqlite3_vfs](vfs)
	*v = *at[sqlite3.Tsqlite3_vfs](base)
	v.FpNext, v.FzName, v.FxOpen = 0, name, pointer(openFile)
	if rc := sqlite3.Xsqlite3_vfs_register(tls, vfs, 0); rc != sqlite3.SQLITE_OK {
		return fmt.Errorf("register SQLite's file system: error %d", rc)
	}
	return nil
})

// base is the file system that does the work.
var base uintptr

// A log is an open log of SQLite's. SQLite uses it from one thread at a time.
type log struct {
	base    sqlite3.Tsqlite3_io_methods // of the file below
	methods uintptr                     // ours, in C's memory
	buf     uintptr                     // gatherMax bytes in C's memory, 0 before the first write
	from    int64                       // where in the file buf begins
	n       int                         // how much of buf is waiting

	temporary bool     // see MarkTemporary
	reserve   *reserve // may be nil
}

// logs finds the log of a sqlite3_file.
var logs sync.Map // uintptr → *log

func logOf(file uintptr) *log {
	l, _ := logs.Load(file)
	return l.(*log)
}

// openFile opens any file below, and puts our methods before those of a log.
func openFile(tls *libc.TLS, _, name, file uintptr, flags int32, outFlags uintptr) int32 {
	open := function[func(tls *libc.TLS, vfs, name, file uintptr, flags int32, out uintptr) int32](
		at[sqlite3.Tsqlite3_vfs](base).FxOpen)
	rc := open(tls, base, name, file, flags, outFlags)
	if flags&(sqlite3.SQLITE_OPEN_WAL|sqlite3.SQLITE_OPEN_MAIN_JOURNAL) == 0 {
		return rc
	}
	reserve := reserveOfLog(tls, name)
	for rc == sqlite3.SQLITE_CANTOPEN && reserve.take(0) { // on some file systems even an empty file needs space
		rc = open(tls, base, name, file, flags, outFlags)
	}
	if rc != sqlite3.SQLITE_OK {
		return rc
	}
	if flags&sqlite3.SQLITE_OPEN_WAL == 0 {
		if reserve != nil {
			reserve.serve(tls, file)
		}
		return rc
	}
	f := at[sqlite3.Tsqlite3_file](file)
	l := &log{base: *at[sqlite3.Tsqlite3_io_methods](f.FpMethods), methods: allocate[sqlite3.Tsqlite3_io_methods](tls)}
	if l.methods == 0 {
		return rc // as it was: slower
	}
	m := at[sqlite3.Tsqlite3_io_methods](l.methods)
	*m = l.base
	m.FxClose = pointer(closeLog)
	m.FxRead = pointer(readLog)
	m.FxWrite = pointer(writeLog)
	m.FxTruncate = pointer(truncateLog)
	m.FxSync = pointer(syncLog)
	m.FxFileSize = pointer(sizeOfLog)
	l.temporary, l.reserve = isTemporary(libc.GoString(name)), reserve
	logs.Store(file, l)
	f.FpMethods = l.methods
	return rc
}

// closeLog drops what was gathered: no commit waits for it any more.
func closeLog(tls *libc.TLS, file uintptr) int32 {
	l := logOf(file)
	logs.Delete(file)
	rc := function[func(*libc.TLS, uintptr) int32](l.base.FxClose)(tls, file)
	libc.Xfree(tls, l.methods)
	if l.buf != 0 {
		libc.Xfree(tls, l.buf)
	}
	return rc
}

func writeLog(tls *libc.TLS, file, data uintptr, n int32, at int64) int32 {
	l := logOf(file)
	if l.n > 0 && (at != l.from+int64(l.n) || l.n+int(n) > gatherMax) {
		if rc := l.flush(file); rc != sqlite3.SQLITE_OK {
			return rc
		}
	}
	if l.buf == 0 {
		l.buf = libc.Xmalloc(tls, gatherMax)
	}
	if l.buf == 0 || n > gatherMax {
		return l.write(file, data, n, at)
	}
	if l.n == 0 {
		l.from = at
	}
	copy(span(l.buf+uintptr(l.n), int(n)), span(data, int(n)))
	l.n += int(n)
	return sqlite3.SQLITE_OK
}

// flush writes what was gathered. When that fails the commit does too, and
// SQLite writes the same place again.
func (l *log) flush(file uintptr) int32 {
	n := l.n
	if n == 0 {
		return sqlite3.SQLITE_OK
	}
	l.n = 0
	return l.write(file, l.buf, int32(n), l.from)
}

// write goes past SQLite's file system, which writes no more than 128 KiB at once.
func (l *log) write(file, data uintptr, n int32, at int64) int32 {
	fd := fileNumber(file)
	for rest := span(data, int(n)); len(rest) > 0; {
		done, err := syscall.Pwrite(fd, rest, at)
		switch {
		case err == syscall.EINTR:
		case err == syscall.ENOSPC || err == syscall.EDQUOT || err == nil && done == 0:
			if !l.reserve.take(int64(len(rest))) {
				return sqlite3.SQLITE_FULL
			}
		case err != nil:
			return sqlite3.SQLITE_IOERR_WRITE
		default:
			rest, at = rest[done:], at+int64(done)
		}
	}
	return sqlite3.SQLITE_OK
}

func readLog(tls *libc.TLS, file, into uintptr, n int32, at int64) int32 {
	l := logOf(file)
	if at+int64(n) > l.from && at < l.from+int64(l.n) {
		if rc := l.flush(file); rc != sqlite3.SQLITE_OK {
			return rc
		}
	}
	return function[func(tls *libc.TLS, file, into uintptr, n int32, at int64) int32](l.base.FxRead)(tls, file,
		into, n, at)
}

func truncateLog(tls *libc.TLS, file uintptr, size int64) int32 {
	l := logOf(file)
	if rc := l.flush(file); rc != sqlite3.SQLITE_OK {
		return rc
	}
	return function[func(tls *libc.TLS, file uintptr, size int64) int32](l.base.FxTruncate)(tls, file, size)
}

func sizeOfLog(tls *libc.TLS, file, out uintptr) int32 {
	l := logOf(file)
	if rc := l.flush(file); rc != sqlite3.SQLITE_OK {
		return rc
	}
	return function[func(tls *libc.TLS, file, out uintptr) int32](l.base.FxFileSize)(tls, file, out)
}

// syncLog makes durable all that was written. Once the directory has the log's
// name, which SQLite sees to at first, the data and the size are all that
// counts; SQLite was built to flush the times too.
func syncLog(tls *libc.TLS, file uintptr, flags int32) int32 {
	l := logOf(file)
	if rc := l.flush(file); rc != sqlite3.SQLITE_OK || l.temporary {
		return rc
	}
	if at[sqlite3.TunixFile](file).FctrlFlags&sqlite3.UNIXFILE_DIRSYNC != 0 {
		return function[func(tls *libc.TLS, file uintptr, flags int32) int32](l.base.FxSync)(tls, file, flags)
	}
	for {
		switch err := platform.SyncData(fileNumber(file)); err {
		case nil:
			return sqlite3.SQLITE_OK
		case syscall.EINTR:
		default:
			return sqlite3.SQLITE_IOERR_FSYNC
		}
	}
}

// fileNumber returns the descriptor of a file of SQLite's file system for Unix.
func fileNumber(file uintptr) int { return int(at[sqlite3.TunixFile](file).Fh) }
