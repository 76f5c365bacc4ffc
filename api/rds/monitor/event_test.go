package monitor

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestEvents(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)
	for _, tt := range []struct{ name, log, want string }{ // want has each event's age in seconds, and its length
		{"nothing", "", ""},
		{"no time", "a\n\nb\n", "0:4 "},
		{"PostgreSQL", "2027-01-10 11:59:00 UTC a\n\tb\n2027-01-10 11:59:30 UTC c\n", "60:28 30:25 "},
		{"MySQL", "2027-01-10T11:59:00.000000Z 0 a\n2027-01-10T11:59:30.000000Z\t 8 b\n", "60:31 30:32 "},
		{"a slow query", "# Time: 2027-01-10T11:59:00.000000Z\n# User\nSELECT 1;\n", "60:52 "},
		{"times that fall", "2027-01-10 11:59:30 a\n2027-01-10 11:00:00 b\n", "30:21 30:21 "},
		{"old and future times", "2001-01-10 11:59:30 a\n2099-01-10 11:00:00 b\n", "82800:21 0:21 "},
		{"not UTF-8", "a\xff\n", "0:2 "},
		{"a long line", "a" + strings.Repeat("é", maxMessage/2), fmt.Sprintf("0:%d 0:2 ", maxMessage-1)},
	} {
		got := ""
		for _, e := range events([]byte(tt.log), "s", now) {
			got += fmt.Sprintf("%d:%d ", (now.UnixMilli()-e.Time)/1000, len(e.Message))
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
