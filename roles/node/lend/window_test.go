package lend

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the test must not depend on the host's time zones
)

func berlin(t testing.TB) *time.Location {
	l, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestWindows(t *testing.T) {
	t.Parallel()
	const layout = "Mon 2006-01-02 15:04 -07"
	const nights = "Mon-Fri 19:00-07:00; Sat,Sun"
	for _, tt := range []struct {
		windows, at string
		open        bool
		change      string
	}{
		{nights, "Mon 2026-01-05 18:59 +01", false, "Mon 2026-01-05 19:00 +01"},
		{nights, "Mon 2026-01-05 19:00 +01", true, "Tue 2026-01-06 07:00 +01"},
		{nights, "Tue 2026-01-06 07:00 +01", false, "Tue 2026-01-06 19:00 +01"},
		{nights, "Fri 2026-01-09 20:00 +01", true, "Mon 2026-01-12 00:00 +01"}, // adjacent windows merge
		{"saturday/23:00-1:30", "Sun 2026-01-11 01:00 +01", true, "Sun 2026-01-11 01:30 +01"},
		{"Fri-Mon", "Sun 2026-01-11 12:00 +01", true, "Tue 2026-01-13 00:00 +01"},
		{"12:00-13:00", "Wed 2026-01-07 13:00 +01", false, "Thu 2026-01-08 12:00 +01"},
		{"Mon-Sun", "Wed 2026-01-07 13:00 +01", true, ""},

		// Daylight saving time skips 02:00-03:00 on 29 March, and repeats it on 25 October.
		{"19:00-07:00", "Sat 2026-03-28 19:00 +01", true, "Sun 2026-03-29 07:00 +02"},
		{"19:00-07:00", "Sat 2026-10-24 19:00 +02", true, "Sun 2026-10-25 07:00 +01"},
		{"22:00-02:30", "Sat 2026-03-28 22:00 +01", true, "Sun 2026-03-29 03:00 +02"},
		{"Sun 02:00-03:00", "Sun 2026-03-22 03:00 +01", false, "Sun 2026-04-05 02:00 +02"},
		{"Sun 02:00-03:00", "Sun 2026-10-25 02:00 +02", true, "Sun 2026-10-25 03:00 +01"},
		{"22:00-02:30", "Sun 2026-10-25 02:30 +02", false, "Sun 2026-10-25 02:00 +01"},
	} {
		w, err := ParseWindows(tt.windows)
		if err != nil {
			t.Fatal(err)
		}
		at, err := time.Parse(layout, tt.at)
		if err != nil {
			t.Fatal(err)
		}
		at = at.In(berlin(t))
		change := ""
		if next := w.NextChange(at); !next.IsZero() {
			change = next.Format(layout)
		}
		if open := w.Contains(at); open != tt.open || change != tt.change {
			t.Errorf("%q at %s: open = %t until %q, want %t until %q", tt.windows, tt.at, open, change, tt.open, tt.change)
		}
	}
}

func TestBadWindows(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                          "write days, a time range or both",
		"Mon;":                      "write days, a time range or both",
		"Sat, Sun":                  "write days, a time range or both",
		"Mon 19:00-07:00, Sat":      "separate windows with semicolons",
		"Mo-Fr":                     `"Mo" is not one of Mon`,
		"Mon-":                      `"" is not one of Mon`,
		"Sat; Mon 19-7":             `window "Mon 19-7": "19-7" is not a time range`,
		"19:00":                     "is not a time range",
		"24:00-07:00":               "is not a time range",
		"19:00-24:01":               "is not a time range",
		"Mon 07:00-07:00":           "write 00:00-24:00",
		"Mon 07:00-08:00,9:00-9:30": "is not a time range",
	} {
		if _, err := ParseWindows(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseWindows(%q) = %v, want an error with %q", text, err, want)
		}
	}
}

func FuzzParseWindows(f *testing.F) {
	for _, s := range []string{"Mon-Fri 19:00-07:00; Sat,Sun", "fri-mon/0:00-24:00", "23:59-00:00", "Sun 02:00-03:00"} {
		f.Add(s, uint32(1774745940))
	}
	zone := berlin(f)
	f.Fuzz(func(t *testing.T, text string, unix uint32) {
		w, err := ParseWindows(text)
		if err != nil {
			return
		}
		if *w == (Windows{}) {
			t.Fatalf("%q is accepted, but never open", text)
		}
		if twice, err := ParseWindows(text + ";" + text); err != nil || *twice != *w {
			t.Fatalf("%q means something else when it is repeated: %v", text, err)
		}
		at := time.Unix(int64(unix), 0).In(zone)
		next := w.NextChange(at)
		if next.IsZero() {
			if !w.Contains(at) {
				t.Fatalf("%q never opens after %s", text, at)
			}
			return
		}
		if !next.After(at) || w.Contains(next) == w.Contains(at) || w.Contains(next.Add(-time.Second)) != w.Contains(at) {
			t.Fatalf("%q does not change at %s, after %s", text, next, at)
		}
	})
}
