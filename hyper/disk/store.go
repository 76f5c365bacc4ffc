package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"eucad/store/base/file"
	"eucad/store/base/size"
)

// StoreOptions are what a Store works with.
type StoreOptions struct {
	Dir string // holds <hash>.qcow2 and <hash>.bin; one Store at a time works on it

	MaxSizeBytes   int64 // of a disk as its guest sees it; default 2 TiB
	MaxFileBytes   int64 // of a file that is brought, packed and unpacked, and of what is kept of it; default 512 GiB
	MaxKernelBytes int64 // of a kernel or ramdisk; default 512 MiB
}

// A Store keeps images once by the hash of their content, in one directory.
type Store struct {
	opt  StoreOptions
	turn chan struct{} // has room for those who may convert
}

// maxConverting bounds how many images are converted at once: QEMU's memory
// and the disk are shared with guests in a small cloud.
const maxConverting = 2

// Content is an imported file.
type Content struct {
	Hash      string // SHA-256 of the file as it is kept, in hexadecimal
	SizeBytes int64  // that the guest sees

	NoBIOS, NoUEFI bool // the disk cannot boot with this firmware
	HybridISO      bool // the disk is also an ISO file
	CDROM          bool // it belongs in a CD-ROM drive

	// The root disk of an appliance or an installer also describes the rest of the machine.
	More            []Content
	UEFI, Windows   bool
	SecureBoot, TPM bool
	NoVirtio        bool
	Skipped         []string // files that were not imported
}

// OpenStore makes the directory if it must, and removes what an earlier
// process left there unfinished.
func OpenStore(opt StoreOptions) (*Store, error) {
	opt.MaxSizeBytes = cmp.Or(opt.MaxSizeBytes, 2<<40)
	opt.MaxFileBytes = cmp.Or(opt.MaxFileBytes, 512<<30)
	opt.MaxKernelBytes = cmp.Or(opt.MaxKernelBytes, 512<<20)
	if err := sweep(opt.Dir); err != nil {
		return nil, fmt.Errorf("open image store: %w", err)
	}
	return &Store{opt: opt, turn: make(chan struct{}, maxConverting)}, nil
}

// Path returns where the content with this hash is kept, if it is.
func (s *Store) Path(hash string) (string, bool) {
	if !hashName.MatchString(hash) {
		return "", false
	}
	for _, ext := range []string{".qcow2", ".bin"} {
		path := filepath.Join(s.opt.Dir, hash+ext)
		if fi, err := os.Stat(path); err == nil && fi.Mode().IsRegular() {
			return path, true
		}
	}
	return "", false
}

// Import keeps what r holds. A "machine" image may be qcow2, raw, vmdk, vhd, vhdx or vdi, may be
// compressed or in an archive, and becomes a qcow2 that refers to no other file. "data" is the
// same, but a raw disk may have any content. An "appliance" is a "machine" that may also be an OVA
// with several disks. An "iso" becomes a blank disk and a CD. A "kernel" or "ramdisk" is kept as it is.
//
// size is that of r, or -1; a shorter r was cut off. progress, if not nil, is
// told how much of the steps "reading", "converting" and "hashing" is done, in
// bytes. A file that is not taken is an ErrBadImage; a full disk is ENOSPC.
// What fails leaves nothing behind. Import notices that ctx ends when a read of
// r returns.
func (s *Store) Import(
	ctx context.Context, r io.Reader, size int64, kind string, progress func(step string, done, total int64),
) (Content, error) {
	if progress == nil {
		progress = func(string, int64, int64) {}
	}
	b := &batch{store: s, in: &input{ctx: ctx, r: r, total: size, step: "reading", say: progress, room: s.room}}
	defer b.close()
	var c Content
	var err error
	switch kind {
	case "machine", "data", "appliance", "iso":
		b.in.max = s.opt.MaxFileBytes
		c, err = b.addDisks(ctx, kind)
	case "kernel", "ramdisk":
		b.in.max = s.opt.MaxKernelBytes
		c, err = b.addAsIs(ctx)
	default:
		err = fmt.Errorf("unknown image kind %q", kind)
	}
	if err == nil {
		err = b.commit()
	}
	switch {
	case errors.Is(err, ErrBadImage):
		return Content{}, err
	case err != nil:
		return Content{}, fmt.Errorf("import %s: %w", kind, diskFull(s.opt.Dir, err))
	}
	return c, nil
}

func (s *Store) checkSize(n int64) error {
	switch {
	case n <= 0:
		return badf("The disk in the image is empty.")
	case n > s.opt.MaxSizeBytes:
		return badf("The disk in the image is %s, which exceeds the limit of %s.", size.Text(n),
			size.Text(s.opt.MaxSizeBytes))
	}
	return nil
}

// convert makes the qcow2 "out" of "in".
func (s *Store) convert(ctx context.Context, tmp string, img image, say func(string, int64, int64)) error {
	if err := qemuCheck(ctx, tmp, "in", img.format); err != nil {
		return err
	}
	room, err := s.room()
	if err != nil {
		return err
	}
	room /= maxConverting // who has the other turn gets as much
	err = qemuConvert(ctx, tmp, "in", img.format, "out", min(s.opt.MaxFileBytes, room), func(percent float64) {
		say("converting", int64(percent/100*float64(img.size)), img.size)
	})
	if err == errTooMuch && room < s.opt.MaxFileBytes {
		return file.ErrNoRoom
	}
	return err
}

// room returns how many bytes an import may still write, or file.ErrNoRoom.
func (s *Store) room() (int64, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(s.opt.Dir, &fs); err != nil {
		return 0, err
	}
	room := file.Room(fs)
	if room == 0 {
		return 0, file.ErrNoRoom
	}
	return room, nil
}
