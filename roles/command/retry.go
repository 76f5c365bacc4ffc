package command

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v7"
)

// retryWhile repeats try for as long as it fails with a transient error, up to a time limit.
func retryWhile(ctx context.Context, limit time.Duration, try func() error, transient ...error) error {
	_, err := backoff.Retry(ctx, func() (_ struct{}, err error) {
		err = try()
		passes := slices.ContainsFunc(transient, func(t error) bool { return errors.Is(err, t) })
		if !passes || limit <= 0 { // the library takes 0 for no limit
			err = backoff.Permanent(err)
		}
		return struct{}{}, err
	}, backoff.WithBackOff(backoff.NewConstantBackOff(20*time.Millisecond)), backoff.WithMaxElapsedTime(limit))
	return backoff.LastError(err)
}
