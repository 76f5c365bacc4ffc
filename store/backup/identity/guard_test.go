package identity

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"eucad/store/base/marker"
	"eucad/store/base/trouble"
)

func TestGuard(t *testing.T) {
	for _, name := range []string{"marked", "too full to mark", "too full to create"} {
		t.Run(name, func(t *testing.T) {
			do := func(errs ...error) {
				t.Helper()
				if err := errors.Join(errs...); err != nil {
					t.Fatal(err)
				}
			}
			dir, away := t.TempDir(), filepath.Join(t.TempDir(), "away")
			switch name {
			case "marked":
				do(marker.Write(dir, "id"))
			case "too full to create":
				do(os.Remove(dir))
			}
			var troubles trouble.List
			check := Guard(dir, "the directory", &troubles)
			do(check(), os.MkdirAll(dir, 0o700))
			do(check(), os.Rename(dir, away), os.Mkdir(dir, 0o700))
			if err := check(); err == nil || len(troubles.All()) != 1 {
				t.Errorf("unmounted: the check returns %v, and the troubles are %v", err, troubles.All())
			}
			do(os.Remove(dir), os.Rename(away, dir))
			if all := troubles.All(); len(all) > 0 {
				t.Errorf("mounted again: the troubles are %v", all)
			}
			do(check())
		})
	}
}

func TestGuardRefusesForeignDirectoryThatAppears(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "late")
	check := Guard(dir, "the directory", &trouble.List{})
	if err := errors.Join(os.Mkdir(dir, 0o700), marker.Write(dir, "foreign")); err != nil {
		t.Fatal(err)
	}
	if check() == nil {
		t.Error("a directory with an unknown ID passes")
	}
}
