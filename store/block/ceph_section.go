package block

import (
	"context"
	"io"
	"strconv"
)

// The layout of a volume's image.
const (
	aboutAt     = 4 << 10 // within one of RBD's objects, so it is written atomically
	aboutSize   = changedSize - aboutAt
	changedSize = 64 << 10 // for volumes of 64 TiB
	changedMost = 1023     // files changed-N: that many snapshots in a row would have to be lost
	sureAt      = (changedMost + 1) * changedSize
	tableAt     = sureAt + maxVolume/BlockSize
	dataAt      = 256 << 20
)

func sectionAt(name string) int64 {
	switch name {
	case "data":
		return dataAt
	case "sure":
		return sureAt
	case tableFile:
		return tableAt
	}
	n, _ := strconv.Atoi(name[len("changed-"):]) // see changedFile
	return int64(1+n%changedMost) * changedSize
}

// A section of an image is a disk.
type section struct {
	m  *image
	at int64
}

func (d section) read(ctx context.Context, b []byte, off int64) error {
	return d.m.read(ctx, b, d.at+off)
}
func (d section) write(ctx context.Context, b []byte, off int64) error {
	return d.m.write(ctx, b, d.at+off)
}
func (d section) sync() error { return d.m.sync() }

func (d section) zero(off, n int64, _, hole bool) error { return d.m.zero(d.at+off, n, hole) }

// extent says that there is something everywhere.
func (d section) extent(off int64) (from, to int64, err error) {
	size, err := d.m.size()
	if err == nil && d.at+off >= size {
		err = io.EOF
	}
	return off, size - d.at, err
}

func (d section) close() error {
	d.m.release()
	return nil
}
