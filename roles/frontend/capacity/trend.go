package capacity

import (
	"slices"
	"time"
)

const (
	sampleEvery = 10 * time.Second // at most

	// The long window averages out imports and deletions. The others notice a guest that has begun to fill a disk.
	longWindow  = 6 * time.Hour
	shortWindow = 5 * time.Minute
	burstWindow = 30 * time.Second
	steadySpan  = 30 * time.Minute // of samples, before their trend can cause a warning

	horizon = 365 * 24 * time.Hour // beyond which a forecast means nothing

	// reach is how many times their span a few samples can forecast. A new cloud, or an import, does not keep its pace.
	reach = 100
)

type sample struct {
	at   time.Time // monotonic
	used int64
}

// A trend is the recent use of something, oldest first.
type trend []sample

func (t trend) add(s sample) trend {
	if len(t) > 0 && s.at.Sub(t[len(t)-1].at) < sampleEvery {
		return t
	}
	return append(t.within(longWindow, s.at), s)
}

func (t trend) within(window time.Duration, now time.Time) trend {
	first := slices.IndexFunc(t, func(s sample) bool { return now.Sub(s.at) <= window })
	if first < 0 {
		return nil
	}
	return t[first:]
}

// rate returns the growth in a second. It is the lowest of those in the two halves of t and in its last quarter:
// neither one step, such as an import, nor a growth that has ended is a trend.
func (t trend) rate() float64 {
	if len(t) < 3 {
		return 0
	}
	last := len(t) - 1
	return min(t[:last/2+1].meanRate(), t[last/2:].meanRate(), t[last*3/4:].meanRate())
}

// meanRate needs two samples.
func (t trend) meanRate() float64 { return float64(t[len(t)-1].used-t[0].used) / t.span().Seconds() }

// timeLeft returns the earliest of the windows' forecasts of when free will be used up.
func (t trend) timeLeft(free int64, now time.Time) (left time.Duration, ok bool) {
	for _, window := range []trend{t, t.within(shortWindow, now), t.within(burstWindow, now)} {
		if one, has := window.timeToUse(free, window.rate()); has && (!ok || one < left) {
			left, ok = one, true
		}
	}
	return left, ok
}

func (t trend) span() time.Duration {
	if len(t) == 0 {
		return 0
	}
	return t[len(t)-1].at.Sub(t[0].at)
}

func (t trend) isSteady() bool { return t.span() >= steadySpan }

// steadyTimeLeft is timeLeft for the long window alone. Once that has caused a warning, a pause does not end it.
func (t trend) steadyTimeLeft(free int64, warned bool) (_ time.Duration, ok bool) {
	switch {
	case !t.isSteady():
		return 0, false
	case warned:
		return t.timeToUse(free, t.meanRate())
	}
	return t.timeToUse(free, t.rate())
}

func (t trend) timeToUse(free int64, rate float64) (_ time.Duration, ok bool) {
	limit := horizon
	if t.span() < longWindow/2 {
		limit = reach * t.span()
	}
	if free <= 0 || rate <= 0 || float64(free)/rate > limit.Seconds() {
		return 0, false
	}
	return time.Duration(float64(free) / rate * float64(time.Second)), true
}
