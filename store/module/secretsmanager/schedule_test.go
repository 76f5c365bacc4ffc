package secretsmanager

import (
	"strings"
	"testing"
	"time"
)

func TestRotationWindows(t *testing.T) {
	now := time.Date(2026, 3, 2, 10, 30, 0, 0, time.UTC) // a Monday
	for rules, want := range map[Rules]string{
		{Days: 30}: "04-01 00:00 to 04-02 00:00",
		{Expression: "rate(1 days)", Duration: "2h"}:         "03-03 00:00 to 03-03 02:00",
		{Expression: "rate(5 hours)"}:                        "03-02 15:00 to 03-02 16:00",
		{Expression: "cron(0 8 ? * SUN *)"}:                  "03-08 08:00 to 03-09 00:00",
		{Expression: "cron(0 4/12 * * ? *)"}:                 "03-02 16:00 to 03-02 17:00",
		{Expression: "cron(0 4/8 ? * MON *)"}:                "03-02 12:00 to 03-02 13:00",
		{Days: 1, Expression: "rate(1 day)"}:                 "not both",
		{Duration: "1h"}:                                     "no future",
		{Days: 1, Duration: "00h"}:                           "one hour",
		{Expression: "daily"}:                                "expected cron",
		{Expression: "rate(3 hours)"}:                        "apart",
		{Expression: "rate(1001 days)"}:                      "apart",
		{Expression: "rate(300 minutes)"}:                    "on the hour",
		{Expression: "cron(5 8 * * ? *)"}:                    "on the hour",
		{Expression: "cron(0 8,9 * * ? *)"}:                  "apart",
		{Expression: "cron(0 8 * * ? 2030)"}:                 "year",
		{Expression: "rate(4 hours)", Duration: "5h"}:        "extend",
		{Expression: "cron(0 22 ? * SUN *)", Duration: "3h"}: "extend",
	} {
		const layout = "01-02 15:04"
		start := rules.Next(now)
		got := start.Format(layout) + " to " + rules.WindowEnd(start).Format(layout)
		if err := rules.Check(now); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, want %q", rules, got, want)
		}
	}
}

func TestRevivedSecretIsNotRotated(t *testing.T) {
	s := &Secret{Stages: map[string]string{Current: "a", Pending: "b"}, Rotation: Rotation{Enabled: true, Function: "f",
		Rules: Rules{Days: 1}, Next: time.Now(), Run: Run{Version: "b", Test: true}}}
	reviveSecret(s)
	if want := (Rotation{Function: "f", Rules: Rules{Days: 1}}); s.Rotation != want || s.Unfinished() != "" {
		t.Errorf("rotation = %+v, labels = %v; want %+v, and no pending version", s.Rotation, s.Stages, want)
	}
}
