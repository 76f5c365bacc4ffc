package observe

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"eucad/api/rds/engine"
)

const name = "error/postgresql.log"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newHost returns one without a log, and the path that the log would have.
func newHost(t *testing.T) (engine.Host, string) {
	h := engine.Host{Dir: t.TempDir()}
	path := filepath.Join(h.Dir, engine.LogsDir, name)
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	return h, path
}

func TestRead(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", MaxPortion)
	for _, tt := range []struct {
		name, log string
		read      Read
		data      string
		next      int64
		more      bool
	}{
		{"all but an unfinished line", "a\nb\nc", Read{}, "a\nb\n", 4, false},
		{"the first line", "a\nb\n", Read{Lines: 1}, "a\n", 2, true},
		{"the next line", "a\nb\n", Read{Position: Position{Offset: 2}, Lines: 1}, "b\n", 4, false},
		{"at the end", "a\n", Read{Position: Position{Offset: 2}}, "", 2, false},
		{"after a truncation", "a\n", Read{Position: Position{Offset: 9}}, "a\n", 2, false},
		{"the last lines", "a\nb\nc\nd", Read{Tail: true, Lines: 2}, "b\nc\n", 6, false},
		{"the end of a large log", long + "\nb\n", Read{Tail: true}, "b\n", MaxPortion + 3, false},
		{"a long line", long + "y\n", Read{Lines: 1}, long, MaxPortion, true},
	} {
		h, path := newHost(t)
		check(t, os.WriteFile(path, []byte(tt.log), 0o600))
		tt.read.Name = name
		if p, err := logsOf(h).read(tt.read); string(p.Data) != tt.data || p.Next != tt.next || p.More != tt.more {
			t.Errorf("%s: got %.20q, %d, %t, %v; want %.20q, %d, %t", tt.name, p.Data, p.Next, p.More, err,
				tt.data, tt.next, tt.more)
		}
	}
}

func TestFloodIsTrimmed(t *testing.T) {
	t.Parallel()
	h, path := newHost(t)
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	check(t, err)
	defer log.Close()
	line := func(n int) []byte { return fmt.Appendf(nil, "%09d%s\n", n, strings.Repeat(".", 99_990)) }
	const lines = 400
	for n := range lines {
		_, err := log.Write(line(n))
		check(t, err)
	}
	check(t, logsOf(h).setExported(Position{name, 100_000}))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	Run(ended, h)
	var stat syscall.Stat_t
	if check(t, syscall.Stat(path, &stat)); stat.Blocks*sectorSize > keptBytes+trimStep {
		t.Errorf("the log takes %d blocks", stat.Blocks)
	}
	if stat.Size == 0 {
		t.Skip("this file system has no holes")
	}
	if f := logsOf(h).list()[0]; f.End-f.Start != keptBytes || f.Exported != f.Start {
		t.Errorf("the file is %+v", f)
	}
	p, err := logsOf(h).read(Read{Position: Position{Name: name}, Lines: 1})
	if want := line(lines - keptBytes/100_000); !bytes.Equal(p.Data, want) {
		t.Errorf("the oldest line is %.12q, %v; want %.12q", p.Data, err, want)
	}
}

func TestOnlyPlainFilesAreOpened(t *testing.T) {
	t.Parallel()
	pipe := func(_, path string) error { return syscall.Mkfifo(path, 0o600) }
	kinds := map[string]func(string, string) error{"symlink": os.Symlink, "link": os.Link, "pipe": pipe}
	for kind, create := range kinds {
		h, path := newHost(t)
		key := filepath.Join(h.Dir, "key")
		check(t, os.WriteFile(key, []byte("secret\n"), 0o600))
		check(t, create(key, path))
		check(t, create(key, path+exportedSuffix))
		logs := logsOf(h)
		if p, err := logs.read(Read{Position: Position{Name: name}}); err == nil || logs.list() != nil {
			t.Errorf("%s: read %q, and listed %v", kind, p.Data, logs.list())
		}
		err := logs.setExported(Position{name, 1})
		if text, _ := os.ReadFile(key); err == nil || string(text) != "secret\n" {
			t.Errorf("%s: the other file has %q after %v", kind, text, err)
		}
	}
}

func TestRates(t *testing.T) {
	t.Parallel()
	old, now := counters{busy: 10, idle: 10, sent: 99}, counters{cpus: 2, busy: 40, idle: 100, received: 6000}
	check(t, old.parseDisk("60 1 0 0 0 1 0 0 0 0 0 0 0 0 0"))
	check(t, now.parseDisk("     180 7 1200 60000 600 7 60 150000 3 9 30000 1 1 1 1\n"))
	want := Sample{CPU: 25, Read: IO{2, 10240, 0.5}, Write: IO{10, 512, 0.25}, Queue: 0.5, Received: 100}
	if got := now.since(old); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
