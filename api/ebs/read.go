package ebs

import (
	"context"
	"crypto/sha256"
	"encoding/base64"

	"eucad/api/ebs/wire"
	"eucad/api/query"
	"eucad/store/block"
)

// list serves ListSnapshotBlocks: those that somebody has written.
func (o *server) list(ctx context.Context, in *wire.ListSnapshotBlocksInput) (*wire.ListSnapshotBlocksOutput, error) {
	s, err := o.open(ctx, *in.SnapshotId)
	if err != nil {
		return nil, err
	}
	_, blocks, err := o.contents.Blocks(ctx, s.Content())
	if err != nil {
		return nil, told(err)
	}
	at, err := page(ctx, blocks, in.StartingBlockIndex)
	out := &wire.ListSnapshotBlocksOutput{VolumeSize: &s.SizeGiB, BlockSize: new(int64(block.BlockSize)),
		ExpiryTime: new(o.DB.Now().Add(tokensLast))}
	for _, n := range at {
		out.Blocks = append(out.Blocks, wire.Block{BlockIndex: &n, BlockToken: new(tokenOf(s.ID, n))})
	}
	return out, err
}

// changed serves ListChangedBlocks: those in which a snapshot differs from an earlier one.
func (o *server) changed(ctx context.Context, in *wire.ListChangedBlocksInput) (*wire.ListChangedBlocksOutput, error) {
	second, err := o.open(ctx, *in.SecondSnapshotId)
	if err != nil {
		return nil, err
	}
	id := query.Val(in.FirstSnapshotId)
	if id == "" {
		return nil, invalid("firstSnapshotId is required. To list the blocks of one snapshot, use ListSnapshotBlocks.")
	}
	first, err := o.open(ctx, id)
	if err != nil {
		return nil, err
	}
	blocks := [2][]byte{}
	for i, s := range []string{first.Content(), second.Content()} {
		if _, blocks[i], err = o.contents.Blocks(ctx, s); err != nil {
			return nil, told(err)
		}
	}
	differ, err := o.contents.Changed(ctx, first.Content(), second.Content())
	if err != nil {
		return nil, told(err)
	}
	at, err := page(ctx, differ, in.StartingBlockIndex)
	out := &wire.ListChangedBlocksOutput{VolumeSize: &second.SizeGiB, BlockSize: new(int64(block.BlockSize)),
		ExpiryTime: new(o.DB.Now().Add(tokensLast))}
	for _, n := range at {
		b := wire.ChangedBlock{BlockIndex: &n}
		if has(blocks[0], n) {
			b.FirstBlockToken = new(tokenOf(first.ID, n))
		}
		if has(blocks[1], n) {
			b.SecondBlockToken = new(tokenOf(second.ID, n))
		}
		out.ChangedBlocks = append(out.ChangedBlocks, b)
	}
	return out, err
}

// get serves GetSnapshotBlock.
func (o *server) get(ctx context.Context, in *wire.GetSnapshotBlockInput) (*wire.GetSnapshotBlockOutput, error) {
	s, err := o.open(ctx, *in.SnapshotId)
	if err != nil {
		return nil, err
	}
	n := *in.BlockIndex
	if err := checkIndex(&s, n); err != nil {
		return nil, err
	}
	if *in.BlockToken != tokenOf(s.ID, n) {
		return nil, invalid("The blockToken is invalid for block %d of %s. Get one from ListSnapshotBlocks.", n, s.ID)
	}
	key, err := o.dataKey(ctx, &s)
	if err != nil {
		return nil, err
	}
	b, err := o.contents.ReadBlock(ctx, s.Content(), n)
	if err == nil && key != nil {
		err = block.DecryptBlock(key, b, n)
	}
	if err != nil {
		return nil, told(err)
	}
	sum := sha256.Sum256(b)
	return &wire.GetSnapshotBlockOutput{BlockData: b, DataLength: new(int64(len(b))),
		Checksum: new(base64.StdEncoding.EncodeToString(sum[:])), ChecksumAlgorithm: new("SHA256")}, nil
}
