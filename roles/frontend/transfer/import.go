package transfer

import (
	"context"
	"errors"
	"fmt"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// importObjects makes a snapshot or an image of a transfer's objects.
func (m *Mover) importObjects(ctx context.Context, t cloud.Transfer) error {
	objects := 1 + len(t.More)
	c, size, err := m.importObject(ctx, t.AccountID, t.Bucket, t.Key, firstKind(&t), m.progress(ctx, t.ID, 0, objects))
	if err != nil {
		return err
	}
	sizes := make([]int64, len(t.More))
	for n, d := range t.More {
		// The next disk can take longer than garbage collection spares new files.
		err := m.change(ctx, t.ID, func(_ store.Tx, t *cloud.Transfer) error { t.Hashes = c.Hashes(); return nil })
		if err != nil {
			return err
		}
		var disk Content
		disk, sizes[n], err = m.importObject(ctx, t.AccountID, d.Bucket, d.Key, dataKind(d.Format),
			m.progress(ctx, t.ID, n+1, objects))
		if f, ok := errors.AsType[*cloud.Fault](err); ok && !store.Unusable(err) {
			named := *f
			named.Msg = fmt.Sprintf("Disk container %d (%s): %s", n+2, cloud.Clip(d.Key), f.Msg)
			return &named
		} else if err != nil {
			return err
		}
		c.More = append(c.More, cloud.ImportedDisk{Device: d.Device, Hash: disk.Hash, SizeBytes: disk.SizeBytes})
	}
	return m.change(ctx, t.ID, func(tx store.Tx, t *cloud.Transfer) error {
		t.SizeBytes = size
		for n := range sizes {
			t.More[n].SizeBytes = sizes[n]
		}
		return ec2.FinishImport(ctx, tx, t, c)
	})
}

// importObject also returns the size of the object.
func (m *Mover) importObject(
	ctx context.Context, account, bucket, key, kind string, say Progress,
) (Content, int64, error) {
	in, size, err := m.opt.Open(ctx, account, bucket, key)
	if err != nil {
		return Content{}, 0, err
	}
	defer in.Close()
	c, err := m.opt.Import(ctx, in, size, kind, say)
	return c, size, err
}

// firstKind returns what the first object of t may be.
func firstKind(t *cloud.Transfer) string {
	switch {
	case t.Is(cloud.ImportSnapshot):
		return dataKind(t.Format)
	case t.Format == "ISO":
		return "iso"
	case t.ImageID != "" || len(t.More) > 0: // an instance store-backed image has one disk, and so has each container
		return "machine"
	}
	return "appliance"
}

// dataKind accepts unrecognized content only if the request has declared it raw.
func dataKind(format string) string {
	if format == "RAW" || format == "ISO" {
		return "data"
	}
	return "machine"
}
