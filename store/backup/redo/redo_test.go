package redo

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"eucad/store/sql/capture"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type folder string

func (d folder) Walk(_ context.Context, fn func(string, int64, time.Time)) error {
	all, err := os.ReadDir(string(d))
	for _, e := range all {
		if info, err := e.Info(); err == nil {
			fn(e.Name(), info.Size(), info.ModTime())
		}
	}
	return err
}

func (d folder) path(name string) string { return filepath.Join(string(d), name) }

func (d folder) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(d.path(name))
}

func (d folder) Remove(_ context.Context, name string) error { return os.Remove(d.path(name)) }

func (d folder) Put(_ context.Context, name string, _ int64, content io.Reader) error {
	if _, err := os.Stat(d.path(name)); err == nil {
		return errors.New(name + " would be overwritten")
	}
	b, err := io.ReadAll(content)
	return errors.Join(err, os.WriteFile(d.path(name), b, 0o600))
}

func (d folder) files() []string {
	names, _ := filepath.Glob(d.path("*"))
	return names
}

var testLog = Log{Database: "store", Key: bytes.Repeat([]byte{1}, 32)}

// A site is a database of numbers, its log and a target.
type site struct {
	testing.TB
	file          string
	local, target folder
	epoch         uint64
	now           time.Time

	c        *sqlite.Engine
	recorder *capture.Recorder
	writer   *Writer
	shipper  *Shipper
}

func newSite(t testing.TB) *site {
	s := &site{TB: t, file: filepath.Join(t.TempDir(), "db"), local: folder(t.TempDir()), target: folder(t.TempDir()),
		epoch: 1, now: time.Now()}
	must(t, s.open(s.file).Script(`CREATE TABLE number (n INTEGER PRIMARY KEY, data BLOB) STRICT`))
	s.restart()
	return s
}

func (s *site) open(name string) *sqlite.Engine {
	c, err := sqlite.Open(name, 0)
	must(s, err)
	s.Cleanup(func() { c.Close() })
	must(s, c.Script(`PRAGMA synchronous = OFF`))
	return &sqlite.Engine{Conn: c}
}

func (s *site) restart() {
	var err error
	s.c = s.open(s.file)
	s.recorder, err = capture.Start(s.c, s.now)
	must(s, err)
	s.writer = testLog.NewWriter(s, string(s.local), s.epoch)
	s.Cleanup(s.writer.Close)
	s.shipper = &Shipper{Database: testLog.Database, Dir: string(s.local), Local: s.local, Target: s.target}
}

func (s *site) Snapshot(_ context.Context, fn func(sqldb.Conn) error) error { return fn(s.c) }
func (s *site) Recorder() *capture.Recorder                                 { return s.recorder }

func (s *site) insert(n int, data []byte) {
	must(s, s.c.Begin())
	must(s, s.c.Exec(`INSERT INTO number VALUES (?, ?)`, n, data))
	must(s, s.recorder.BeforeCommit(s.c))
	must(s, s.c.Commit())
	s.recorder.Ended(nil)
}

func (s *site) cut() {
	s.now = s.now.Add(time.Second)
	must(s, s.writer.Cut(s.Context(), s.now))
	must(s, s.shipper.Ship(s.Context(), s.writer.End()))
}

// add logs each number in a piece of its own.
func (s *site) add(numbers ...int) {
	for _, n := range numbers {
		s.insert(n, nil)
		s.cut()
	}
}

func (s *site) backUp() string {
	name := filepath.Join(s.TempDir(), "backup")
	must(s, s.c.CopyTo(name))
	return name
}

func (s *site) restore(backup string, from Place, to time.Time) (numbers []int, out Replayed, err error) {
	name := filepath.Join(s.TempDir(), "restored")
	saved := s.open(backup)
	must(s, saved.CopyTo(name))
	position, err := capture.Current(saved)
	must(s, err)
	files, err := testLog.Find(s.Context(), from)
	must(s, err)
	out, err = files.Replay(s.Context(), name, position, to)
	must(s, sqldb.Each(s.open(name), `SELECT n FROM number ORDER BY n`, func(row sqldb.Row) error {
		numbers = append(numbers, 0)
		return row.Scan(&numbers[len(numbers)-1])
	}))
	return numbers, out, err
}

func (s *site) wantAll(backup string, want ...int) {
	s.Helper()
	for _, from := range []Place{s.local, s.target} {
		got, out, err := s.restore(backup, from, time.Time{})
		if !slices.Equal(got, want) || err != nil || out.Short != nil || out.Time.UnixMilli() != s.now.UnixMilli() {
			s.Errorf("restored %v, %+v, %v; want %v as of %v", got, out, err, want, s.now)
		}
	}
}

func TestLogContinuesEveryBackup(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	backups := []string{s.backUp()}
	s.add(1)
	s.insert(2, nil)
	backups = append(backups, s.backUp()) // in the middle of a piece
	s.insert(3, nil)
	s.restart() // before those were logged
	s.restart()
	s.add(4)
	backups = append(backups, s.backUp())
	s.now = s.now.Add(fileAge)
	s.add(5)
	s.now = s.now.Add(-24 * time.Hour)
	s.restart()
	s.add(6)
	s.now = s.now.Add(Heartbeat)
	s.cut()
	for _, backup := range append(backups, s.backUp()) {
		s.wantAll(backup, 1, 2, 3, 4, 5, 6)
	}
	if whole, _ := filepath.Glob(s.target.path("*" + suffix)); len(whole) != 3 || len(s.target.files()) != 5 {
		t.Errorf("the target has %q, want three whole files and two parts", s.target.files())
	}
}

func TestReplayToATime(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	backup := s.backUp()
	s.add(1, 2)
	then := s.now
	s.add(3)
	if got, out, err := s.restore(backup, s.target, then); !slices.Equal(got, []int{1, 2}) || err != nil ||
		out.Short != nil {
		t.Errorf("restored %v, %+v, %v; want 1 and 2", got, out, err)
	}
}

func TestFork(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	before := s.backUp()
	s.add(1, 2)
	content, err := os.ReadFile(s.file)
	must(t, err)
	s.add(3)
	abandoned, next := s.backUp(), *s
	next.file, next.local, next.epoch = filepath.Join(t.TempDir(), "rolled back"), folder(t.TempDir()), 2
	must(t, os.WriteFile(next.file, content, 0o600))
	next.restart()
	next.add(4)
	s.now = s.now.Add(time.Hour)
	s.add(5) // a former leader that wakes up
	if got, out, err := s.restore(before, s.target, time.Time{}); !slices.Equal(got, []int{1, 2, 4}) || err != nil ||
		out.Short != nil {
		t.Errorf("restored %v, %+v, %v; want the later epoch's 1, 2 and 4", got, out, err)
	}
	if got, _, err := s.restore(abandoned, s.target, time.Time{}); !slices.Equal(got, []int{1, 2, 3}) ||
		!errors.Is(err, ErrNoLog) {
		t.Errorf("a backup of the abandoned branch gives %v, %v; want it unchanged, and ErrNoLog", got, err)
	}
}

func TestDamageEndsTheReplay(t *testing.T) {
	t.Parallel()
	edit := func(s *site, name string, change func([]byte) []byte) {
		b, err := os.ReadFile(name)
		must(s, err)
		must(s, os.WriteFile(name, change(b), 0o600))
	}
	// The target has a whole file with 1 and 2, one with 3, and a part each for 4, 5 and 6.
	for name, tt := range map[string]struct {
		damage func(s *site, files []string)
		want   []int
	}{
		"altered": {want: []int{1}, damage: func(s *site, files []string) {
			edit(s, files[0], func(b []byte) []byte { b[len(b)-1] ^= 1; return b })
		}},
		"torn": {want: []int{1}, damage: func(s *site, files []string) {
			edit(s, files[0], func(b []byte) []byte { return b[:len(b)-1] })
		}},
		"a missing file": {want: []int{1, 2}, damage: func(s *site, files []string) { must(s, os.Remove(files[1])) }},
		"a missing part": {want: []int{1, 2, 3, 4}, damage: func(s *site, files []string) { must(s, os.Remove(files[3])) }},
		"reordered": {want: []int{1, 2, 3, 4}, damage: func(s *site, files []string) {
			must(s, os.Rename(files[4], files[3]))
		}},
		"renamed": {want: []int{1, 2}, damage: func(s *site, files []string) {
			must(s, os.Rename(files[0]+".copy", files[1]))
		}},
		"foreign": {want: []int{1, 2, 3, 4, 5, 6}, damage: func(s *site, _ []string) {
			other := Log{Database: "store", Key: make([]byte, 32)}.NewWriter(s, string(s.target), 9)
			defer other.Close()
			must(s, other.Cut(s.Context(), s.now.Add(time.Hour)))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			backup := s.backUp()
			s.add(1, 2)
			s.writer.Close()
			s.add(3)
			s.writer.Close()
			s.add(4, 5, 6)
			files := s.target.files()
			must(t, os.Link(files[0], files[0]+".copy"))
			tt.damage(s, files)
			got, out, err := s.restore(backup, s.target, time.Time{})
			if !slices.Equal(got, tt.want) || err != nil || out.Short == nil || out.Until.IsZero() {
				t.Errorf("restored %v, %+v, %v; want %v and the reason", got, out, err, tt.want)
			}
		})
	}
}

func TestLargePieceIsAtomic(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	backup, data := s.backUp(), make([]byte, frameMax*2/3)
	s.add(1)
	for n := 2; n <= 5; n++ {
		rand.Read(data)
		s.insert(n, data)
	}
	s.cut()
	s.wantAll(backup, 1, 2, 3, 4, 5)
	must(t, os.Truncate(s.local.files()[0], s.writer.End().Size-1))
	if got, out, err := s.restore(backup, s.local, time.Time{}); !slices.Equal(got, []int{1}) || err != nil || !out.Torn {
		t.Errorf("restored %v, %+v, %v; want only the piece before the torn one", got, out, err)
	}
}

func TestFailedWriteLosesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	backup := s.backUp()
	s.add(1)
	s.insert(2, nil)
	s.writer.open.File.Close()
	if s.writer.Cut(t.Context(), s.now) == nil {
		t.Fatal("Cut succeeded on a closed file")
	}
	s.add(3)
	must(t, os.RemoveAll(string(s.target)))
	s.insert(4, nil)
	must(t, s.writer.Cut(t.Context(), s.now))
	if s.shipper.Ship(t.Context(), s.writer.End()) == nil {
		t.Fatal("Ship succeeded without a target")
	}
	must(t, os.Mkdir(string(s.target), 0o700))
	s.add(5)
	s.wantAll(backup, 1, 2, 3, 4, 5)
}

func TestPrune(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2027, 1, n, 0, 0, 0, 0, time.UTC) }
	for name, tt := range map[string]struct {
		keep Retention
		want int // of five files, from days 1 to 5
	}{
		"by age":           {Retention{Needed: day(5), Wanted: day(3), Bytes: 1 << 20}, 3},
		"back to a backup": {Retention{Needed: day(2), Wanted: day(4), Bytes: 1 << 20}, 4},
		"by size":          {Retention{Needed: day(4), Wanted: day(1)}, 2},
		"a wrong clock":    {Retention{Needed: day(9), Wanted: day(9)}, 1},
	} {
		s := newSite(t)
		for n := range 5 {
			s.add(n)
			s.writer.Close()
			must(t, os.Chtimes(s.local.files()[n], day(n+1), day(n+1)))
		}
		all := s.local.files()
		_, err := Prune(t.Context(), s.local, "store", tt.keep)
		if got := s.local.files(); err != nil || !slices.Equal(got, all[5-tt.want:]) {
			t.Errorf("%s: %d files are left (%v), want the newest %d", name, len(got), err, tt.want)
		}
	}
}

func FuzzFile(f *testing.F) {
	var seed bytes.Buffer
	w, err := newFrameWriter(&seed, testLog.Key, "name")
	must(f, err)
	for _, piece := range []string{"{}", "\x02\x02\x04\x00E"} {
		io.WriteString(w, piece)
		must(f, w.flush(true))
	}
	f.Add(seed.Bytes())
	f.Fuzz(func(t *testing.T, content []byte) {
		readStamp(bytes.NewReader(content))
		r, _, err := readHeader(bytes.NewReader(content), testLog.Key, "name")
		for err == nil {
			err = r.next()
		}
		if err == io.EOF && !bytes.HasPrefix(seed.Bytes(), content) || err != io.EOF && !isDamage(err) {
			t.Errorf("reading ends with %v", err)
		}
	})
}
