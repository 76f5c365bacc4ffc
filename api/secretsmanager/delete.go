package secretsmanager

import (
	"cmp"
	"context"
	"strings"
	"time"

	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

const minRecoveryDays, maxRecoveryDays = 7, 30

func (s *server) deleteSecret(
	ctx context.Context, tx store.Tx, in *wire.DeleteSecretInput,
) (*wire.DeleteSecretOutput, error) {
	force, days := query.Val(in.ForceDeleteWithoutRecovery), cmp.Or(in.RecoveryWindowInDays, new(int64(maxRecoveryDays)))
	switch {
	case force && in.RecoveryWindowInDays != nil:
		return nil, cloud.Faultf(invalidParameter,
			"You can't use ForceDeleteWithoutRecovery in conjunction with RecoveryWindowInDays.")
	case *days < minRecoveryDays || *days > maxRecoveryDays:
		return nil, cloud.Faultf(invalidParameter,
			"The RecoveryWindowInDays value must be between %d and %d days (inclusive).", minRecoveryDays, maxRecoveryDays)
	}
	secret, err := s.openAny(ctx, tx.Rx, "DeleteSecret", *in.SecretId,
		condition("ForceDeleteWithoutRecovery", in.ForceDeleteWithoutRecovery),
		condition("RecoveryWindowInDays", in.RecoveryWindowInDays))
	switch {
	case force && cloud.FaultCode(err) == notFound:
		secret.ARN, secret.Expires, err = strings.TrimSuffix(secret.ARN, anySuffix), tx.Now(), nil
	case err != nil:
		return nil, err
	case force:
		secret.Expires, err = tx.Now(), secret.Delete(ctx, tx)
	case !secret.Deleted.IsZero():
		return nil, errMarkedForDeletion
	default:
		secret.Deleted, secret.Expires = tx.Now(), tx.Now().AddDate(0, 0, int(*days))
		err = secret.Save(ctx, tx)
	}
	return &wire.DeleteSecretOutput{ARN: &secret.ARN, Name: &secret.Name, DeletionDate: &secret.Expires}, err
}

func (s *server) restoreSecret(
	ctx context.Context, tx store.Tx, in *wire.RestoreSecretInput,
) (*wire.RestoreSecretOutput, error) {
	secret, err := s.openAny(ctx, tx.Rx, "RestoreSecret", *in.SecretId)
	if err != nil {
		return nil, err
	}
	secret.Deleted, secret.Expires = time.Time{}, time.Time{}
	return &wire.RestoreSecretOutput{ARN: &secret.ARN, Name: &secret.Name}, secret.Save(ctx, tx)
}

// controller destroys secrets after their recovery window, and starts their scheduled rotations.
func (s *server) controller() service.Controller {
	return service.Controller{Name: "secrets", On: []store.Kind{sm.KindSecret}, Every: time.Minute, Due: sm.Due,
		Suspended: service.Wait, InDoubt: service.Wait, Recurs: nextWindow, Replan: sm.ReplanRotations,
		Step: func(ctx context.Context, secret store.Due) error {
			return s.DB.Write(ctx, func(tx store.Tx) error {
				return cmp.Or(sm.DeleteIfExpired(ctx, tx, secret.ID), s.rotateIfDue(ctx, tx, secret.ID))
			})
		}}
}
