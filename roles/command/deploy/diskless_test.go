package deploy

import (
	"strings"
	"testing"

	"eucad/api/admin"
)

func TestUpgradeSkipsDisklessNodes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		version string
		lost    bool
		want    string
	}{
		{"0.12.0", false, "skipped: diskless, has 0.12.0"},
		{"0.11.0", true, "skipped: diskless, has 0.11.0"},
		{"0.11.0", false, "FAILED checking"}, // it would be cut off with its guests
	} {
		c := admin.Cloud{Hosts: []admin.Host{{Name: "d1", Node: true, Diskless: true, Version: tt.version, Lost: tt.lost}}}
		var last Progress
		d := &Deployment{SSH: "false", Tell: func(p Progress) { last = p }}
		err := d.roll(t.Context(), c, waves(c, nil, false),
			change{due: func(admin.Host) bool { return true }, target: "0.13.0"})
		if last.Host != "d1" || last.Step != tt.want || (err != nil) != last.Failed ||
			!strings.Contains(last.Findings[0].Fix, "boot image") {
			t.Errorf("%+v: got %+v, %v", tt, last, err)
		}
	}
}
