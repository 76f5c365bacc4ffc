package roles

import "testing"

func TestGCTuner(t *testing.T) {
	t.Parallel()
	var tuner gcTuner
	if tuner.tick(busyRate-1) || tuner.percent(16<<20) != idleGCPercent {
		t.Fatalf("a quiet process is tuned as %+v", tuner)
	}
	tuner.tick(2 * busyRate)
	for live, want := range map[uint64]int{0: 1600, 16 << 20: 400, 96 << 20: busyGCPercent, 224 << 20: 50,
		1 << 30: minGCPercent} {
		if got := tuner.percent(live); got != want {
			t.Errorf("percent of a busy process with %d live bytes = %d, want %d", live, got, want)
		}
	}
	for quiet := gcPeriod; quiet <= 2*idleTime; quiet += gcPeriod {
		if got, want := tuner.tick(2*busyRate), quiet == idleTime; got != want {
			t.Errorf("after %v without allocation: became idle = %t, want %t", quiet, got, want)
		}
	}
	if got := tuner.percent(16 << 20); got != idleGCPercent {
		t.Errorf("percent after the load = %d, want %d", got, idleGCPercent)
	}
}

func TestWorthFreeing(t *testing.T) {
	t.Parallel()
	const large = 600 << 20
	if !worthFreeing(10<<20, 15<<20) || worthFreeing(large, large+maxHeadroom) || !worthFreeing(large, 3*large) {
		t.Error("a small heap is always freed, and a large one only after it has shrunk")
	}
}
