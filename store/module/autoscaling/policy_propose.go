package autoscaling

import (
	"math"
	"slices"
	"time"

	"eucad/store/cloud"
)

// ScaleInMargin is the share of its target below which target tracking scales in, and above which that never takes the
// metric. The distance to the target keeps a group from flapping.
const ScaleInMargin = 0.9

// A Scaling is a policy's change of the desired capacity.
type Scaling struct {
	At       time.Time
	From, To int64
	Cooldown time.Duration `json:",omitempty"`
}

// A Situation is what policies know about a group. Its methods are pure functions that propose a Scaling.
type Situation struct {
	Group   *Group
	Members []Member
	Now     time.Time
}

// capacity sums the weights of the matching members, apart from the warm pool.
func (s *Situation) capacity(match func(*Member) bool) (sum int64) {
	for i := range s.Members {
		if m := &s.Members[i]; !m.Warm && match(m) {
			sum += m.Weight
		}
	}
	return sum
}

// warmth returns the capacity that had finished its warm-up at a time, and the capacity that had not.
func (s *Situation) warmth(p *Policy, at time.Time) (ready, warming int64) {
	warmup := s.Group.DefaultCooldown
	if p.Warmup != nil {
		warmup = time.Duration(*p.Warmup) * time.Second
	} else if s.Group.DefaultInstanceWarmup != nil {
		warmup = *s.Group.DefaultInstanceWarmup
	}
	ready = s.capacity(func(m *Member) bool { return m.State == InService && at.Sub(m.Since) >= warmup })
	return ready, s.capacity(func(m *Member) bool { return m.State == InService || m.State.Starting() }) - ready
}

func (s *Situation) ending() int64 {
	return s.capacity(func(m *Member) bool { return m.State.Ending() })
}

func (s *Situation) scaling(from, to int64) Scaling {
	return Scaling{At: s.Now, From: from, To: min(max(to, s.Group.Min), s.Group.Max)}
}

// Unchanged proposes the current desired capacity.
func (s *Situation) Unchanged() Scaling { return s.scaling(s.Group.Desired, s.Group.Desired) }

// CoolingDown reports whether the cooldown of the last simple policy is in force. It starts when the instances that
// the policy added are in service.
func (s *Situation) CoolingDown() bool {
	last := s.Group.Scaled
	end := last.At.Add(last.Cooldown)
	return last.Cooldown > 0 && (s.Now.Before(end) || s.capacity(func(m *Member) bool {
		return m.Created.Before(end) && (m.State.Starting() || m.State == InService && s.Now.Sub(m.Since) < last.Cooldown)
	}) > 0)
}

// Simple applies a simple policy, whatever the cooldown.
func (s *Situation) Simple(p *Policy) Scaling {
	next := s.scaling(s.Group.Desired, p.adjust(s.Group.Desired, *p.Adjustment))
	if next.Cooldown = s.Group.DefaultCooldown; p.Cooldown != nil {
		next.Cooldown = time.Duration(*p.Cooldown) * time.Second
	}
	return next
}

// adjust rounds a percentage towards zero, but changes at least one unit.
func (p *Policy) adjust(capacity, by int64) int64 {
	switch {
	case p.AdjustmentType == ExactCapacity:
		return by
	case p.AdjustmentType == ChangeInCapacity || by == 0:
		return capacity + by
	case by > 0:
		return capacity + max(capacity*by/100, p.MinMagnitude, 1)
	}
	return capacity - max(capacity*-by/100, p.MinMagnitude, 1)
}

// Step applies a step policy to at least one value. The last change counts only as far as the metric can reflect it, so
// that a repeated alarm does not repeat the change.
func (s *Situation) Step(p *Policy, values []float64, threshold float64) (Scaling, error) {
	value := p.aggregate(values)
	step, ok := p.stepFor(value - threshold)
	if !ok {
		return Scaling{}, cloud.Faultf("ValidationError",
			"No step adjustment found for metric value [%v] and breach threshold %v", value, threshold)
	}
	desired, last := s.Group.Desired, s.Group.Scaled
	if last.To != desired { // something else has changed it since
		last = s.Unchanged()
	}
	ready, warming := s.warmth(p, s.Now)
	switch direction := p.adjust(desired, step.Adjustment) - desired; {
	case direction > 0:
		replaced := s.capacity(func(m *Member) bool { return m.State == InService && m.Replacement != nil })
		from := max(ready-replaced, min(last.From, desired))
		return s.scaling(from, max(desired, p.adjust(from, step.Adjustment))), nil
	case direction == 0, last.From < desired && warming > 0:
		return s.Unchanged(), nil
	}
	from := min(desired+s.ending(), max(last.From, desired))
	return s.scaling(from, min(desired, p.adjust(from, step.Adjustment))), nil
}

func (p *Policy) aggregate(values []float64) (mean float64) {
	switch p.Aggregation {
	case "Minimum":
		return slices.Min(values)
	case "Maximum":
		return slices.Max(values)
	}
	for i, v := range values {
		mean += (v - mean) / float64(i+1)
	}
	return mean
}

// Bounds returns the step's bounds as numbers.
func (s Step) Bounds() (lower, upper float64) {
	lower, upper = math.Inf(-1), math.Inf(1)
	if s.Lower != nil {
		lower = *s.Lower
	}
	if s.Upper != nil {
		upper = *s.Upper
	}
	return lower, upper
}

// stepFor includes the bound of each step that is nearer to the threshold.
func (p *Policy) stepFor(breach float64) (found Step, ok bool) {
	for _, s := range p.Steps {
		switch lower, upper := s.Bounds(); {
		case breach >= 0 && lower <= breach && breach < upper:
			return s, true
		case breach <= 0 && lower < breach && breach <= upper:
			found, ok = s, true
		}
	}
	return found, ok
}

// TrackUp scales out in proportion to a value whose period began at a time. Capacity that was not ready by then is
// already part of the answer to that load.
func (s *Situation) TrackUp(p *Policy, value float64, at time.Time) Scaling {
	ready, _ := s.warmth(p, at)
	if s.Group.Desired == 0 {
		ready = 1
	}
	want := needed(ready, value, p.Target.Value)
	return s.scaling(min(ready, s.Group.Desired), max(s.Group.Desired, want))
}

// TrackDown scales in as far as the highest recent value allows. It waits until the last value, whose period began at
// a time, describes the group as it is now.
func (s *Situation) TrackDown(p *Policy, values []float64, at time.Time) Scaling {
	g := s.Group
	ready, warming := s.warmth(p, at)
	if warming > 0 || at.Before(g.LastActivity) || at.Before(g.Scaled.At) {
		return s.Unchanged()
	}
	want := needed(max(ready+s.ending(), 1), slices.Max(values), p.Target.Value*ScaleInMargin)
	return s.scaling(g.Desired, min(g.Desired, want))
}

// needed returns the capacity at which a value falls to the target, if load spreads evenly.
func needed(capacity int64, value, target float64) int64 {
	const roundingError = 1e-9
	return int64(min(max(math.Ceil(float64(capacity)*value/target-roundingError), 0), math.MaxInt32))
}
