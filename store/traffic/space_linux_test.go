package traffic

import (
	"syscall"
	"testing"

	"eucad/store/base/file"
)

func TestGrowthLeavesSpaceForOthers(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=128m"); err != nil {
		t.Skip("a small file system needs root: ", err)
	}
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	run(t, nil, func(f *fixture) {
		f.opt.Dir = dir
		f.fillAndEmpty(func() {
			f.must(file.CheckRoom(dir, 1<<20))
			f.must(Messages.CheckDisk(dir, 0))
		})
	})
}
