package resource

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A Signal is what SignalResource, a wait handle or the provider of a custom resource has sent.
type Signal struct {
	UniqueID     string
	Success      bool
	Reason, Data string
}

// MaxSignalTimeout is AWS's limit on a wait for signals.
const MaxSignalTimeout = 12 * time.Hour

// Duration returns the ISO 8601 duration at a path, such as PT15M, or otherwise if there is none.
func (v Values) Duration(path string, otherwise time.Duration) (time.Duration, error) {
	s := v.String(path)
	if s == "" {
		return otherwise, nil
	}
	d, err := time.ParseDuration(strings.ToLower(strings.TrimPrefix(s, "PT")))
	if ok, _ := regexp.MatchString(`^PT(\d+H)?(\d+M)?(\d+S)?$`, s); !ok || err != nil || d > MaxSignalTimeout {
		return 0, Failf("%s must be an ISO 8601 duration of at most 12 hours, such as PT15M.", path)
	}
	return d, nil
}

// awaitCreationSignals applies the creation policy.
func (s *Step) awaitCreationSignals(ctx context.Context) error {
	policy := s.CreationPolicy
	if !policy.Has("ResourceSignal") {
		return nil
	}
	timeout, err := policy.Duration("ResourceSignal.Timeout", 5*time.Minute)
	if err != nil {
		return err
	}
	signals, err := s.Host.Signals(ctx)
	if err != nil {
		return err
	}
	percent := policy.Int("AutoScalingCreationPolicy.MinSuccessfulInstancesPercent", 100)
	return s.Await(signals, policy.Int("ResourceSignal.Count", 1), percent, s.Since("signals").Add(timeout))
}

// Await waits for count signals, of which a percentage must be successes. Those that miss the deadline are failures.
func (s *Step) Await(signals []Signal, count, percent int, deadline time.Time) error {
	needed := (count*percent + 50) / 100
	var succeeded, failed int
	var last Signal
	for _, signal := range signals {
		if signal.Success {
			succeeded++
		} else {
			failed, last = failed+1, signal
		}
	}
	switch late := !s.Now.Before(deadline); {
	case succeeded >= needed && (succeeded+failed >= count || late):
		return nil
	case failed > count-needed && count == 1:
		return Failf("%s", strings.TrimSuffix("Received FAILURE signal with UniqueId "+last.UniqueID+": "+last.Reason, ": "))
	case failed > count-needed:
		return Failf("Received %d FAILURE signal(s) out of %d. Unable to satisfy %d%% "+
			"MinSuccessfulInstancesPercent requirement", failed, count, percent)
	case late:
		return Failf("Failed to receive %d resource signal(s) within the specified duration", count-succeeded-failed)
	}
	return WaitUntil(deadline, "it has "+strconv.Itoa(succeeded)+" of "+strconv.Itoa(count)+" signals")
}
