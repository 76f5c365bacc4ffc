package block

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/store/base/trouble"
)

// TestFloor has a guest write until the disk of volumes is full for it. What is kept for others
// is there still, and what the guest has can be written.
func TestFloor(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root to mount a small file system")
	}
	const inside = "EUCAD_TEST_INSIDE"
	if os.Getenv(inside) == "" { // the mount is to be seen by all threads of a process, and by no other
		t.Parallel()
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFloor$")
		cmd.Env = append(os.Environ(), inside+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: unix.CLONE_NEWNS} // Go makes the mounts private too
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	dir := t.TempDir()
	must(t, unix.Mount("eucad-test", dir, "tmpfs", 0, "size=64m"))
	defer unix.Unmount(dir, unix.MNT_DETACH)
	var troubles trouble.List
	s := newSite(t, dir, Options{Troubles: &troubles})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: 1 << 30}))
	if used, total, err := s.Space(t.Context()); err != nil || used > 1<<20 || total != 64<<20-64<<20/20 {
		t.Errorf("empty: %d of %d bytes are used (%v), want 64 MiB less the reserve free", used, total, err)
	}
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	go func() {
		for at := int64(0); c.write(zeros[:], at) == nil; at += BlockSize {
		}
	}()
	for len(troubles.All()) == 0 { // it waits
		time.Sleep(time.Millisecond)
	}
	if got := s.StallCauses()["vol-1"]; got != StallOnSpace {
		t.Errorf("it is stalled on %q, want %q", got, StallOnSpace)
	}
	if used, total, err := s.Space(t.Context()); err != nil || used < 60<<20 || used != total {
		t.Errorf("full: %d of %d bytes are used (%v), want all", used, total, err)
	}
	var fs unix.Statfs_t
	must(t, unix.Statfs(dir, &fs))
	if left := int64(fs.Bavail) * fs.Bsize; left < 2<<20 {
		t.Errorf("%d bytes are left for others", left)
	}
	second, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, second.write(zeros[:], 0))
}
