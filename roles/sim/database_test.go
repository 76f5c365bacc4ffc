package sim

import (
	"context"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/store/sql/postgres/pgtest"
)

// TestRunOnDatabase starts the simulator on an empty database, and again on what that run has stored.
func TestRunOnDatabase(t *testing.T) {
	t.Parallel()
	c := config.Default()
	c.Dir, c.Database, c.Listen, c.BackupEvery = t.TempDir(), pgtest.URL(t), "127.0.0.1:0", 0
	client := admin.NewClient(c.Dir)
	for term, method := range []string{"POST", "GET"} {
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- Run(ctx, c) }()
		var all []admin.FrontEnd
		for poll := time.Tick(10 * time.Millisecond); len(done) == 0 && (len(all) == 0 || !all[0].Leader); <-poll {
			all, _ = client.FrontEnds(ctx)
		}
		var nodes []admin.Node
		if err := client.Call(ctx, "GET", "/nodes", &nodes); err != nil || len(nodes) != 1 || all[0].Term != uint64(term+1) {
			t.Errorf("run %d has the nodes %v and the front ends %v, %v", term+1, nodes, all, err)
		}
		if err := client.Call(ctx, method, "/accounts/kept", new(any)); err != nil {
			t.Errorf("%s of an account: %v", method, err)
		}
		stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}
