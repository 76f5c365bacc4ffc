package agent

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyBlankVolumesAreFormatted(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(mkfs); err != nil {
		t.Skip("needs e2fsprogs")
	}
	f, err := os.Create(filepath.Join(t.TempDir(), "volume"))
	check(t, err)
	defer f.Close()
	put := func(at int64, text string) {
		_, err := f.WriteAt([]byte(text), at)
		check(t, err)
	}
	get := func(at int64, n int) []byte {
		b := make([]byte, n)
		_, err := f.ReadAt(b, at)
		check(t, err)
		return b
	}
	want := func(what string, formats, fails bool) {
		t.Helper()
		before := get(0, blockBytes) // each mkfs picks another UUID
		err := prepareVolume(f.Name())
		if changed := !bytes.Equal(before, get(0, blockBytes)); changed != formats || (err != nil) != fails {
			t.Fatalf("%s: formatted = %t, err = %v", what, changed, err)
		}
		if formats {
			check(t, exec.Command("/usr/sbin/e2fsck", "-fn", f.Name()).Run())
		}
	}
	zeros := string(make([]byte, 16*blockBytes))

	check(t, f.Truncate(1<<20))
	want("a failed read", false, true)
	check(t, f.Truncate(5<<30))
	want("blank", true, false)
	want("formatted", false, false)

	put(markerAt, marker)
	check(t, makeFileSystem(f.Name()))
	want("a power failure after mkfs", true, false)
	put(markerAt, marker)
	put(0, zeros[:blockBytes])
	want("a power failure during mkfs", true, false)

	put(mountTimeAt, "used")
	put(markerAt, marker)
	want("a file that looks like the marker", false, false)
	put(markerAt, "data")
	put(0, zeros)
	want("a lost superblock", false, true)
	put(markerAt, zeros[:blockBytes])
	want("a lost superblock, and a free block in the marker's place", false, true)
}

func TestOnlyOrphansAreReaped(t *testing.T) {
	awaitExit := func(pid int) { check(t, unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil)) }
	own := exec.Command("/bin/true")
	check(t, own.Start())
	defer own.Wait()
	if own.Process.WithHandle(func(uintptr) {}) != nil {
		t.Skip("this kernel has no pidfds")
	}
	orphan, err := syscall.ForkExec("/bin/true", []string{"true"}, nil) // package os does not know it either
	check(t, err)
	defer syscall.Wait4(orphan, nil, 0, nil)
	awaitExit(own.Process.Pid)
	awaitExit(orphan)
	if got := deadOrphans(); !slices.Equal(got, []int{orphan}) {
		t.Errorf("deadOrphans() = %v, want %d and not %d", got, orphan, own.Process.Pid)
	}
}
