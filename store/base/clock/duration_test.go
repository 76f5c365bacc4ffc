package clock

import (
	"testing"
	"time"
)

func FuzzParseDuration(f *testing.F) {
	for in, want := range map[string]string{"7d": "168h0m0s", "1.5D": "36h0m0s", "1w 1 day 5 min": "192h5m0s",
		"-2h": "-2h0m0s", "5ms": "5ms", "0": "0s", "7": "", "1M": "", "1,5h": "", "1 5h": "", "99999w": "", "": ""} {
		if got, err := ParseDuration(in); (err != nil) != (want == "") || err == nil && got.String() != want {
			f.Errorf("%q: %v, %v; want %q", in, got, err, want)
		}
		f.Add(in)
	}
	f.Fuzz(func(t *testing.T, in string) {
		got, err := ParseDuration(in)
		if want, stdErr := time.ParseDuration(in); stdErr == nil && (err != nil || got != want) {
			t.Errorf("%q: %v, %v; want %v", in, got, err, want)
		}
	})
}
