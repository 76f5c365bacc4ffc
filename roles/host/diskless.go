package host

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"eucad/roles/config"
	"eucad/store/cloud"
)

// memoryCacheMiB limits the unused images of a host whose state is in memory. Volumes need none, so its cache holds
// only kernels and ramdisks.
const memoryCacheMiB = 256

// stateInMemory reports whether guests' files would take this host's memory.
func stateInMemory(c config.Config) bool { return c.Hypervisor != "sim" && inMemory(c.Dir) }

// inMemory reports whether dir is on tmpfs or ramfs, or on an overlay that writes to one, as live images do.
func inMemory(dir string) bool {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || fs.Type == unix.OVERLAYFS_SUPER_MAGIC && unix.Statfs(upperDir(dir), &fs) != nil {
		return false
	}
	return fs.Type == unix.TMPFS_MAGIC || fs.Type == unix.RAMFS_MAGIC
}

// upperDir returns the writable layer of the overlay that has dir, or "".
func upperDir(dir string) string {
	var st unix.Stat_t
	mounts, err := procfs.GetMounts()
	if err != nil || unix.Stat(dir, &st) != nil {
		return ""
	}
	for _, m := range mounts {
		if m.MajorMinorVer == fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev)) {
			return m.SuperOptions["upperdir"]
		}
	}
	return ""
}

func cacheDir(c config.Config) string { return filepath.Join(c.Dir, "cache") }

// cacheLimit returns the MaxBytes of the image cache.
func cacheLimit(c config.Config) int64 {
	if stateInMemory(c) {
		return memoryCacheMiB << 20
	}
	return 0
}

// withoutMemoryDisk corrects the capacity of a node whose state is in memory: it has no instance store, and its image
// cache counts against its memory. Images in use can exceed the cache's limit.
func withoutMemoryDisk(c config.Config, has cloud.Capacity) cloud.Capacity {
	if !stateInMemory(c) {
		return has
	}
	var cached int64
	images, _ := os.ReadDir(cacheDir(c)) // without it, the limit counts
	for _, image := range images {
		if info, err := image.Info(); err == nil {
			cached += info.Size()
		}
	}
	has.DiskGiB, has.MemoryMiB = 0, max(has.MemoryMiB-max(int(cached>>20), memoryCacheMiB), 0)
	return has
}
