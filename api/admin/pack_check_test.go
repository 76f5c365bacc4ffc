package admin

import (
	"testing"
	"time"

	"eucad/store/cloud"
)

func TestPackFindings(t *testing.T) {
	now, image := time.Now(), cloud.PackFile{Hash: "a"}
	found := packFindings([]Pack{
		{Pack: cloud.Pack{Name: "base", Image: image, Built: now.Add(-maxPackAge)}, Functions: 2},
		{Pack: cloud.Pack{Name: "python3.12"}, Functions: 2},
	}, now)
	const want = "the pack python3.12 is missing, so 2 functions cannot run"
	if len(found) != 1 || found[0].What != want || found[0].Severity() != Warning {
		t.Errorf("findings = %+v, want only a warning that %s", found, want)
	}
}
