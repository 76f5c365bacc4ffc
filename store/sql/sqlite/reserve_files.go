package sqlite

import (
	"sync"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// A reservedFile is the main file of a database that has a reserve, or the journal by which a new one turns its log on.
// The log draws on the same reserve; see log.write.
type reservedFile struct {
	base    sqlite3.Tsqlite3_io_methods // of the file below
	methods uintptr                     // ours, in C's memory
	reserve *reserve
}

var reservedFiles sync.Map // the address of a sqlite3_file → *reservedFile

func reservedFileOf(file uintptr) *reservedFile {
	f, _ := reservedFiles.Load(file)
	return f.(*reservedFile)
}

// reserveOfLog returns the reserve for the log or journal that SQLite opens by a name, or nil.
func reserveOfLog(tls *libc.TLS, name uintptr) *reserve {
	if f, ok := reservedFiles.Load(sqlite3.Xsqlite3_database_file_object(tls, name)); ok {
		return f.(*reservedFile).reserve
	}
	return nil
}

// mainFile returns the connection's sqlite3_file.
func (c *Conn) mainFile() uintptr {
	sqlite3.Xsqlite3_file_control(c.tls, c.db, 0, sqlite3.SQLITE_FCNTL_FILE_POINTER, c.out) // it cannot fail
	return *at[uintptr](c.out)
}

// useReserve has the connection use the database's reserve, if it has one. It precedes the first read.
func (c *Conn) useReserve(name string) {
	c.reserve = openReserve(name)
	if c.reserve != nil {
		c.reserve.serve(c.tls, c.mainFile())
	}
}

// serve puts our methods before those of an open file.
func (r *reserve) serve(tls *libc.TLS, file uintptr) {
	below := at[sqlite3.Tsqlite3_file](file)
	f := &reservedFile{base: *at[sqlite3.Tsqlite3_io_methods](below.FpMethods), reserve: r,
		methods: allocate[sqlite3.Tsqlite3_io_methods](tls)}
	if f.methods == 0 {
		return // as it was: a full disk fails its writes
	}
	m := at[sqlite3.Tsqlite3_io_methods](f.methods)
	*m = f.base
	m.FxClose = pointer(closeReserved)
	m.FxWrite = pointer(writeReserved)
	if m.FxShmMap != 0 {
		m.FxShmMap = pointer(mapReserved)
	}
	reservedFiles.Store(file, f)
	below.FpMethods = f.methods
}

func closeReserved(tls *libc.TLS, file uintptr) int32 {
	f := reservedFileOf(file)
	reservedFiles.Delete(file)
	rc := function[func(*libc.TLS, uintptr) int32](f.base.FxClose)(tls, file)
	libc.Xfree(tls, f.methods)
	return rc
}

func writeReserved(tls *libc.TLS, file, data uintptr, n int32, at int64) int32 {
	f := reservedFileOf(file)
	write := function[func(tls *libc.TLS, file, data uintptr, n int32, at int64) int32](f.base.FxWrite)
	for {
		rc := write(tls, file, data, n, at)
		// SQLite takes EDQUOT for an I/O error.
		if rc != sqlite3.SQLITE_FULL && rc != sqlite3.SQLITE_IOERR_WRITE || !f.reserve.take(int64(n)) {
			return rc
		}
	}
}

// mapReserved maps a region of the log's index, whose file it may have to create or extend.
func mapReserved(tls *libc.TLS, file uintptr, region, size, extend int32, out uintptr) int32 {
	f := reservedFileOf(file)
	mapRegion := function[func(tls *libc.TLS, file uintptr, region, size, extend int32, out uintptr) int32](
		f.base.FxShmMap)
	for {
		switch rc := mapRegion(tls, file, region, size, extend, out); rc {
		case sqlite3.SQLITE_IOERR_SHMSIZE, sqlite3.SQLITE_IOERR_SHMOPEN, sqlite3.SQLITE_CANTOPEN:
			if !f.reserve.take(int64(size)) {
				return rc
			}
		default:
			return rc
		}
	}
}
