package lead

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	backend "eucad/store/object/remote"
)

const (
	probeEvery = 5 * time.Second // also the time limit of a probe

	// A front end reports a problem after reportAfter failed probes in a row. A leader hands over after yieldAfter, which
	// leaves a standby the time to report an outage that affects both.
	reportAfter = 2
	yieldAfter  = 5
)

// backendProbe returns a function that reads a byte of the marker in the external S3 backend. It returns nil if there
// is no backend, or if its settings are invalid, which a term reports.
func backendProbe(url string) func(context.Context) error {
	bucket, err := backend.Open(url, os.Getenv)
	if err != nil {
		return nil
	}
	return func(ctx context.Context) error {
		marker, err := bucket.Read(ctx, 0, 0, 1)
		if err == nil {
			defer marker.Close()
			_, err = io.Copy(io.Discard, marker)
		}
		if errors.Is(err, fs.ErrNotExist) { // a new cloud has none yet
			return nil
		}
		return err
	}
}

// watchBackend probes the external S3 backend until ctx ends. If this front end leads and cannot reach it, it hands
// over to a standby that can.
func (m *member) watchBackend(ctx context.Context, probe func(context.Context) error) {
	failures := 0
	var better map[string]int // by standby: the failures in a row during which it had no problem
	for ctx.Err() == nil {
		round, cancel := context.WithTimeout(ctx, probeEvery)
		var err error
		if len(m.roster.list("", 0)) > 1 { // requests may cost money
			err = probe(round)
		}
		if err == nil {
			failures, better = 0, nil
			m.backendProblem.Store(nil)
		} else if ctx.Err() == nil {
			if failures++; failures >= reportAfter {
				m.backendProblem.Store(new(fmt.Errorf("it cannot reach the external S3 backend: %w", err)))
			}
			better = m.yield(better, err)
		}
		<-round.Done()
		cancel()
	}
}

// yield counts a failed probe in favour of each standby without a problem, and hands over to one that has enough.
func (m *member) yield(before map[string]int, cause error) map[string]int {
	t := m.router.current().term
	if t == nil {
		return nil
	}
	better := map[string]int{}
	for _, f := range t.Members() {
		if !f.CanTakeOver() {
			continue
		}
		if better[f.Name] = before[f.Name] + 1; better[f.Name] >= yieldAfter {
			slog.Warn("cannot reach the external S3 backend; handing over", "successor", f.Name, "err", cause)
			t.Handover(f.Name)
			return nil
		}
	}
	return better
}

// backendErr returns why no handover should choose this front end. It may still take over: a cloud without large
// objects is better than none.
func (m *member) backendErr() error {
	if err := m.backendProblem.Load(); err != nil {
		return *err
	}
	return nil
}
