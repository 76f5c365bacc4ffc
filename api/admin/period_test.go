package admin

import (
	"strings"
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 31, 18, 0, 0, 0, time.UTC)
	for want, spellings := range map[string]string{
		"2026-12-24 18:00:00": "2026-12-24 18:00:00|2026-12-24T18:00:00|2026-12-24T18:00| 2026-12-24 18:00 |" +
			"2026-12-24T18:00:00.000Z|2026-12-24T19:00:00+01:00|7d|-7d|1w|6d24h|168h",
		"2026-12-31 16:00:00": "2h|-2h|120m",
		"2026-12-30 00:00:00": "yesterday|1.75d|2026-12-30",
		"2026-01-01 00:00:00": "2026-01",
		"refused":             "01/02/2026|24.12.2026|2026-02-30|2026-12-24 18:00 CET|2026-12-24-05|7|1y|2 months|999999d|d",
	} {
		for text := range strings.SplitSeq(spellings, "|") {
			got := "refused"
			if at, err := parseTime(text, now); err == nil {
				got = at.Format(time.DateTime)
			}
			if got != want {
				t.Errorf("%q: got %s, want %s", text, got, want)
			}
		}
	}
}
