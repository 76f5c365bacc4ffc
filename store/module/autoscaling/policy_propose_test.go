package autoscaling

import (
	"slices"
	"testing"
	"time"
)

// settled returns a group whose instances have been in service for an hour.
func settled(instances int, weight int64) *Situation {
	s := &Situation{Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC),
		Group: &Group{Max: 1000, Desired: int64(instances) * weight, DefaultCooldown: 5 * time.Minute}}
	s.add(instances, weight)
	s.Now = s.Now.Add(time.Hour)
	return s
}

func (s *Situation) add(instances int, weight int64) {
	m := Member{State: InService, Created: s.Now, Since: s.Now, Weight: weight}
	s.Members = append(s.Members, slices.Repeat([]Member{m}, instances)...)
}

// follow makes a proposed change. Removed instances stay Terminating.
func (s *Situation) follow(next Scaling) {
	s.add(int(max(0, next.To-s.Group.Desired)), 1)
	for i := int(next.To); i < len(s.Members); i++ {
		s.Members[i].State = Terminating
	}
	if next.To != s.Group.Desired {
		s.Group.Desired, s.Group.Scaled = next.To, next
	}
}

func TestAdjustments(t *testing.T) {
	for _, tt := range []struct {
		kind                string
		by, magnitude, want int64
	}{
		{ChangeInCapacity, -3, 0, 7}, {ChangeInCapacity, -30, 0, 0}, {ExactCapacity, 5000, 0, 1000},
		{PercentChange, 27, 0, 12}, {PercentChange, 3, 0, 11}, {PercentChange, -3, 0, 9}, {PercentChange, -67, 0, 4},
		{PercentChange, 10, 3, 13}, {PercentChange, 0, 3, 10},
	} {
		p := &Policy{AdjustmentType: tt.kind, Adjustment: &tt.by, MinMagnitude: tt.magnitude}
		if got := settled(10, 1).Simple(p).To; got != tt.want {
			t.Errorf("%+v turns 10 into %d", tt, got)
		}
	}
}

func TestStepsCountEachChangeOnce(t *testing.T) {
	p := &Policy{AdjustmentType: PercentChange, Steps: []Step{{nil, new(-20.0), -30}, {new(-20.0), new(-10.0), -10},
		{new(-10.0), new(10.0), 0}, {new(10.0), new(20.0), 10}, {new(20.0), nil, 30}}}
	s := settled(10, 1)
	for i, tt := range []struct {
		wait  time.Duration
		value float64
		want  int64
	}{
		{0, 59, 10}, {0, 60, 11}, {time.Minute, 62, 11}, {time.Minute, 70, 13},
		{time.Minute, 30, 13}, // no scaling in during a warm-up
		{5 * time.Minute, 60, 14}, {5 * time.Minute, 40, 13}, {time.Minute, 40, 13}, {time.Minute, 30, 10},
	} {
		s.Now = s.Now.Add(tt.wait)
		next, err := s.Step(p, []float64{tt.value}, 50)
		if s.follow(next); err != nil || next.To != tt.want {
			t.Fatalf("step %d: %v gives %d, %v; want %d", i, tt.value, next.To, err, tt.want)
		}
	}
}

func TestCooldownStartsInService(t *testing.T) {
	s := settled(1, 1)
	s.follow(s.Simple(&Policy{AdjustmentType: ChangeInCapacity, Adjustment: new(int64(1)), Cooldown: new(int64(60))}))
	s.Now, s.Members[1].State = s.Now.Add(time.Hour), PendingWait
	waiting := s.CoolingDown()
	s.Members[1].State, s.Members[1].Since = InService, s.Now
	started := s.CoolingDown()
	if s.Now = s.Now.Add(time.Minute); !waiting || !started || s.CoolingDown() {
		t.Errorf("cooling down: %v in the hook, %v in service, %v a minute later", waiting, started, s.CoolingDown())
	}
}

// Under any constant load, target tracking reaches a sufficient size in one change, and stays there.
func TestTrackingDoesNotFlap(t *testing.T) {
	p := &Policy{Target: &Target{Value: 50}}
	propose := func(s *Situation, load float64) int64 {
		value := load / float64(s.Group.Desired)
		if value > 50 {
			return s.TrackUp(p, value, s.Now).To
		}
		return s.TrackDown(p, []float64{value}, s.Now).To
	}
	for _, weight := range []int64{1, 4} {
		for instances := 1; instances <= 12; instances++ {
			for load := 5.0; load < 2000; load += 5 {
				first := propose(settled(instances, weight), load)
				after := settled(int((first+weight-1)/weight), weight)
				second := propose(after, load)
				if load/float64(first) > 50 || second < first || second > after.Group.Desired || float64(first-1)*45 >= load {
					t.Fatalf("%d instances of weight %d under %v: %d, then %d", instances, weight, load, first, second)
				}
			}
		}
	}
}

func TestTrackingIgnoresStaleValues(t *testing.T) {
	p := &Policy{Target: &Target{Value: 50}, Warmup: new(int64(0))}
	s := settled(2, 1)
	measured := s.Now.Add(-time.Minute)
	s.follow(s.TrackUp(p, 100, measured))
	if up, down := s.TrackUp(p, 100, measured).To, s.TrackDown(p, []float64{1}, measured).To; up != 4 || down != 4 {
		t.Errorf("values from before the change propose %d and %d, want 4", up, down)
	}
	if got := settled(0, 1).TrackUp(p, 120, measured).To; got != 3 {
		t.Errorf("an empty group grows to %d, want 3", got)
	}
}
