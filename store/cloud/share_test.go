package cloud

import "testing"

func TestShareOf(t *testing.T) {
	for _, tt := range []struct {
		typ  string
		cpus int
		want Share
	}{
		{"t3.nano", 2, Share{10, 4_000_000, Pace{5_375_000, 260_625_000}, Pace{250, 11800}}},
		{"m5.4xlarge", 16, Share{1600, 625_000_000, Pace{593_750_000, 593_750_000}, Pace{18750, 18750}}},
		{"m4.large", 2, Share{200, 125_000_000, Pace{56_250_000, 56_250_000}, Pace{3600, 3600}}}, // "moderate"
		{"t2.micro", 1, Share{10, 62_500_000, Pace{125_000_000, 125_000_000}, Pace{3000, 3000}}},
		{"tiny.odd", 3, Share{300, 187_500_000, Pace{375_000_000, 375_000_000}, Pace{9000, 9000}}}, // an operator's own
	} {
		if got := ShareOf(tt.typ, tt.cpus, ""); got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.typ, got, tt.want)
		}
	}
}
