package loop

import (
	"context"
	"math/rand/v2"
	"time"

	"eucad/store/base/clock"
)

// What fails is tried again after RetryMin, then after twice as long, and so
// on, up to RetryMax: soon enough when it was a mishap, and no burden when the
// other side is down for long.
const (
	RetryMin = time.Second
	RetryMax = 30 * time.Second
)

// Pause waits for about d of the clock c, a quarter less or more, so that hosts
// that started together do not all come at once. It reports whether ctx still goes on.
func Pause(ctx context.Context, c clock.Clock, d time.Duration) bool {
	return clock.Sleep(ctx, c, d*3/4+rand.N(d/2+1))
}
