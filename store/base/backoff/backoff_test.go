package backoff

import (
	"math"
	"testing"
	"time"
)

func TestDelays(t *testing.T) {
	for _, tt := range []struct {
		name         string
		first, limit time.Duration
		want         []time.Duration
	}{
		{"doubles", 1, 30, []time.Duration{1, 2, 4, 8, 16, 30, 30}},
		{"odd limit", 3, 7, []time.Duration{3, 6, 7}},
		{"first above the limit", 9, 5, []time.Duration{5, 5}},
		{"overflow", 1 << 62, math.MaxInt64, []time.Duration{1 << 62, math.MaxInt64, math.MaxInt64}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var next time.Duration
			for retries, want := range tt.want {
				next = Next(next, tt.first, tt.limit)
				if after := After(retries, tt.first, tt.limit); next != want || after != want {
					t.Errorf("retry %d: Next = %d and After = %d, want %d", retries, next, after, want)
				}
			}
			for retries, want := range map[int]time.Duration{-1: tt.want[0], math.MaxInt: tt.limit} {
				if got := After(retries, tt.first, tt.limit); got != want {
					t.Errorf("After(%d) = %d, want %d", retries, got, want)
				}
			}
		})
	}
}
