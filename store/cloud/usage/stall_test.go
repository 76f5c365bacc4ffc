package usage

import (
	"maps"
	"testing"
)

func TestStallsCountOnce(t *testing.T) {
	t.Parallel()
	const origin = hourMS - 50 // the wall clock at the meter's zero, so that stalls cross an hour
	type step struct {
		at int64
		e  Event
	}
	state := func(at int64, state string) step {
		return step{at, Event{N: 1, Kind: Kind{What: Instance, State: state}}}
	}
	lost := func(at int64) step {
		s := state(at, Running)
		s.e.Health = Health{Missing: 1, Cause: "lost"}
		return s
	}
	stall := func(at, from, to int64, cause string) step {
		return step{at, Event{Op: Stalled, Wall: origin + from, N: to - from, Health: Health{Cause: cause}}}
	}
	for _, tt := range []struct {
		name  string
		steps []step
		want  map[string]int64 // by cause
	}{
		{"across an hour", []step{stall(80, 20, 70, "a")}, map[string]int64{"a": 50}},
		{"repeated", []step{stall(30, 20, 30, "a"), stall(60, 20, 60, "a"), stall(90, 20, 60, "a")},
			map[string]int64{"a": 40}},
		{"around another", []step{stall(40, 30, 40, "a"), stall(60, 20, 60, "b")}, map[string]int64{"a": 10, "b": 30}},
		{"around a lost node", []step{lost(30), state(40, Running), stall(60, 20, 60, "a")},
			map[string]int64{"lost": 10, "a": 30}},
		{"around a stop", []step{state(30, "stopped"), state(50, Running), stall(60, 20, 60, "a")},
			map[string]int64{"a": 20}},
		{"while stopped", []step{state(15, "stopped"), stall(60, 20, 60, "a")}, nil},
		{"before the launch and in the future", []step{stall(30, 0, 90, "a")}, map[string]int64{"a": 20}},
		{"deleted", []step{{15, Event{Op: Deleted}}, stall(60, 20, 60, "a")}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l, sheet := &Ledger{Now: Moment{Wall: origin}}, &Sheet{}
			for _, s := range append([]step{state(10, Running)}, tt.steps...) {
				s.e.ID, s.e.Account = "i-1", "a"
				l.Pass(Moment{At: s.at, Wall: origin + s.at})
				l.Note(s.e)
				if more := l.Close()[Day{"a", 0}]; more != nil {
					sheet.Add(more)
				}
				packed, err := Pack(l) // as a roll-up does
				if err != nil {
					t.Fatal(err)
				}
				l = new(Ledger)
				if err := Unpack(packed, l); err != nil {
					t.Fatal(err)
				}
			}
			got := map[string]int64{}
			for hour, s := range sheet.Service {
				var listed int64
				for _, in := range s.Incidents[Availability] {
					got[in.Cause] += in.Amount
					listed += in.Amount
				}
				if missed := s.Missed[Availability]; missed != listed || missed > s.Total[Availability] {
					t.Errorf("hour %d has missed %d of %d, and lists %d", hour, missed, s.Total[Availability], listed)
				}
			}
			if !maps.Equal(got, tt.want) {
				t.Errorf("missed %v, want %v", got, tt.want)
			}
		})
	}
}
