package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestWrite(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	for _, want := range []string{"one", "another, longer"} {
		if err := Write(path, []byte(want)); err != nil {
			t.Fatal(err)
		}
		if b, err := os.ReadFile(path); err != nil || string(b) != want {
			t.Errorf("read %q %v, want %q", b, err, want)
		}
	}
	if fi, err := os.Stat(path); err != nil || fi.Mode() != 0o600 {
		t.Errorf("the mode is %v %v", fi.Mode(), err)
	}
	only(t, dir, "f")
}

// TestPublish gives a file a name that another has.
func TestPublish(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	if err := os.WriteFile(path, []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	f, err := os.CreateTemp(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("new"); err != nil {
		t.Fatal(err)
	}
	if err := Publish(f, path); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != "new" {
		t.Errorf("read %q %v", b, err)
	}
	only(t, dir, "f")
}

// TestWriteNowhere leaves nothing behind where the file can't be.
func TestWriteNowhere(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "f", "below"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := Write(filepath.Join(dir, "f"), []byte("b")); err == nil {
		t.Error("a directory was replaced")
	}
	if err := Write(filepath.Join(dir, "none", "f"), []byte("b")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("in no directory: %v", err)
	}
	only(t, dir, "f")
}

func only(t *testing.T, dir, name string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if len(files) != 1 || files[0].Name() != name {
		t.Errorf("%s has %v, want %s alone", dir, files, name)
	}
}

// Of two makers the first one's word stays.
func TestMake(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	for _, b := range []string{"one", "two"} {
		if got, err := Make(path, []byte(b)); err != nil || string(got) != "one" {
			t.Errorf("Make of %q: %q, %v", b, got, err)
		}
	}
	if fi, err := os.Stat(path); err != nil || fi.Mode() != 0o600 {
		t.Errorf("the mode is %v %v", fi.Mode(), err)
	}
	only(t, dir, "f")
}

// What a process left that died while it wrote is removed by the next that
// writes, and what a living one has in hand is not.
func TestRemovesWhatTheDeadLeft(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	dead, err := temp(path, []byte("half"))
	if err != nil {
		t.Fatal(err)
	}
	living, err := temp(path, []byte("whole"))
	if err != nil {
		t.Fatal(err)
	}
	defer living.Close()
	dead.Close() // its lock goes with the process
	for _, write := range []func() error{
		func() error { return Write(path, []byte("b")) },
		func() error { _, err := Make(path, []byte("b")); return err },
	} {
		if err := write(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(dead.Name()); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("what the dead left is still there: %v", err)
		}
		if _, err := os.Stat(living.Name()); err != nil {
			t.Errorf("what the living has in hand went: %v", err)
		}
		if err := os.WriteFile(dead.Name(), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
