package sqlite

import (
	"fmt"

	"golang.org/x/sys/unix"
	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store/base/platform"
)

// replaceFcntl has SQLite take and release its locks with platform.TryLock. They are the only system calls of a read
// transaction whose pages are cached.
func replaceFcntl(tls *libc.TLS) error {
	name, err := libc.CString("fcntl")
	if err != nil {
		return err
	}
	defer libc.Xfree(tls, name)
	set := function[func(tls *libc.TLS, vfs, name, call uintptr) int32](at[sqlite3.Tsqlite3_vfs](base).FxSetSystemCall)
	if rc := set(tls, base, name, pointer(fcntl)); rc != sqlite3.SQLITE_OK {
		return fmt.Errorf("replace SQLite's fcntl: error %d", rc)
	}
	return nil
}

// fcntl has libc repeat a call that fails, which sets errno.
func fcntl(tls *libc.TLS, fd, command int32, args uintptr) int32 {
	if command == unix.F_SETLK && platform.TryLock(int(fd), *at[*unix.Flock_t](args)) == nil {
		return 0
	}
	return libc.Xfcntl(tls, fd, command, args)
}
