package block

import (
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

const zfsMagic = 0x2fc12fc1

var hasFaultyZFS = sync.OnceValue(func() bool {
	version, err := os.ReadFile("/sys/module/zfs/version")
	return err == nil && reportsFalseHoles(string(version))
})

// reportsFalseHoles reports whether a version of OpenZFS can report data that was just written as a hole
// (CVE-2023-49298). Moves and snapshots would then omit it.
func reportsFalseHoles(version string) bool {
	v := make([]int, 3)
	fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2])
	before := func(fixed ...int) bool { return slices.Compare(v, fixed) < 0 }
	return before(2, 1, 14) || !before(2, 2, 0) && before(2, 2, 2)
}

// trustsHoles reports whether the file system knows where a file has holes.
func trustsHoles(f *os.File) bool {
	var fs unix.Statfs_t
	return !hasFaultyZFS() || unix.Fstatfs(int(f.Fd()), &fs) == nil && fs.Type != zfsMagic
}

// restOf returns all of a file from off on as one extent, as a file system without holes does.
func restOf(f *os.File, off int64) (from, to int64, err error) {
	info, err := f.Stat()
	if err != nil {
		return 0, 0, err
	}
	if off >= info.Size() {
		return 0, 0, io.EOF
	}
	return off, info.Size(), nil
}
