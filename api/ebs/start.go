package ebs

import (
	"cmp"
	"context"
	"time"

	"eucad/api/diskkey"
	"eucad/api/ebs/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// usualTimeout is for how many minutes a snapshot waits for its next block.
const usualTimeout = 60

var tagRules = tags.Rules{Invalid: "ValidationException", TooMany: "ValidationException", AnyText: true}

func (*server) checkStart(ctx context.Context, in *wire.StartSnapshotInput) (*wire.StartSnapshotInput, error) {
	switch {
	case in.KmsKeyArn != nil && !query.Val(in.Encrypted):
		return nil, invalid("KmsKeyArn requires Encrypted to be true.")
	case in.Encrypted != nil && in.ParentSnapshotId != nil:
		return nil, invalid(
			"Encrypted cannot be specified with ParentSnapshotId: a snapshot inherits its parent's encryption.")
	}
	return in, tagRules.Check(ctx, tags.From(in.Tags))
}

func (o *server) start(
	ctx context.Context, tx store.Tx, in *wire.StartSnapshotInput,
) (*wire.StartSnapshotOutput, error) {
	e, err := o.encryption(ctx, tx, in)
	if err != nil {
		return nil, told(err)
	}
	direct := &cloud.DirectWrite{Parent: query.Val(in.ParentSnapshotId),
		Timeout: time.Duration(cmp.Or(query.Val(in.Timeout), usualTimeout)) * time.Minute}
	s, err := ec2.StartSnapshot(ctx, tx, cloud.Snapshot{AccountID: service.Account(ctx), SizeGiB: *in.VolumeSize,
		Description: query.Val(in.Description), Direct: direct}, e)
	for _, t := range tags.From(in.Tags) {
		if err == nil {
			err = tx.PutTag(ctx, s.AccountID, cloud.Tag{ResourceID: s.ID, Key: t.Key, Value: t.Value})
		}
	}
	if err != nil {
		return nil, told(err)
	}
	return o.started(ctx, tx.Rx, &s, in)
}

func snapshotID(out *wire.StartSnapshotOutput) (string, error) { return *out.SnapshotId, nil }

func (o *server) startAgain(
	ctx context.Context, tx store.Tx, in *wire.StartSnapshotInput, id string,
) (*wire.StartSnapshotOutput, error) {
	s, err := ec2.Snapshots.Get(ctx, tx, service.Account(ctx), id)
	if err != nil {
		return nil, told(err)
	}
	return o.started(ctx, tx.Rx, &s, in)
}

func (o *server) started(
	ctx context.Context, rx store.Rx, s *cloud.Snapshot, in *wire.StartSnapshotInput,
) (*wire.StartSnapshotOutput, error) {
	out := &wire.StartSnapshotOutput{Description: service.Optional(s.Description), SnapshotId: &s.ID,
		OwnerId: &s.AccountID, Status: &s.State, StartTime: &s.Created, VolumeSize: &s.SizeGiB,
		BlockSize: new(int64(block.BlockSize)), Tags: in.Tags, ParentSnapshotId: in.ParentSnapshotId}
	names := diskkey.Namer{Rx: rx, Keys: o.Keys, Region: o.Site.Region}
	if s.Encrypted() {
		out.KmsKeyArn = names.Name(ctx, s.AccountID, s.DiskKey())
	}
	return out, names.Err
}

func (o *server) beginContents(ctx context.Context, out *wire.StartSnapshotOutput) error {
	parent := query.Val(out.ParentSnapshotId)
	found, err := o.contents.Begin(ctx, *out.SnapshotId, parent, *out.VolumeSize<<30)
	if err == nil && !found && parent != "" {
		err = cloud.NotFound(parent) // it was deleted since
	}
	return told(err)
}

// encryption returns how a new snapshot is encrypted, if the caller may use the key.
func (o *server) encryption(
	ctx context.Context, tx store.Tx, in *wire.StartSnapshotInput,
) (e cloud.Encryption, err error) {
	account := service.Account(ctx)
	if in.ParentSnapshotId == nil {
		return diskkey.Use(ctx, tx, o.Keys,
			diskkey.Request{Account: account, Encrypt: query.Val(in.Encrypted), Key: query.Val(in.KmsKeyArn)})
	}
	parent, err := ec2.Snapshots.Get(ctx, tx, account, *in.ParentSnapshotId)
	if err != nil {
		return e, err
	}
	return e, diskkey.AllowRead(ctx, tx.Rx, o.Keys, &parent) // the store passes on the parent's key
}
