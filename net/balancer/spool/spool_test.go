package spool

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/trouble"
)

const interval = 5 * time.Minute

// A fixture has a front end that refuses the files of the node "bad" until it is repaired.
type fixture struct {
	*Spool
	t        *testing.T
	posted   chan string
	repaired atomic.Bool
	stop     func()
}

func start(t *testing.T, dir string) *fixture {
	s, err := Open(Options{Dir: dir, MaxFile: 10, Troubles: &trouble.List{Quiet: true}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	f := &fixture{Spool: s, t: t, posted: make(chan string, 100), stop: stop}
	go s.Run(ctx, func(_ context.Context, file File, gzipped []byte) error {
		r, err := gzip.NewReader(bytes.NewReader(gzipped))
		if err != nil || file.NodeID == "bad" && !f.repaired.Load() {
			return errors.New("refused")
		}
		lines, err := io.ReadAll(r)
		f.posted <- fmt.Sprintf("%s %s %s", file.NodeID, file.End.UTC().Format("15:04"), lines)
		return err
	})
	return f
}

func (f *fixture) expect(after time.Duration, want ...string) {
	f.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	var got []string
	for len(f.posted) > 0 {
		got = append(got, <-f.posted)
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("posted %q, want %q", got, want)
	}
}

func (f *fixture) expectTrouble(want string) {
	f.t.Helper()
	if got := fmt.Sprint(f.opt.Troubles.All()); !strings.Contains(got, want) {
		f.t.Errorf("troubles = %s, want %s", got, want)
	}
}

func TestCuts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, t.TempDir())
		f.Append("a", interval, []byte("1\n"))
		f.expect(4 * time.Minute)
		f.Append("a", interval, []byte("2\n"))
		f.expect(2*time.Minute, "a 00:05 1\n2\n")
		f.Append("a", interval, []byte("three\n"))
		f.Append("a", interval, []byte("four\n"))
		f.expect(time.Second, "a 00:10 three\n")
		f.Cut("a")
		f.expect(time.Second, "a 00:10 four\n")

		f.Append("a", interval, []byte("5\ntorn"))
		f.stop()
		start(t, f.opt.Dir).expect(time.Second, "a 00:10 5\n")
		if left, _ := os.ReadDir(f.opt.Dir); len(left) > 0 {
			t.Errorf("files are left: %v", left)
		}
	})
}

func TestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, t.TempDir())
		for range maxNodeFiles + 3 {
			f.Append("bad", interval, []byte("1234\n6789\n"))
		}
		f.Append("good", interval, []byte("1\n"))
		f.expect(2*interval, "good 00:05 1\n")
		f.expectTrouble("6 lines were dropped")
		f.repaired.Store(true)
		f.expect(reportTime, slices.Repeat([]string{"bad 00:05 1234\n6789\n"}, maxNodeFiles)...)
		f.expectTrouble("[]")
	})
}

func TestLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "bad_1_old"), []byte("1\n2\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		f := start(t, dir)
		f.expect(time.Second)
		f.expectTrouble("2 lines were dropped: not delivered within 72 hours: refused")
	})
}
