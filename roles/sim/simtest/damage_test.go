package simtest

import (
	"bytes"
	"encoding/base64"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/sim"
	"eucad/store/cloud"
)

// A damaged page with an instance in it costs that instance. The others are
// listed, stopped and launched as before, and nothing spins: the time of this test
// would stand still.
func TestDamagedInstance(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := sim.New(options(dir, pool))
		defer c.Close()
		f := openFrontEnd(t, c, 1)
		large := cloud.Capacity{CPUs: 64, MemoryMiB: 64 << 10, DiskGiB: 1000}
		over := cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1}
		if _, err := c.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("n1", zones[0], large, over)},
			sim.HostOptions{Node: sim.Node("n2", zones[0], large, over)}); err != nil {
			t.Fatal(err)
		}
		call := func(action string, args ...string) string {
			t.Helper()
			code, body := f.call(f.accounts[0], action, args...)
			if code != 200 {
				t.Fatalf("%s: %s", action, body)
			}
			time.Sleep(3 * time.Minute)
			return body
		}
		data := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("x", 2000))) // a page for each
		launch := func() string {
			t.Helper()
			return all(instanceID, call("RunInstances", "ImageId", f.image, "MinCount", "1", "MaxCount", "1",
				"InstanceType", "t2.nano", "UserData", data))[0]
		}
		states := func(want map[string]string) {
			t.Helper()
			body := call("DescribeInstances")
			for id, state := range want {
				_, rest, found := strings.Cut(body, "<instanceId>"+id+"<")
				_, rest, _ = strings.Cut(rest, "<name>")
				is, _, _ := strings.Cut(rest, "<")
				if found != (state != "") || found && is != state {
					t.Errorf("%s is %q, want %q", id, is, state)
				}
			}
		}
		one, bad, two := launch(), launch(), launch()
		states(map[string]string{one: "running", bad: "running", two: "running"})

		if err := c.Stop(); err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(c.StoreFile())
		if err != nil {
			t.Fatal(err)
		}
		at := bytes.Index(b, []byte(`{"ID":"`+bad))
		if at < 0 {
			t.Fatal("the row is not found in the file")
		}
		b[at/4096*4096] = 0xff
		if err := os.WriteFile(c.StoreFile(), b, 0o600); err != nil {
			t.Fatal(err)
		}
		f = f.begin()
		time.Sleep(10 * time.Minute)
		states(map[string]string{one: "running", bad: "", two: "running"})
		call("StopInstances", "InstanceId", two)
		fresh := launch()
		states(map[string]string{one: "running", two: "stopped", fresh: "running"})
		named := false
		for _, wrong := range c.FrontEnd().DB().Troubles().All() {
			named = named || strings.Contains(wrong.What, bad)
		}
		if !named {
			t.Errorf("wrong is %+v, of which nothing names %s", c.FrontEnd().DB().Troubles().All(), bad)
		}
	})
}
