package backup

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// The disk grows until the restore fits, so it becomes full at several steps.
func TestRestoreOnAFullDisk(t *testing.T) {
	s, dir := newSite(t), t.TempDir()
	path := s.full().Path
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=4k"); err != nil {
		t.Skip("mounting a file system needs root: ", err)
	}
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	for kib := 512; ; kib += kib / 2 {
		must(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT, fmt.Sprintf("size=%dk", kib)))
		_, err := RestoreFrom(t.Context(), dir, path, RestoreOptions{KeyFile: s.keyFile()}, day)
		if err == nil && kib > 512 {
			return
		}
		if !strings.Contains(fmt.Sprint(err), "free some space") || kib > 1<<20 {
			t.Fatalf("with %d KiB: %v", kib, err)
		}
		if _, err := os.Stat(Databases(dir).Store); err == nil {
			t.Fatalf("with %d KiB, the failed restore has installed a store", kib)
		}
	}
}
