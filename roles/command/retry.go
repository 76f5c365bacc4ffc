package command

import (
	"context"
	"errors"
	"time"

	"eucad/store/base/clock"
)

// retryWhile repeats try for as long as it fails with a transient error, up to a time limit.
func retryWhile(ctx context.Context, transient error, limit time.Duration, try func() error) error {
	for start := time.Now(); ; {
		err := try()
		if !errors.Is(err, transient) || time.Since(start) >= limit || !clock.Sleep(ctx, clock.System, 20*time.Millisecond) {
			return err
		}
	}
}
