package ebs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"time"

	"eucad/api/ebs/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// begun returns a snapshot that is being written, and notes that somebody still does, and their progress.
func (o *server) begun(ctx context.Context, id string, percent *int64) (s cloud.Snapshot, err error) {
	account := query.FromContext(ctx).Account
	late := false
	read := func(rx store.Rx) (err error) {
		if s, err = ec2.Snapshots.Get(ctx, rx, account, id); err != nil {
			return err
		}
		if s.Direct == nil || s.State != cloud.SnapshotPending || s.AccountID != account {
			return invalid("The snapshot '%s' was not created by StartSnapshot, or is already completed.", s.ID)
		}
		late = s.Direct.Until.Sub(o.DB.Now()) < s.Direct.Timeout-time.Minute
		if p := query.Val(percent); p > s.Percent {
			s.Percent, late = p, true
		}
		return nil
	}
	err = o.DB.Read(ctx, read)
	if err == nil && late {
		err = o.DB.Write(ctx, func(tx store.Tx) error {
			if err := read(tx.Rx); err != nil {
				return err
			}
			s.Direct.Until = tx.Now().Add(s.Direct.Timeout)
			return ec2.Snapshots.Put(ctx, tx, s)
		})
	}
	return s, told(err)
}

// put serves PutSnapshotBlock.
func (o *server) put(ctx context.Context, in *wire.PutSnapshotBlockInput) (*wire.PutSnapshotBlockOutput, error) {
	s, err := o.begun(ctx, *in.SnapshotId, in.Progress)
	if err != nil {
		return nil, err
	}
	n := *in.BlockIndex
	if err := checkIndex(&s, n); err != nil {
		return nil, err
	}
	body := in.BlockData
	sum := sha256.Sum256(body)
	switch want, err := base64.StdEncoding.DecodeString(*in.Checksum); {
	case len(body) != block.BlockSize || *in.DataLength != block.BlockSize:
		return nil, invalid("The block size and x-amz-Data-Length must both be %d bytes.", block.BlockSize)
	case err != nil || !bytes.Equal(want, sum[:]):
		return nil, invalid("The checksum of block %d does not match the data received.", n)
	}
	key, err := o.dataKey(ctx, &s)
	if err != nil {
		return nil, err
	}
	if key != nil {
		if err := block.EncryptBlock(key, body, n); err != nil {
			return nil, err
		}
	}
	err = o.contents.WriteBlock(ctx, s.ID, n, body)
	if err == nil && s.Direct.Recorded {
		err = o.DB.Write(ctx, func(tx store.Tx) error { return ec2.RecordBlock(ctx, tx, s.ID, n, sum[:]) })
	}
	if err != nil {
		return nil, told(err)
	}
	return &wire.PutSnapshotBlockOutput{Checksum: in.Checksum, ChecksumAlgorithm: in.ChecksumAlgorithm}, nil
}

// complete serves CompleteSnapshot.
func (o *server) complete(ctx context.Context, in *wire.CompleteSnapshotInput) (*wire.CompleteSnapshotOutput, error) {
	s, err := o.begun(ctx, *in.SnapshotId, nil)
	if err != nil {
		return nil, err
	}
	if err := o.verify(ctx, &s, *in.ChangedBlocksCount, query.Val(in.Checksum)); err != nil {
		return nil, err
	}
	if err := o.contents.End(ctx, s.ID); err != nil {
		return nil, told(err)
	}
	err = service.Audited(ctx, o, func(tx store.Tx) error {
		now, err := ec2.Snapshots.Get(ctx, tx, s.AccountID, s.ID)
		if err != nil {
			return err
		}
		if err := ec2.ForgetBlocks(ctx, tx, s.ID); err != nil {
			return err
		}
		now.State, now.Percent, now.Direct = cloud.SnapshotCompleted, 100, nil
		return ec2.Snapshots.Put(ctx, tx, now)
	})
	return &wire.CompleteSnapshotOutput{Status: new(cloud.SnapshotCompleted)}, told(err)
}
