package kms

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/kms"
)

func pendingDays(in *wire.ScheduleKeyDeletionInput) int {
	return cmp.Or(int(query.Val(in.PendingWindowInDays)), 30)
}

func scheduleKeyDeletion(
	_ context.Context, rx store.Rx, k *kms.Key, in *wire.ScheduleKeyDeletionInput,
) (*wire.ScheduleKeyDeletionOutput, error) {
	err := k.ScheduleDeletion(pendingDays(in), rx.Now())
	return &wire.ScheduleKeyDeletionOutput{KeyId: &k.ARN, KeyState: new(string(k.State)), DeletionDate: &k.Deletion,
		PendingWindowInDays: new(int64(pendingDays(in)))}, err
}

func cancelKeyDeletion(
	_ context.Context, _ store.Rx, k *kms.Key, _ *wire.CancelKeyDeletionInput,
) (*wire.CancelKeyDeletionOutput, error) {
	return &wire.CancelKeyDeletionOutput{KeyId: &k.ARN}, k.CancelDeletion()
}

// schedule rotates and deletes keys.
func (s *server) schedule() service.Controller {
	return service.Controller{Name: "KMS keys", On: []store.Kind{kms.KindKey}, Every: time.Minute, Due: kms.Due,
		Step: s.advance, Replan: kms.Replan, Suspended: service.Wait, InDoubt: service.Continue}
}

func (s *server) advance(ctx context.Context, key store.Due) error {
	var deleted bool
	err := s.DB.Write(ctx, func(tx store.Tx) (err error) {
		deleted, err = kms.Advance(ctx, tx, key.ID)
		return err
	})
	if err == nil && deleted {
		slog.Info("KMS key deleted", "account", key.Account, "key", key.ID)
	}
	return err
}
