package gaplog

import (
	"math/rand/v2"
	"testing"
	"time"

	"eucad/store/module/series"
	"eucad/store/traffic/traffictest"
)

func TestLogAgreesWithModel(t *testing.T) {
	db, random := traffictest.Open(t, Module), rand.New(rand.NewPCG(1, 2))
	start, subject, old := time.Now().UTC(), Subject{"1", "a"}, Subject{"1", "old"}
	at := func(minute int) time.Time { return start.Add(time.Duration(minute) * time.Minute) }
	var unknown [20]bool
	for step := range 50 {
		l, err := Load(t.Context(), db)
		if err != nil || l.Of(old) != nil {
			t.Fatalf("Load: %v, with the expired gaps %v", err, l.Of(old))
		}
		for n, want := range unknown {
			if l.Of(subject).Overlap(at(n), at(n+1)) != want {
				t.Fatalf("step %d: gaps = %v, want %v", step, l.Of(subject), unknown)
			}
		}
		from, add, change := random.IntN(15), random.IntN(2) == 0, l.Fill
		to := from + 1 + random.IntN(5)
		if add {
			change = l.Add
		}
		change(subject, series.Gap{From: at(from), To: at(to)})
		for n := from; n < to; n++ {
			unknown[n] = add
		}
		l.Add(old, series.Gap{To: start.Add(-2 * retention)})
		if err := l.Save(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
