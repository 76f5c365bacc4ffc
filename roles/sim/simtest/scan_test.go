package simtest

import (
	"context"
	"maps"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	netsim "eucad/net/sim"
	"eucad/roles/sim"
	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

// The life of one instance must cost the same in a cloud of any size. So none of its statements, in the API or in
// the controllers, may scan a table, and SQLite must not compile one again.
func TestHotPathsScanNoTable(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // see TestSeeds
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const others = 60 // instances; tables that are small by nature, such as that of nodes, have far fewer rows
		ctx := context.Background()
		c := sim.New(options(dir, netip.MustParsePrefix("198.18.0.0/24")))
		defer c.Close()
		f := openFrontEnd(t, c, 1)
		node := sim.Node("n0", zones[0], cloud.Capacity{CPUs: 256, MemoryMiB: 1 << 20, DiskGiB: 1 << 10},
			cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
		node.Net.Tunnel = netip.MustParseAddr("10.9.0.1")
		f.addHeads([]cloud.Node{node}, nil)
		if _, err := c.AddHosts(ctx, sim.HostOptions{Node: node, Network: netsim.New()}); err != nil {
			t.Fatal(err)
		}
		call := func(action string, args ...string) string {
			code, body := f.call(f.accounts[0], action, args...)
			if code != 200 {
				t.Fatalf("%s: %d %s", action, code, body)
			}
			time.Sleep(10 * time.Second)
			return body
		}
		launch := func() string {
			return instanceID.FindStringSubmatch(call("RunInstances", "ImageId", f.image, "InstanceType", "t2.nano",
				"MinCount", "1", "MaxCount", "1", "Placement.AvailabilityZone", zones[0],
				"TagSpecification.1.ResourceType", "instance", "TagSpecification.1.Tag.1.Key", "Name",
				"TagSpecification.1.Tag.1.Value", "web"))[1]
		}
		for range others {
			launch()
		}
		db := c.FrontEnd().DB()
		if _, err := db.StatementCounts(ctx); err != nil {
			t.Fatal(err)
		}

		id := launch()
		for _, action := range []string{"DescribeInstances", "DescribeInstanceStatus", "RebootInstances", "StopInstances",
			"StartInstances", "TerminateInstances"} {
			call(action, "InstanceId.1", id)
		}
		status := httptest.NewRecorder() // it also starts the hosts' checks
		c.FrontEnd().Admin().ServeHTTP(status, httptest.NewRequest("GET", "/status", nil))
		if !strings.Contains(status.Body.String(), `"hosts_checked"`) {
			t.Errorf("status: %s", status.Body)
		}

		counts, err := db.StatementCounts(ctx)
		if err != nil {
			t.Fatal(err)
		}
		delete(counts, "SELECT MIN(posted), SUM(size) FROM console") // runs on a timer, not for each instance
		// So does the collection of metrics.
		delete(counts, "SELECT body FROM instance WHERE state = 'running' ORDER BY id")
		delete(counts, "SELECT ip FROM address") // for the forecast of capacity
		// So does the count of disk shares, if the machine that runs this test is short of space.
		maps.DeleteFunc(counts, func(query string, _ sqlite.Counts) bool { return strings.Contains(query, "'Pool' = ") })
		runs := 0
		for query, n := range counts {
			if runs += n.Runs; n.Scanned > n.Runs*others/2 || n.Recompiled > 0 {
				t.Errorf("%d runs scanned %d rows and were recompiled %d times: %s", n.Runs, n.Scanned, n.Recompiled, query)
			}
		}
		if runs == 0 {
			t.Error("no statement was counted")
		}
	})
}
