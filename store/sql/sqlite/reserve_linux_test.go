package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A smallDisk has 32 MiB, and a database whose reserve has 2 MiB.
type smallDisk struct {
	*testing.T
	*Engine
	dir string
}

func newSmallDisk(t *testing.T) *smallDisk {
	t.Parallel()
	d := &smallDisk{T: t, dir: t.TempDir()}
	if err := syscall.Mount("none", d.dir, "tmpfs", 0, "size=32m"); err != nil {
		t.Skipf("a small file system needs root: %v", err)
	}
	t.Cleanup(func() { d.must(syscall.Unmount(d.dir, 0)) })
	t.Cleanup(KeepReserve(d.path(), ReserveSize{Share: 16, Max: 1 << 30}))
	d.Engine = d.connect()
	t.Cleanup(func() { d.must(d.Close()) })
	d.must(d.change(Essential, `CREATE TABLE t (id INTEGER PRIMARY KEY, body TEXT)`))
	return d
}

func (d *smallDisk) path() string { return filepath.Join(d.dir, "db") }

func (d *smallDisk) must(err error) {
	if d.Helper(); err != nil {
		d.Fatal(err)
	}
}

func (d *smallDisk) connect() *Engine {
	c, err := Open(d.path(), 0)
	d.must(err)
	d.must(c.Script(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = 4000`))
	return &Engine{Conn: c}
}

// change commits a statement if it is admitted.
func (d *smallDisk) change(p Priority, query string, args ...any) error {
	err := d.Begin()
	if err == nil {
		err = d.Admit(func() error { return d.Exec(query, args...) }, func() Priority { return p })
	}
	if err == nil {
		err = d.Commit()
	}
	if err != nil {
		_ = d.Rollback() // SQLite may have done so by itself
	}
	d.ReleaseFreePages()
	return err
}

func (d *smallDisk) add(p Priority) error {
	return d.change(p, `INSERT INTO t (body) VALUES (?)`, strings.Repeat("x", 40_000))
}

// addAll adds rows until one is refused, and returns how many it has added.
func (d *smallDisk) addAll(p Priority) (n int) {
	d.Helper()
	for ; ; n++ {
		err := d.add(p)
		if errors.Is(err, ErrReserved) {
			return n
		}
		d.must(err)
	}
}

// fill has another program take all free space.
func (d *smallDisk) fill() {
	f, err := os.OpenFile(filepath.Join(d.dir, "other"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	d.must(err)
	defer f.Close()
	for block := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		d.Fatal(err)
	}
}

func (d *smallDisk) wantRows(c *Engine, want int) {
	d.Helper()
	var rows int
	var verdict string
	d.must(c.Row(`SELECT COUNT(*) FROM t WHERE body = ?`, strings.Repeat("x", 40_000)).Scan(&rows))
	d.must(c.Row(`PRAGMA integrity_check`).Scan(&verdict))
	if rows != want || verdict != "ok" {
		d.Errorf("%d rows are intact, want %d; the database is %s", rows, want, verdict)
	}
}

func TestEachPriorityLeavesSpaceForTheNext(t *testing.T) {
	d := newSmallDisk(t)
	rows := d.addAll(Ordinary)
	if info, err := os.Stat(d.path() + ReserveSuffix); err != nil || info.Size() != 2<<20 || rows < 600 {
		t.Fatalf("%d ordinary rows have left the reserve as %v, %v", rows, info, err)
	}
	if _, err := d.CheckDisk(); err == nil {
		t.Error("the full disk is not reported")
	}
	d.fill()
	more := d.addAll(Cleanup)
	if more < 20 {
		t.Errorf("clean-up has added only %d rows", more)
	}
	d.must(d.change(Ordinary, `SELECT COUNT(*) FROM t`))
	for range 5 {
		d.fill()
		d.must(d.add(Essential))
	}
	d.wantRows(d.Engine, rows+more+5)
}

// The other program takes whatever becomes free, also while the database is closed.
func TestReserveOutlastsAProgramThatKeepsWriting(t *testing.T) {
	d := newSmallDisk(t)
	for range 300 {
		d.must(d.add(Ordinary))
	}
	for n := range 200 {
		if n%10 == 5 {
			d.must(d.Close())
			d.fill()
			d.Engine = d.connect()
		}
		d.fill()
		d.must(d.change(Cleanup, `UPDATE t SET id = -id WHERE id = ?`, n+1))
		d.fill()
		if err := d.add(Ordinary); !errors.Is(err, ErrReserved) {
			t.Fatalf("an ordinary write returns %v", err)
		}
	}
	d.wantRows(d.Engine, 300)
}

func TestDatabaseIsCreatedOnAFullDisk(t *testing.T) {
	d := newSmallDisk(t)
	name := filepath.Join(d.dir, "later")
	defer KeepReserve(name, ReserveSize{Share: 64, Max: 1 << 30})()
	d.fill()
	c, err := Open(name, 0)
	d.must(err)
	defer c.Close()
	d.must(c.Script(`PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; CREATE TABLE t (id INTEGER)`))
}

// A transaction that is too large has moved the whole reserve into the log.
func TestReserveOutlastsAFailedTransaction(t *testing.T) {
	d := newSmallDisk(t)
	rows := d.addAll(Ordinary)
	d.fill()
	if err := d.change(Essential, `UPDATE t SET body = upper(body)`); err == nil {
		t.Fatal("the disk is not full")
	}
	d.must(d.change(Essential, `UPDATE t SET id = 0 WHERE id = 1`))
	d.must(d.add(Cleanup))
	d.wantRows(d.Engine, rows+1)
}

func TestDeletedRowsFreeTheDisk(t *testing.T) {
	d := newSmallDisk(t)
	rows := d.addAll(Ordinary)
	d.fill()
	reader := d.connect()
	defer reader.Close()
	reader.ReadOnly = true
	d.must(reader.Begin())
	d.wantRows(reader, rows)
	d.must(d.change(Ordinary, `DELETE FROM t WHERE id % 2 = 0 AND id <= 400`))
	d.wantRows(reader, rows)
	d.must(reader.Rollback())

	d.ReleaseFreePages()
	d.wantRows(reader, rows-200)
	d.must(os.WriteFile(filepath.Join(d.dir, "object"), make([]byte, 4<<20), 0o600))
	if _, err := d.CheckDisk(); err != nil {
		t.Error(err)
	}
	more := d.addAll(Ordinary)
	if more < 30 {
		t.Errorf("only %d rows fit again", more)
	}
	d.wantRows(reader, rows-200+more)
}

func TestDamagedFreelistReleasesNothing(t *testing.T) {
	t.Parallel()
	for name, trunk := range map[string]string{
		"a loop":            "\x00\x00\x00\x02\x00\x00\x00\x00",
		"a page twice":      "\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x03\x00\x00\x00\x03",
		"the first page":    "\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x01\x00\x00\x00\x03",
		"too few pages":     "\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x03",
		"too long for page": "\x00\x00\x00\x00\x00\x01\x00\x00",
	} {
		content := make([]byte, 4*512)
		copy(content[28:], "\x00\x00\x00\x04\x00\x00\x00\x02\x00\x00\x00\x03") // 4 pages, of which 3 are free
		copy(content[512:], trunk)
		f, err := os.Create(filepath.Join(t.TempDir(), "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.Write(content); err != nil {
			t.Fatal(err)
		}
		if pages, err := freeLeaves(int(f.Fd()), 512); !errors.Is(err, errFreelist) {
			t.Errorf("with %s, the free pages are %v, %v", name, pages, err)
		}
	}
}
