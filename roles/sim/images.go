package sim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"eucad/api/admin"
	"eucad/roles/frontend/disks"
	"eucad/store/base/file"
	"eucad/store/cloud"
)

// The simulator has no qemu-img, so it treats every image as a raw disk. It stores the file
// unchanged, where a real host stores kernels, so that copies, checks and backups find it.

func (c *Cloud) imageDir() string { return filepath.Join(c.opt.Config.Dir, "images") }

func (c *Cloud) imageFile(hash string) string { return filepath.Join(c.imageDir(), hash+".bin") }

// importImage implements admin.Importer.
func (c *Cloud) importImage(
	ctx context.Context, r io.Reader, size int64, kind string, progress func(step string, done, total int64),
) (admin.Content, error) {
	if err := c.awaitRelease(ctx); err != nil {
		return admin.Content{}, err
	}
	stored, err := c.StoreImage(&progressReader{ctx: ctx, r: r, total: size, say: progress})
	if err != nil || kind != "iso" {
		return stored, err
	}
	blank, err := c.StoreImage(bytes.NewReader(make([]byte, 512)))
	blank.More = []cloud.ImportedDisk{{Device: cloud.CDROMDevices[0], Hash: stored.Hash, SizeBytes: stored.SizeBytes}}
	return blank, err
}

// StoreImage stores what r holds under its SHA-256.
func (c *Cloud) StoreImage(r io.Reader) (admin.Content, error) {
	f, err := os.CreateTemp(c.imageDir(), "import-")
	if err != nil {
		return admin.Content{}, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(f, sum), r)
	if err != nil {
		return admin.Content{}, err
	}
	if n == 0 {
		return admin.Content{}, cloud.Faultf("InvalidParameterValue", "The image is empty.")
	}
	hash := hex.EncodeToString(sum.Sum(nil))
	return admin.Content{Hash: hash, SizeBytes: n}, file.Publish(f, c.imageFile(hash))
}

func (c *Cloud) imagePath(hash string) (string, bool) {
	if _, err := hex.DecodeString(hash); err != nil {
		return "", false
	}
	_, err := os.Stat(c.imageFile(hash))
	return c.imageFile(hash), err == nil
}

func (c *Cloud) openImage(hash string) (disks.Image, error) {
	f, err := os.Open(c.imageFile(hash))
	if err != nil {
		return nil, fmt.Errorf("open image: %w", err)
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return rawImage{f, info.Size()}, nil
}

// A rawImage is a file that is read as a disk.
type rawImage struct {
	*os.File
	size int64
}

// Size returns the size of the disk in bytes.
func (m rawImage) Size() int64 { return m.size }

// ReadAt pads the last block with zeros.
func (m rawImage) ReadAt(b []byte, off int64) (int, error) {
	n, err := m.File.ReadAt(b, off)
	if errors.Is(err, io.EOF) {
		clear(b[n:])
		return len(b), nil
	}
	return n, err
}

// Has returns a bitmap in which every block of the file is set.
func (m rawImage) Has(blockSize int64) ([]byte, error) {
	blocks := (m.size + blockSize - 1) / blockSize
	has := make([]byte, (blocks+7)/8)
	for n := range blocks {
		has[n/8] |= 1 << (n % 8)
	}
	return has, nil
}

// exportImage implements disks.Exporter for raw disks.
func (c *Cloud) exportImage(
	ctx context.Context, size int64, format string, write func(io.WriterAt) error, _ func(string, int64, int64),
) (*os.File, error) {
	if err := c.awaitRelease(ctx); err != nil {
		return nil, err
	}
	if format != "RAW" {
		return nil, cloud.Faultf("UnsupportedOperation", "A simulated cloud exports images only as RAW.")
	}
	f, err := os.CreateTemp(c.imageDir(), "export-")
	if err != nil {
		return nil, err
	}
	if err = errors.Join(os.Remove(f.Name()), f.Truncate(size)); err == nil {
		err = write(f)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// A progressReader tells how much of r was read, and ends with ctx.
type progressReader struct {
	ctx         context.Context
	r           io.Reader
	done, total int64
	say         func(step string, done, total int64)
}

func (p *progressReader) Read(b []byte) (int, error) {
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := p.r.Read(b)
	p.done += int64(n)
	p.say("reading", p.done, p.total)
	return n, err
}
