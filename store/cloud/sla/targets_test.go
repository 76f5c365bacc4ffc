package sla

import (
	"fmt"
	"strings"
	"testing"

	"eucad/store/base/textfile"
	"eucad/store/cloud/usage"
)

const overrides = `{"Availability": 99.9, "StartSeconds": 60, "Accounts": {
	"alice": {"Availability": 0, "Notices": 90}, "111": {"Notices": 95},
	"nobody": {"StartSeconds": 5}}}`

func TestTargetsInherit(t *testing.T) {
	t.Parallel()
	targets, err := parseTargets(textfile.File{Name: "f", Text: overrides})
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]string{"111": "alice", "222": "bob"}
	for id, want := range map[string]string{"111": "0 99 0 100 95 in 60", "222": "99.9 99 0 100 100 in 60"} {
		got, limit := "", int64(0)
		for _, o := range usage.Objectives {
			var percent float64
			percent, limit = targets.of(id, names[id], o)
			got += fmt.Sprint(percent, " ")
		}
		if got += fmt.Sprint("in ", limit); got != want {
			t.Errorf("%s has %s, want %s", names[id], got, want)
		}
	}
	if got := fmt.Sprint(targets.warnings(names)); got != `[f: line 3: there is no account "nobody"]` {
		t.Errorf("warnings: %s", got)
	}
}

var badTargets = map[string]string{
	"{\n\"Availability\": 101}":                        "f: line 2: Availability must be a percentage from 0 to 100",
	"{\n\"Starts\": 0.999}":                            "f: line 2: Starts is a percentage: write 99.9 instead of 0.999",
	"{\n\"Notices\": \"99%\"}":                         "f: line 2: Notices must be a number without quotes",
	"{\"Accounts\": {\"a\": {\n\"StartSeconds\": 0}}}": "f: line 2: StartSeconds must be from 1 to 3600",
	"{\"Accounts\": {\"a\": {\n\"Uptime\": 99}}}":      `unknown field "Uptime"`,
	"{\"Starts\": 99,\n\"starts\": 98}":                "appears twice",
	"":                                                 "empty",
}

func TestBadTargets(t *testing.T) {
	t.Parallel()
	for text, want := range badTargets {
		if _, err := parseTargets(textfile.File{Name: "f", Text: text}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func FuzzTargets(f *testing.F) {
	f.Add(overrides)
	for text := range badTargets {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		targets, err := parseTargets(textfile.File{Text: text})
		if err != nil {
			return
		}
		targets.warnings(nil)
		for _, o := range usage.Objectives {
			if percent, limit := targets.of("111", "alice", o); percent < 0 || percent > 100 || limit < 1 {
				t.Errorf("%s: %v in %d", o, percent, limit)
			}
		}
	})
}
