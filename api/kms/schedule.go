package kms

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"

	"eucad/api/authz"
	"eucad/store"
	"eucad/store/kms"
)

type (
	deletionInput struct {
		keyInput
		PendingWindowInDays *int
	}
	deletionOutput struct {
		KeyId               string
		KeyState            kms.State
		DeletionDate        float64
		PendingWindowInDays int
	}
)

func (in deletionInput) days() int { return valueOr(in.PendingWindowInDays, 30) }

func (in deletionInput) conditionKeys() (authz.Keys, error) {
	return authz.Keys{{Name: "kms:ScheduleKeyDeletionPendingWindowInDays", Values: []string{strconv.Itoa(in.days())}}}, nil
}

func scheduleKeyDeletion(_ context.Context, rx store.Rx, k *kms.Key, in *deletionInput) (*deletionOutput, error) {
	if err := checkRange("pendingWindowInDays", in.days(), 7, 30); err != nil {
		return nil, err
	}
	err := k.ScheduleDeletion(in.days(), rx.Now())
	return &deletionOutput{k.ARN, k.State, epoch(k.Deletion), in.days()}, err
}

func cancelKeyDeletion(_ context.Context, _ store.Rx, k *kms.Key, _ *keyInput) (*keyIDOutput, error) {
	return &keyIDOutput{k.ARN}, k.CancelDeletion()
}

// advance rotates and deletes the keys that are due, each in a transaction of its own.
func (s *server) advance(ctx context.Context) error {
	var due []kms.Key
	failed := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		due, err = kms.Due(ctx, rx)
		return err
	})
	for _, k := range due {
		var deleted bool
		err := s.DB.Write(ctx, func(tx store.Tx) (err error) {
			deleted, err = kms.Advance(ctx, tx, k.ID)
			return err
		})
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("rotate or delete %s: %w", k.ARN, err))
		} else if deleted {
			slog.Info("KMS key deleted", "account", k.AccountID, "key", k.ID)
		}
	}
	return failed
}
