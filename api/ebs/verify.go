package ebs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// verify compares the blocks that were put into a snapshot with the client's count and, if it sent one, its checksum.
func (o *server) verify(ctx context.Context, s *cloud.Snapshot, count int64, checksum string) (err error) {
	var written int64
	aggregate := sha256.New()
	switch {
	case s.Direct.Recorded:
		err = o.DB.Read(ctx, func(rx store.Rx) (err error) {
			written, err = ec2.RecordedBlocks(ctx, rx, s.ID, aggregate)
			return err
		})
	case s.Direct.Parent != "": // 0.10.0 started it, and recorded nothing
		return nil
	default:
		var sums [][]byte
		sums, err = o.contents.Sums(ctx, s.ID)
		aggregate.Write(bytes.Join(sums, nil))
		if written = int64(len(sums)); s.Encrypted() { // likewise; these are the sums of the ciphertext
			checksum = ""
		}
	}
	switch {
	case err != nil:
		return told(err)
	case written != count:
		return invalid("The snapshot '%s' has %d changed blocks, not %d.", s.ID, written, count)
	case checksum != "" && checksum != base64.StdEncoding.EncodeToString(aggregate.Sum(nil)):
		return invalid("The checksum does not match the aggregate of the block checksums in index order.")
	}
	return nil
}
