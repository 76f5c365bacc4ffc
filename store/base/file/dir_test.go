package file

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestMakeDir(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	old := filepath.Join(top, "old")
	if err := os.Mkdir(old, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(top, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		path, look string
		want       fs.FileMode // of look
	}{
		{"old", "old", 0o711},
		{"a/b/c", "a", 0o711},
		{"a/b/c", "a/b/c", 0o711},
		{"a/b/c/d", "a/b/c", 0o711}, // is there already
		{"file", "", 0},
		{"file/below", "", 0},
	} {
		err := MakeDir(filepath.Join(top, tt.path), 0o711)
		if tt.want == 0 {
			if err == nil {
				t.Errorf("%s was made, and is none", tt.path)
			}
			continue
		}
		if fi, serr := os.Stat(filepath.Join(top, tt.look)); err != nil || serr != nil || fi.Mode().Perm() != tt.want {
			t.Errorf("after %s, %s is %v, %v, %v; want %v", tt.path, tt.look, fi, err, serr, tt.want)
		}
	}
}

func TestRestrict(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, mode := range map[string]fs.FileMode{"open": 0o666, "closed": 0o400} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("/nowhere", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	if err := Restrict(dir, 0o640); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]fs.FileMode{"open": 0o640, "closed": 0o400} {
		if fi, err := os.Stat(filepath.Join(dir, name)); err != nil || fi.Mode().Perm() != want {
			t.Errorf("%s is %v, %v; want %v", name, fi, err, want)
		}
	}
}
