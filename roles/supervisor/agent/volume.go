package agent

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"eucad/hyper/control"
)

const (
	blockBytes = 4096

	// Offsets of fields of ext4's superblock.
	mountTimeAt = 1024 + 44
	magicAt     = 1024 + 56
	stateAt     = 1024 + 58

	ext4Magic = "\x53\xef"
	hasErrors = 2 // in the state

	// From before mkfs until just before the first mount, the volume has a marker, so that the leftovers of a power
	// failure do not pass for data. It is in the last block of the first group, which mkfs does not write. The next block
	// has the first copy of the superblock.
	markerAt = 128<<20 - blockBytes
	marker   = "eucad is formatting this volume"

	growEvery = time.Second
)

// mountVolume mounts the guest's volume, and keeps its file system as large as it is.
func mountVolume() error {
	name, err := findDisk(control.DataSerial)
	if err != nil {
		return err
	}
	if err := prepareVolume(name); err != nil {
		return fmt.Errorf("prepare the volume: %w", err)
	}
	// After an error, only a restart recovers the journal. Zeroed inode tables would take space in the pool.
	const options = "errors=panic,discard,noinit_itable,no_prefetch_block_bitmaps"
	if err := mount(name, volumeDir, "ext4", restricted|unix.MS_NOEXEC|unix.MS_NOATIME, options); err != nil {
		return err
	}
	device, err1 := os.Open(name)
	dir, err2 := os.Open(volumeDir)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	size := grow(dir, device, 0) // a restored snapshot may be smaller than its volume
	go func() {
		for range time.Tick(growEvery) {
			size = grow(dir, device, size)
		}
	}()
	return nil
}

// grow makes a file system fill its device, unless that still has the size of the last call. It returns the size that
// the file system has been given.
func grow(dir, device *os.File, last int64) int64 {
	const resize = 0x40086610 // EXT4_IOC_RESIZE_FS
	size, err := device.Seek(0, io.SeekEnd)
	if err == nil && size != last {
		err = ioctl(dir, resize, unsafe.Pointer(new(size/blockBytes)))
	}
	if err != nil {
		slog.Error("cannot grow the file system", "bytes", size, "err", err)
		return last
	}
	return size
}

// prepareVolume formats a volume that has never had data, and repairs one that needs it.
func prepareVolume(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_SYNC, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	head, marked := make([]byte, 16*blockBytes), make([]byte, 2*blockBytes)
	_, err1 := f.ReadAt(head, 0)
	_, err2 := f.ReadAt(marked, markerAt)
	switch err := cmp.Or(err1, err2); {
	case err != nil:
		return err
	case isZero(head) && isZero(marked), isZero(head[mountTimeAt:][:4]) && bytes.HasPrefix(marked, []byte(marker)):
		return format(f)
	case !bytes.HasPrefix(head[magicAt:], []byte(ext4Magic)):
		return errors.New("it has no file system, but is not blank: restore the database from a backup")
	case head[stateAt]&hasErrors != 0:
		out, err := exec.Command("/usr/sbin/e2fsck", "-p", name).CombinedOutput()
		slog.Warn("checked the file system, which had errors", "result", err, "output", string(out))
	}
	return nil
}

func isZero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

func format(f *os.File) error {
	if _, err := f.WriteAt([]byte(marker), markerAt); err != nil {
		return err
	}
	if err := makeFileSystem(f.Name()); err != nil {
		return err
	}
	_, err := f.WriteAt(make([]byte, len(marker)), markerAt)
	return err
}

// makeFileSystem writes little, because the volume reads as zeros. With meta_bg and this many bytes for each inode, the
// file system can grow online to almost 128 TiB. The reserve lets the supervisor write when the engine no longer can.
func makeFileSystem(name string) error {
	out, err := exec.Command(mkfs, "-qF", "-b", fmt.Sprint(blockBytes), "-i", "32768", "-m", "0.25",
		"-O", "has_journal,64bit,metadata_csum,meta_bg,^resize_inode",
		"-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1", name).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", mkfs, err, out)
	}
	return nil
}
