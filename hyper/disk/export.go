package disk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"eucad/store/base/crash"
	"eucad/store/base/size"
)

// exports are the formats that Export makes of a raw disk, by their names in EC2, with what
// tells qemu-img so.
var exports = map[string][]string{
	"VHD":  {"-O", "vpc", "-o", "subformat=dynamic,force_size=on"}, // else it would round the size
	"VMDK": {"-O", "vmdk", "-o", "subformat=streamOptimized"},
}

// Export makes a file of a disk of so many bytes, in the format RAW, VHD or VMDK. write is to
// write what the disk has. progress is as for Import, with the step "converting". The file is
// gone once the caller closes it.
func (s *Store) Export(
	ctx context.Context, size int64, format string, write func(io.WriterAt) error,
	progress func(step string, done, total int64),
) (_ *os.File, err error) {
	crash.Before("make a directory in", s.opt.Dir)
	tmp, err := os.MkdirTemp(s.opt.Dir, tempPrefix)
	crash.After("make a directory in", s.opt.Dir)
	if err != nil {
		return nil, fmt.Errorf("export: %w", diskFull(s.opt.Dir, err))
	}
	defer os.RemoveAll(tmp)
	raw, err := os.Create(filepath.Join(tmp, "in"))
	if err != nil {
		return nil, fmt.Errorf("export: %w", diskFull(s.opt.Dir, err))
	}
	if err = raw.Truncate(size); err == nil {
		err = write(raw)
	}
	if err == nil && format == "RAW" {
		return raw, nil
	}
	if err = errors.Join(err, raw.Close()); err == nil {
		err = s.convertTo(ctx, tmp, size, format, progress)
	}
	if err != nil {
		return nil, fmt.Errorf("export: %w", diskFull(s.opt.Dir, err))
	}
	return os.OpenFile(filepath.Join(tmp, "out"), os.O_RDONLY|unix.O_NOFOLLOW, 0)
}

// convertTo makes "out" of the raw disk "in", both in tmp.
func (s *Store) convertTo(
	ctx context.Context, tmp string, diskBytes int64, format string, progress func(string, int64, int64),
) error {
	options, ok := exports[format]
	if !ok {
		return fmt.Errorf("unknown disk format %q", format)
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	room, err := s.room()
	if err != nil {
		return err
	}
	most := diskBytes + diskBytes/50 + 64<<20 // with what the format says of it
	err = qemuImg(ctx, tmp, min(most, room/maxConverting), func(percent float64) {
		progress("converting", int64(percent/100*float64(diskBytes)), diskBytes)
	}, slices.Concat([]string{"convert", "-p", "-f", "raw"}, options, []string{"--", "in", "out"})...)
	if err == errTooMuch {
		return fmt.Errorf("not enough free space for %s: %w", size.Text(min(most, room/maxConverting)), unix.ENOSPC)
	}
	return err
}
