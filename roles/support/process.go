package support

import (
	"context"
	"io"
	"runtime"
	"runtime/pprof"
	"time"

	"eucad/store/base/clock"
)

const cpuProfileTime = 5 * time.Second

// Process returns the sources that describe the calling process.
func Process() []Source {
	return []Source{
		{Name: "cpu.pprof", profile: true, Write: func(ctx context.Context, w io.Writer) error {
			if err := pprof.StartCPUProfile(w); err != nil { // another report is running
				return err
			}
			defer pprof.StopCPUProfile()
			clock.Sleep(ctx, clock.System, cpuProfileTime)
			return nil
		}},
		{Name: "heap.pprof", profile: true, Write: func(_ context.Context, w io.Writer) error {
			runtime.GC() // the profile is as of the last collection
			return pprof.WriteHeapProfile(w)
		}},
		// Unlike a stack dump, this format has no values of arguments.
		{Name: "goroutine.pprof", profile: true, Write: func(_ context.Context, w io.Writer) error {
			return pprof.Lookup("goroutine").WriteTo(w, 0)
		}},
		{Name: "process.log", Write: func(_ context.Context, w io.Writer) error {
			data, _ := recentLog.lines()
			writeLines(w, data, isNotDebug)
			return nil
		}},
	}
}
