package capacity

import (
	"context"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/roles/frontend/share"
	"eucad/roles/loop"
	"eucad/store/base/clock"
)

func TestOneDiskHasOneFinding(t *testing.T) {
	nearlyFull := func(context.Context) (int64, int64, error) { return 85, 100, nil }
	state := &gauge{source: source{kind: admin.KindState, title: "the disk", measure: nearlyFull}, severity: admin.OK}
	pool := &gauge{source: source{kind: admin.KindPool, title: "the pool", measure: nearlyFull,
		holders: func(context.Context) (share.Holders, error) { return share.Holders{SharesState: true}, nil }},
		severity: admin.OK}
	m := &Monitor{clock: clock.System, Changed: make(loop.Signal, 1), life: t.Context(), gauges: []*gauge{pool, state}}

	m.measure(t.Context(), func(g *gauge) bool { return g == state }) // the pool is not due yet
	if found := m.Findings(); len(found) != 1 || !strings.HasPrefix(found[0].What, "the pool") {
		t.Errorf("findings = %+v", found)
	}
}
