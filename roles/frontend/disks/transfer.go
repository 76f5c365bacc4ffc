package disks

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"eucad/roles/frontend/transfer"
	"eucad/store/base/file"
	"eucad/store/block"
	"eucad/store/cloud"
)

// newMover returns what brings disks from objects, and images to them.
func (d *Disks) newMover() *transfer.Mover {
	return transfer.New(d.DB, transfer.Options{
		Open: func(ctx context.Context, account, bucket, key string) (io.ReadCloser, int64, error) {
			r, size, err := d.S3.Fetch(ctx, account, bucket, key)
			if err != nil {
				return nil, 0, err
			}
			return d.Contents.shares.LimitImport(ctx, account, r), size, nil
		},
		Import: func(
			ctx context.Context, r io.Reader, size int64, kind string, say transfer.Progress,
		) (transfer.Content, error) {
			return d.Images.Add(ctx, r, size, kind, say)
		},
		Export: d.export,
	})
}

// An Exporter writes a disk to a file in a format that EC2 exports; see disk.Store.
type Exporter func(ctx context.Context, size int64, format string, write func(io.WriterAt) error,
	progress func(step string, done, total int64)) (*os.File, error)

// export puts a disk into a bucket; see transfer.Options.
func (d *Disks) export(
	ctx context.Context, t cloud.Transfer, content string, key []byte, say transfer.Progress,
) error {
	if d.Export == nil {
		return cloud.Faultf("UnsupportedOperation", "This cloud cannot export images.")
	}
	name := t.Key + t.ID + "." + strings.ToLower(t.Format)
	if err := d.S3.CheckExport(ctx, t.AccountID, t.Bucket, name); err != nil { // before the slow conversion
		return err
	}
	size, has, err := d.Contents.Blocks(ctx, content)
	if err != nil {
		return err
	}
	out, err := d.Export(ctx, size, t.Format, func(w io.WriterAt) error {
		for n := range size / block.BlockSize {
			if has[n/8]&(1<<(n%8)) == 0 {
				continue
			}
			if err := d.exportBlock(ctx, w, content, key, n); err != nil {
				return err
			}
			say("reading", n*block.BlockSize, size)
		}
		return nil
	}, say)
	if err != nil {
		return fmt.Errorf("export %s: %w", t.ImageID, err)
	}
	defer out.Close()
	fi, err := out.Stat()
	if err != nil {
		return err
	}
	return d.S3.DeliverExport(ctx, t.AccountID, t.Bucket, name, &told{Reader: out, total: fi.Size(), say: say})
}

// exportBlock writes one block of a disk where it belongs.
func (d *Disks) exportBlock(ctx context.Context, w io.WriterAt, content string, key []byte, n int64) error {
	if err := file.CheckRoom(d.Config.Dir, block.BlockSize); err != nil {
		return err
	}
	b, err := d.Contents.ReadBlock(ctx, content, n)
	if err == nil && key != nil {
		err = block.DecryptBlock(key, b, n)
	}
	if err == nil {
		_, err = w.WriteAt(b, n*block.BlockSize)
	}
	return err
}

// told says how much of a file was read that is written to a bucket.
type told struct {
	io.Reader
	done, total int64
	say         transfer.Progress
}

func (r *told) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.done += int64(n)
	r.say("writing", r.done, r.total)
	return n, err
}

// Size returns the length of the whole export.
func (r *told) Size() int64 { return r.total }
