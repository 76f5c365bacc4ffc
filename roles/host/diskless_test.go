package host

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"eucad/roles/config"
	"eucad/store/cloud"
)

func TestCapacityInMemory(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
		t.Skipf("mounting a tmpfs needs root: %v", err)
	}
	defer unix.Unmount(dir, unix.MNT_DETACH)
	var err error
	for _, name := range []string{"cache", "lower", "upper", "work", "live"} {
		err = errors.Join(err, os.Mkdir(filepath.Join(dir, name), 0o700))
	}
	image, layers := dir+"/cache/image", strings.ReplaceAll("lowerdir=@/lower,upperdir=@/upper,workdir=@/work", "@", dir)
	if err := errors.Join(err, os.WriteFile(image, nil, 0o600), os.Truncate(image, 1000<<20),
		unix.Mount("overlay", dir+"/live", "overlay", 0, layers)); err != nil {
		t.Fatal(err)
	}
	has := cloud.Capacity{CPUs: 2, MemoryMiB: 4000, DiskGiB: 3}
	for dir, want := range map[string]cloud.Capacity{
		dir: {CPUs: 2, MemoryMiB: 3000}, dir + "/live": {CPUs: 2, MemoryMiB: 4000 - memoryCacheMiB}, "/proc": has,
	} {
		if got := withoutMemoryDisk(config.Config{Dir: dir}, has); got != want {
			t.Errorf("with --dir %s: %+v, want %+v", dir, got, want)
		}
	}
}
