package secretsmanager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"eucad/api/delivery"
	lambda "eucad/api/lambda/wire"
	"eucad/api/messaging"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/backoff"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

// A failed rotation is repeated after 1, 2, 4 and 8 minutes, and then in its next window.
const (
	rotationRetries = 4
	firstRetryDelay = time.Minute
	maxRetryDelay   = 8 * time.Minute
)

// runRotation is the delivery.Sender of rotations, so they outlive a restart, and a slow one delays nothing else.
// Each attempt begins with the first step. AWS requires functions to allow that.
func (s *server) runRotation(ctx context.Context, d *delivery.Delivery) error {
	secret, err := s.reread(ctx, d.SourceARN)
	if err != nil {
		return err
	}
	run := secret.Rotation.Run
	if run.Version == "" || secret.Rotation.Order() != d.Body {
		return delivery.ErrObsolete
	}
	err = s.callSteps(ctx, d.SourceARN, run)
	if delivery.Temporary(err) && !errors.Is(err, errRotation) && !errors.Is(err, delivery.ErrObsolete) {
		return err // no fault of the function's
	}
	if err == nil || run.Test {
		err = cmp.Or(s.DB.Write(ctx, func(tx store.Tx) error { return finishRun(ctx, tx, d.SourceARN, run) }), err)
	}
	switch {
	case err == nil, errors.Is(err, delivery.ErrObsolete):
		return err
	case run.Test, d.Attempts >= rotationRetries:
		return delivery.Permanent(err)
	}
	return delivery.RetryAfter(backoff.After(d.Attempts, firstRetryDelay, maxRetryDelay), err)
}

var errRotation = errors.New("the rotation function has failed")

// reread returns an empty secret for one that is gone.
func (s *server) reread(ctx context.Context, arn string) (secret *sm.Secret, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		secret, _, err = sm.Find(ctx, rx, arn)
		return err
	})
	return secret, err
}

func (s *server) callSteps(ctx context.Context, arn string, run sm.Run) error {
	steps := []string{"createSecret", "setSecret", "testSecret", "finishSecret"}
	if run.Test {
		steps = []string{"testSecret"}
	}
	for _, step := range steps {
		secret, err := s.reread(ctx, arn)
		switch {
		case err != nil:
			return err
		case secret.Rotation.Run != run, !secret.Deleted.IsZero():
			return delivery.ErrObsolete
		case secret.Stages[sm.Current] == run.Version && step == steps[0]: // a restart has interrupted the last step
			return nil
		case secret.Stages[sm.Current] != run.Version && secret.Stages[sm.Pending] != run.Version: // its owner gave up
			return delivery.ErrObsolete
		}
		event := messaging.JSON(map[string]string{"SecretId": arn, "ClientRequestToken": run.Version, "Step": step,
			"RotationToken": run.Token})
		out, err := service.Call[lambda.InvokeOutput](ctx, s.Client,
			&lambda.InvokeInput{FunctionName: &secret.Rotation.Function, Payload: []byte(event)}, "")
		if err != nil {
			return err
		}
		if out.FunctionError != nil {
			return fmt.Errorf("%w in the step %s", errRotation, step)
		}
	}
	return nil
}

func finishRun(ctx context.Context, tx store.Tx, arn string, run sm.Run) error {
	secret, _, err := sm.Find(ctx, tx, arn)
	switch {
	case err != nil:
		return err
	case secret.Rotation.Run != run:
		return delivery.ErrObsolete
	case run.Test:
	case secret.Stages[sm.Current] != run.Version:
		return fmt.Errorf("%w to move the label %s", errRotation, sm.Current)
	default:
		secret.Rotation.Last = tx.Now()
		secret.Rotation.Postpone(tx.Now())
	}
	return cmp.Or(secret.EndRun(ctx, tx), secret.Save(ctx, tx))
}

// checkRotationToken refuses a value from another rotation than the one that runs.
func checkRotationToken(secret *sm.Secret, token *string) error {
	if token == nil || *token == secret.Rotation.Run.Token {
		return nil
	}
	return cloud.Faultf(invalidRequest, "The RotationToken is not that of a rotation of this secret that is in progress.")
}

// nextWindow is a Controller's Recurs.
func nextWindow(ctx context.Context, rx store.Rx, item store.Due, after time.Time) (time.Time, error) {
	secret, _, err := sm.Find(ctx, rx, item.ID)
	if err != nil || !secret.Deleted.IsZero() {
		return time.Time{}, err
	}
	return secret.Rotation.Rules.Next(after), nil
}
