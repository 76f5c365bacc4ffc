package datakey

import (
	"context"
	"errors"

	"eucad/store"
	"eucad/store/module/kms"
	"eucad/store/schema"
	"eucad/store/traffic"
)

// CheckMessages reports the queues that have messages which cannot be decrypted, once for each KMS key. dir has the
// messages database. That is read first, so that the store has the keys of all its messages.
func CheckMessages(ctx context.Context, read Reader, dir string, report func(Failure)) error {
	var keys []schema.MessageKey
	err := schema.Messages().ReadFile(dir, func(rx traffic.Rx) (err error) {
		keys, err = schema.MessageKeys(rx)
		return err
	})
	if errors.Is(err, traffic.ErrMissing) {
		return nil
	} else if err != nil || len(keys) == 0 {
		return err
	}
	return read(ctx, func(rx store.Rx) error {
		reported := map[string]bool{}
		for _, k := range keys {
			if needed, err := k.Needed(ctx, rx); err != nil {
				return err
			} else if !needed || reported[k.QueueARN+k.KeyID] {
				continue
			}
			if err := k.Check(ctx, rx); err != nil {
				reported[k.QueueARN+k.KeyID] = true
				report(Failure{Kind: "messages in", ID: k.QueueARN, Err: err, Deleted: errors.Is(err, kms.ErrDeleted)})
			}
		}
		return nil
	})
}
