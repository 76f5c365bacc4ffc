package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestOtherFileUsesTheReserve(t *testing.T) {
	d := newSmallDisk(t)
	d.fill()
	write := func(size int) error {
		return UsingReserve(d.path(), func() error { return os.WriteFile(filepath.Join(d.dir, "f"), make([]byte, size), 0) })
	}
	d.must(write(100_000))
	if err := write(3 << 20); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a file that is larger than the reserve: %v", err)
	}
}
