// Package ebs serves the direct APIs of Amazon EBS, by which snapshots are read and written
// block by block, without a volume: what backup tools use.
//
// https://docs.aws.amazon.com/ebs/latest/APIReference/
package ebs

import (
	"context"
	"encoding/base64"
	"strconv"
	"strings"
	"time"

	"eucad/api/diskkey"
	"eucad/api/ebs/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Contents have what snapshots consist of.
type Contents interface {
	block.Snapshots

	// Changed returns a bit for each block that two snapshots may not have in common.
	Changed(ctx context.Context, first, second string) ([]byte, error)

	// Sums returns the SHA-256 of the blocks that a snapshot has, in their order.
	Sums(ctx context.Context, id string) ([][]byte, error)
}

type server struct {
	service.Deps
	contents Contents
}

var actions = service.Table[*server]{
	"CompleteSnapshot":   service.Handle((*server).complete),
	"GetSnapshotBlock":   service.Handle((*server).get),
	"ListChangedBlocks":  service.Handle((*server).changed),
	"ListSnapshotBlocks": service.Handle((*server).list),
	"PutSnapshotBlock":   service.Handle((*server).put),
	"StartSnapshot": service.Then(service.Repeat((*server).checkStart, (*server).start, snapshotID, (*server).startAgain),
		(*server).beginContents),
}

// New returns the EBS direct APIs.
func New(d service.Deps, contents Contents) service.Service {
	s := &server{d, contents}
	return service.Service{Model: wire.Model, Title: "EBS direct APIs", Actions: service.Bind(s, actions),
		Permissions: s.permissions(), Codes: service.Codes{ClientToken: "ConflictException"},
		Options: map[string]service.Options{"*": {PageSize: 10_000}}}
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationException", format, args...)
}

// told returns err as these APIs have it.
func told(err error) error {
	switch code := cloud.FaultCode(err); {
	case code == diskkey.Denied:
		return cloud.Faultf("AccessDeniedException", "%s", err)
	case strings.HasSuffix(code, ".NotFound"):
		return cloud.Faultf("ResourceNotFoundException", "%s", err)
	case strings.HasSuffix(code, "LimitExceeded"):
		return cloud.Faultf("ServiceQuotaExceededException", "%s", err)
	case code != "":
		return invalid("%s", err)
	}
	return err
}

// open returns a snapshot that the caller may read.
func (o *server) open(ctx context.Context, id string) (s cloud.Snapshot, err error) {
	account := query.FromContext(ctx).Account
	err = o.DB.Read(ctx, func(rx store.Rx) (err error) {
		s, err = ec2.Snapshots.Get(ctx, rx, account, id)
		return err
	})
	if err == nil && s.State != cloud.SnapshotCompleted {
		err = invalid("The snapshot '%s' is %s, not completed.", id, s.State)
	}
	return s, told(err)
}

// dataKey returns the key of a snapshot's blocks if the caller may use it, or nil if they are not encrypted.
func (o *server) dataKey(ctx context.Context, s *cloud.Snapshot) (key []byte, err error) {
	if !s.Encrypted() {
		return nil, nil
	}
	err = o.DB.Read(ctx, func(rx store.Rx) (err error) {
		if err := diskkey.AllowRead(ctx, rx, o.Keys, s); err != nil {
			return err
		}
		key, err = ec2.OpenDiskKey(ctx, rx, s.DiskKey())
		return err
	})
	return key, told(err)
}

func checkIndex(s *cloud.Snapshot, n int64) error {
	if n >= s.SizeGiB<<30/block.BlockSize {
		return invalid("The snapshot '%s' has no block %d.", s.ID, n)
	}
	return nil
}

// tokenOf names a block of a snapshot, as the lists do and GetSnapshotBlock wants it.
func tokenOf(snapshot string, n int64) string {
	return base64.StdEncoding.EncodeToString([]byte(snapshot + "/" + strconv.FormatInt(n, 10)))
}

const tokensLast = 7 * 24 * time.Hour // so EC2 says; here they do as long as the snapshot

func has(blocks []byte, n int64) bool { return n/8 < int64(len(blocks)) && blocks[n/8]&(1<<(n%8)) != 0 }

// page returns the current call's page of the indexes in a bitmap.
func page(ctx context.Context, blocks []byte, start *int64) ([]int64, error) {
	key := func(n *int64) string { return strconv.FormatInt(*n, 10) }
	return service.Page(ctx, key, func(after string, limit int) (at []int64, _ error) {
		n := query.Val(start)
		if last, err := strconv.ParseInt(after, 10, 64); err == nil {
			n = last + 1
		}
		for ; n < int64(len(blocks))*8 && len(at) < limit; n++ {
			if has(blocks, n) {
				at = append(at, n)
			}
		}
		return at, nil
	})
}
