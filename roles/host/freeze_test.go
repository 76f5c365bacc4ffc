package host

import (
	"testing"

	"eucad/roles/plan"
)

// freezesRemotely checks that a freeze reaches a guest on another host, and that only its own token ends it.
func freezesRemotely(t *testing.T, g guestHost) {
	for _, step := range []struct {
		token         string
		thaw, refused bool
		frozen        int
	}{{"a", false, false, 1}, {"b", true, true, 1}, {"a", true, false, 0}, {"a", true, true, 0}} {
		req := plan.Freeze{Instance: g.instance.ID, Token: step.token, Thaw: step.thaw}
		got, err := g.f.Guests.Freeze(t.Context(), g.instance.Node, req)
		if err != nil || (got.Refusal != "") != step.refused || len(g.driver.Frozen()) != step.frozen {
			t.Errorf("%+v: Freeze = %+v, %v, and %v is frozen", step, got, err, g.driver.Frozen())
		}
	}
}
