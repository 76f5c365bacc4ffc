package deploy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/admin"
)

func TestUpgradeShowsItsStepsFirst(t *testing.T) {
	t.Parallel()
	const note = `[{"ok": true, "note": true, "what": "guests lose the site"}]`
	for _, tt := range []struct {
		name, says, version string
		answer              error
		want                string
	}{
		{"unaffected", `[]`, "0.12.0", errors.New("asked"), "prepared"},
		{"declined", note, "0.12.0", errors.New("declined"), "n1: guests lose the site, declined"},
		{"confirmed", note, "0.12.0", nil, "n1: guests lose the site, prepared"},
		{"would not start", `[{"what": "bad prices"}]`, "0.12.0", nil, "1 of 1 hosts failed; nothing was changed"},
		{"no answer", `oops`, "0.12.0", nil, "1 of 1 hosts failed; nothing was changed"},
		{"downgrade", `oops`, "0.10.0", nil, "prepared"},
	} {
		file := filepath.Join(t.TempDir(), "package")
		if err := os.WriteFile(file, []byte(tt.says), 0o600); err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		// The host answers with its facts, or with the content of the package that it gets.
		d := &Deployment{Tell: func(Progress) {},
			SSH: `sh -c 'grep . || printf "%s\n" active=yes free=9999 version=0.11.0 format=deb arch=x86_64'`,
			Confirm: func(steps []admin.Finding) error {
				fmt.Fprintf(&got, "%s: %s, ", steps[0].Host, steps[0].What)
				return tt.answer
			}}
		packages := []Package{{Path: file, Version: tt.version, Kind: "deb x86_64"}}
		c := admin.Cloud{Terms: admin.Terms{Version: "0.11.0"}}
		fmt.Fprint(&got, d.roll(t.Context(), c, [][]admin.Host{{{Name: "n1"}}}, change{
			due:     func(admin.Host) bool { return true },
			version: func(facts) (string, error) { return tt.version, nil },
			steps:   func(j *job) error { return j.findSteps(t.Context(), packages) },
			prepare: func(*job) error { return nil },
			record:  func() error { return errors.New("prepared") },
		}))
		if got.String() != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, &got, tt.want)
		}
	}
}
