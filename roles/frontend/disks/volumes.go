package disks

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/share"
	"eucad/roles/frontend/storage"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

// An Image is the content of an image that was imported; see disk.Image.
type Image interface {
	io.ReaderAt
	io.Closer
	Size() int64
	Has(block int64) ([]byte, error)
}

// Contents are what volumes are made of: snapshots of volumes, which the object store has,
// and images that were imported, which are files.
type Contents struct {
	object.Disks
	db    *store.DB
	open  func(hash string) (Image, error)
	files *ImageFiles

	shares *share.Guard

	mu     sync.Mutex
	images map[string]Image // that were opened, by hash

	clusterOf func(zone string) string
}

// imagesMost is how many images stay open.
const imagesMost = 64

// Snapshots returns what volume servers make volumes of.
func (d *Disks) Snapshots() volume.Cloud { return serverContents{d.Contents, d.Pools} }

// serverContents are contents for volume servers, which can copy all of a volume again.
type serverContents struct {
	*Contents
	pools *pools.Pools
}

// Begin implements block.Snapshots.
func (c serverContents) Begin(ctx context.Context, id, parent string, size int64) (bool, error) {
	return c.BeginIfSound(ctx, id, parent, size)
}

// isHash reports whether an id is that of an image's content, and not of a snapshot.
func isHash(id string) bool {
	b, err := hex.DecodeString(id)
	return err == nil && len(b) == 32
}

func (c *Contents) image(ctx context.Context, hash string) (Image, error) {
	c.mu.Lock()
	open := c.images[hash]
	c.mu.Unlock()
	if open != nil {
		return open, nil
	}
	if err := c.files.fetch(ctx, hash); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.images[hash]; m != nil {
		return m, nil
	}
	m, err := c.open(hash)
	c.db.Troubles().Note(imageTrouble+hash, err, imageMend)
	if err != nil {
		c.files.distrust(hash)
		return nil, fmt.Errorf("%w: %w", ErrImageUnreadable, err)
	}
	if len(c.images) >= imagesMost {
		for old, m := range c.images {
			delete(c.images, old)
			defer m.Close() // whoever reads it asks again
			break
		}
	}
	c.images[hash] = m
	return m, nil
}

const (
	imageTrouble = "the image file "
	imageMend    = "restore the file from a copy, or import the image again"
)

// ErrImageUnreadable says that an image file is missing or damaged, so that a retry will not help.
var ErrImageUnreadable = errors.New("cannot read the image file")

// forget closes an image whose file was removed. The space of an open file is not freed.
func (c *Contents) forget(hash string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.db.Troubles().Clear(imageTrouble + hash)
	m := c.images[hash]
	if m == nil {
		return nil
	}
	delete(c.images, hash)
	return m.Close()
}

// failed makes known that an image can't be read, if err says so. The next one opens it anew, and
// finds what an operator has put in its place.
func (c *Contents) failed(hash string, m Image, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil || c.images[hash] != m { // it was closed meanwhile
		return err
	}
	c.db.Troubles().Set(imageTrouble+hash, err, imageMend)
	c.files.distrust(hash)
	delete(c.images, hash)
	return errors.Join(fmt.Errorf("%w: %w", ErrImageUnreadable, err), m.Close())
}

// Key returns the key of an encrypted volume, to the front end and to the head of its zone.
func (c serverContents) Key(ctx context.Context, id string) (key []byte, err error) {
	err = c.db.Read(ctx, func(rx store.Rx) error {
		v, ok, err := ec2.Volumes.Find(ctx, rx, id)
		if err != nil {
			return err
		}
		if who := peer.Caller(ctx); !ok || who.Role != "" && who.Zone != c.clusterOf(v.Zone) {
			return fmt.Errorf("%s has no volume %s", cmp.Or(who.Zone, "the cloud"), id)
		}
		// A head that takes over needs the keys of running guests and of backups, even if a KMS key is disabled.
		key, err = ec2.UnwrapDiskKey(ctx, rx, v.DiskKey())
		return err
	})
	return key, err
}

// Confirm returns an error unless the store has a volume as a node says; see volume.Cloud.
func (c *Contents) Confirm(ctx context.Context, claim volume.Claim) error {
	id, guest, _ := strings.Cut(cmp.Or(claim.Lease, claim.Spec.ID), "/")
	return c.db.Read(ctx, func(rx store.Rx) error {
		v, ok, err := ec2.Volumes.Find(ctx, rx, id)
		if err != nil {
			return err
		}
		if who := peer.Caller(ctx); who.Role != "" && who.Zone != c.clusterOf(v.Zone) || v.State == cloud.VolumeDeleting {
			ok = false
		}
		if claim.Lease == "" { // it may have grown since
			ok = ok && claim.Spec == block.Spec{ID: v.ID, Size: min(claim.Spec.Size, v.SizeGiB<<30), Snapshot: v.Content(),
				Encrypted: v.Encrypted, PlainBase: v.PlainBase}
		} else {
			v.TurnTo(guest)
			ok = ok && v.Lease() == claim.Lease && v.Holder == claim.Holder && v.Epoch == claim.Epoch
		}
		if ok && claim.To != "" {
			i, _, err := ec2.Instances.Find(ctx, rx, v.InstanceID)
			if err != nil {
				return err
			}
			ok = i.Next() == claim.To
		}
		if !ok {
			return peer.Errorf(http.StatusConflict, peer.WrongHost,
				"%.80s does not match the cloud's records: the requesting node has a stale plan or is compromised", id)
		}
		return nil
	})
}

// Copy makes a snapshot that has what another one has; see storage.Contents.
func (c *Contents) Copy(ctx context.Context, from, to string, key []byte, say func(done, total int64)) error {
	if _, _, err := c.Disks.Blocks(ctx, to); !object.Lost(err) {
		return err // nil if an earlier call has finished the copy
	}
	var err error
	if key == nil {
		err = c.Disks.Copy(ctx, from, to)
	} else {
		err = block.Encrypt(ctx, c, from, to, key, say)
	}
	if object.Lost(err) || errors.Is(err, ErrImageUnreadable) {
		return fmt.Errorf("%w: %w", storage.ErrNoContent, err)
	}
	return err
}

// Blocks returns which blocks there are; see block.Snapshots.
func (c *Contents) Blocks(ctx context.Context, id string) (size int64, has []byte, err error) {
	if !isHash(id) {
		return c.Disks.Blocks(ctx, id)
	}
	m, err := c.image(ctx, id)
	if err != nil {
		return 0, nil, err
	}
	has, err = m.Has(block.BlockSize)
	return (m.Size() + block.BlockSize - 1) / block.BlockSize * block.BlockSize, has, c.failed(id, m, err)
}

// Changed returns which blocks two snapshots may not have in common; see ebs.Contents.
func (c *Contents) Changed(ctx context.Context, first, second string) ([]byte, error) {
	if !isHash(first) && !isHash(second) {
		return c.Disks.Changed(ctx, first, second)
	}
	_, a, err := c.Blocks(ctx, first)
	if err != nil {
		return nil, err
	}
	_, b, err := c.Blocks(ctx, second)
	if len(a) > len(b) {
		a, b = b, a
	}
	b = bytes.Clone(b)
	for i := range a {
		b[i] |= a[i]
	}
	return b, err
}

// ReadBlock returns a block; see block.Snapshots.
func (c *Contents) ReadBlock(ctx context.Context, id string, n int64) ([]byte, error) {
	if !isHash(id) {
		return c.Disks.ReadBlock(ctx, id, n)
	}
	m, err := c.image(ctx, id)
	if err != nil {
		return nil, err
	}
	b := make([]byte, block.BlockSize)
	_, err = m.ReadAt(b, n*block.BlockSize)
	return b, c.failed(id, m, err)
}

// WriteBlock stores a block if its account's share allows it. Volume servers, copies and the EBS API all write here.
func (c *Contents) WriteBlock(ctx context.Context, id string, n int64, b []byte) error {
	if b != nil {
		if err := c.shares.AdmitBlock(ctx, id); err != nil {
			return err
		}
	}
	return c.Disks.WriteBlock(ctx, id, n, b)
}
