package observe

import (
	"context"
	"os"
	"syscall"
	"time"

	"eucad/api/rds/engine"
)

const (
	keptBytes = 32 << 20 // of each log
	trimStep  = 4 << 20  // of excess, before it is discarded
	trimEvery = time.Second

	// maxOffset is far below the 16 TiB at which ext4 refuses to extend a file.
	maxOffset = 1 << 40
)

// Run discards the oldest lines of the text logs until ctx ends.
func Run(ctx context.Context, h engine.Host) {
	tick := time.NewTicker(trimEvery)
	defer tick.Stop()
	for {
		for name := range LogTypes {
			logsOf(h).trim(name)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func firstKept(size int64) int64 { return max(0, size-keptBytes) }

// trim makes a hole of a log's beginning. Unlike a rotation, that needs no help from the engine, and loses no new line.
func (d logDir) trim(name string) {
	f, info, err := d.open(name, os.O_WRONLY)
	if err != nil {
		return
	}
	defer f.Close()
	if info.Sys().(*syscall.Stat_t).Blocks*sectorSize < keptBytes+trimStep {
		return
	}
	if info.Size() > maxOffset || punchHole(f, firstKept(info.Size())) != nil {
		f.Truncate(0) // the next pass tries again
	}
}
