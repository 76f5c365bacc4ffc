package command

import (
	"context"
	"errors"
	"time"

	"github.com/cenkalti/backoff/v7"
)

// retryWhile repeats try for as long as it fails with a transient error, up to a time limit.
func retryWhile(ctx context.Context, transient error, limit time.Duration, try func() error) error {
	_, err := backoff.Retry(ctx, func() (_ struct{}, err error) {
		if err = try(); !errors.Is(err, transient) || limit <= 0 { // the library takes 0 for no limit
			err = backoff.Permanent(err)
		}
		return struct{}{}, err
	}, backoff.WithBackOff(backoff.NewConstantBackOff(20*time.Millisecond)), backoff.WithMaxElapsedTime(limit))
	return backoff.LastError(err)
}
