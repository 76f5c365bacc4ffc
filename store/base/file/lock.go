package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"eucad/store/base/clock"
)

// Lock returns when this process alone has the lock of path, until it closes the file or ends.
// waits is called once if another one has it.
func Lock(ctx context.Context, path string, waits func()) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	for waits = sync.OnceFunc(waits); ; waits() {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || !clock.Sleep(ctx, clock.System, 20*time.Millisecond) {
			f.Close()
			return nil, fmt.Errorf("lock %s: %w", path, cmp.Or(ctx.Err(), err))
		}
	}
}
