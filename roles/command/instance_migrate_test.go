package command

import (
	"strings"
	"testing"
)

func TestMigrateInstance(t *testing.T) {
	t.Parallel()
	c := newTenant(t, "--sim-nodes", "2")
	from := c.explain(c.id).Node
	if _, err := c.try("instance", "migrate", c.id, "--to", from); err == nil ||
		!strings.Contains(err.Error(), "it is already on "+from) {
		t.Errorf("to its own node: %v, want a refusal", err)
	}
	out := c.eucad("instance", "migrate", c.id)
	if e := c.explain(c.id); e.Node == from || len(e.Starts) != 1 ||
		!strings.Contains(out, c.id+" moved from "+from+" to "+e.Node) {
		t.Errorf("it printed %q; the instance was on %s and is now %+v", out, from, e)
	}
	c.prints("audit --changes "+c.id, "MigrateInstance OK")
}
