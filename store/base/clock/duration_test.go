package clock

import "testing"

func TestParseDuration(t *testing.T) {
	for in, want := range map[string]string{"7d": "168h0m0s", "1.5d": "36h0m0s", "1w1d5m": "192h5m0s", "-2h": "-2h0m0s",
		"5ms": "5ms", "0": "0s", "7": "", "1M": "", "3 days": "", "1,5h": "", "1 5h": "", "99999w": "", "": ""} {
		if got, err := ParseDuration(in); (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("%q: %v, %v; want %q", in, got, err, want)
		}
	}
}
