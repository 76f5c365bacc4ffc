package simtest

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/roles/sim"
	"eucad/store/backup"
	"eucad/store/backup/backuptest"
	"eucad/store/cloud"
	"eucad/store/schema"
)

// An older store that is brought back stops and removes no guest: those that it
// does not know are named and left alone, and those that it knows otherwise are as
// they are on their hosts. And the cloud is of use again.
func TestRestoredStore(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := sim.New(options(dir, pool))
		defer c.Close()
		f := openFrontEnd(t, c, 1)
		large := cloud.Capacity{CPUs: 64, MemoryMiB: 64 << 10, DiskGiB: 1000}
		hosts, err := c.AddHosts(ctx, sim.HostOptions{Node: sim.Node("n1", zones[0], large,
			cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
		if err != nil {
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
		launch := func() string {
			t.Helper()
			return all(instanceID, call("RunInstances", "ImageId", f.image, "MinCount", "1", "MaxCount", "1",
				"InstanceType", "t2.nano"))[0]
		}
		running := func(want ...string) {
			t.Helper()
			guests, err := hosts[0].Driver.List(ctx)
			if err != nil {
				t.Fatal(err)
			}
			run := map[string]bool{}
			for _, g := range guests {
				if g.State == hyper.Running {
					run[g.ID] = true
				}
			}
			slices.Sort(want)
			if got := slices.Sorted(maps.Keys(run)); !slices.Equal(got, want) {
				t.Errorf("%v run, want %v", got, want)
			}
		}

		stays, stopped := launch(), launch()
		call("StopInstances", "InstanceId", stopped)
		running(stays)
		path, err := backup.Make(ctx, dir, nil, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		call("StartInstances", "InstanceId", stopped)
		unknown := launch()
		running(stays, stopped, unknown)

		if err := c.Stop(); err != nil {
			t.Fatal(err)
		}
		if _, err := backup.RestoreFrom(ctx, dir, path, backup.RestoreOptions{Rewind: true}, time.Now()); err != nil {
			t.Fatal(err)
		}
		if err := backuptest.ConfirmRewind(ctx, c.StoreFile()); err != nil {
			t.Fatal(err)
		}
		f = f.begin()
		time.Sleep(15 * time.Minute) // a host looks at all that it has every five
		running(stays, stopped, unknown)
		if got := strings.Count(call("DescribeInstances"), "<name>running</name>"); got != 2 {
			t.Errorf("%d instances are running, want the two that are known", got)
		}
		agent := hosts[0].Agent()
		if got, err := agent.Orphans(ctx); err != nil || !slices.Equal(got, []string{unknown}) {
			t.Errorf("unknown to the cloud are %v, %v; want %s", got, err, unknown)
		}

		call("StopInstances", "InstanceId", stopped)
		fresh := launch()
		running(stays, unknown, fresh)
		if err := agent.RemoveOrphan(ctx, stays); err == nil {
			t.Error("a guest that the cloud knows was removed as one that it does not")
		}
		if err := agent.RemoveOrphan(ctx, unknown); err != nil {
			t.Error(err)
		}
		running(stays, fresh)
		if wrong, err := schema.Check(ctx, c.StoreFile()); err != nil || len(wrong) > 0 {
			t.Errorf("wrong in the store: %v, %v", wrong, err)
		}
	})
}
