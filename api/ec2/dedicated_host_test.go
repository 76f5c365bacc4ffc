package ec2_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

const (
	allocateHost = "Action=AllocateHosts&AvailabilityZone=test-1a&InstanceFamily=t3&Quantity=1&AutoPlacement=on"
	runInZoneA   = "Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=t3.micro" +
		"&Placement.AvailabilityZone=test-1a"
)

// storedRow returns the row with an id of the scripts' form.
func storedRow[T any](c *site, table *store.Table[T], id string) (row T) {
	c.t.Helper()
	err := c.db().Read(c.ctx(), func(rx store.Rx) (err error) {
		row, _, err = table.Find(c.ctx(), rx, c.randomText(id))
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return row
}

// checkStore runs eucad check.
func (c *site) checkStore() {
	c.t.Helper()
	if problems, err := storetest.Check(c.t, c.cloud.StoreFile()); err != nil || len(problems) > 0 {
		c.t.Fatalf("check: %v, %v", problems, err)
	}
}

// expectAnswer fails the test unless the answer to a request of an account contains want.
func (c *site) expectAnswer(who, form, want string) {
	c.t.Helper()
	_, body := c.call(who, form)
	if body = c.stableText(body); !strings.Contains(body, want) {
		c.t.Fatalf("%s: got %s, want %s", form, body, want)
	}
}

// hostIs fails the test unless h-#1 has this state and these nodes, the current one first.
func (c *site) hostIs(state cloud.HostState, nodes ...string) {
	c.t.Helper()
	if h := storedRow(c, ec2.DedicatedHosts, "h-#1"); h.State != state || !slices.Equal(h.Nodes(), nodes) {
		c.t.Fatalf("the host is %s on %v (%s), want %s on %v", h.State, h.Nodes(), h.Cause, state, nodes)
	}
	c.checkStore()
}

func (c *site) runsOn(id, node string) {
	c.t.Helper()
	if i := storedRow(c, ec2.Instances, id); i.State != cloud.Running || i.Node != node {
		c.t.Fatalf("%s is %s on %q, want running on %s", id, i.State, i.Node, node)
	}
}

func (c *site) addNodeInZoneA(name string, cpus int) {
	c.addNode(cloud.Node{Name: name, Zone: "test-1a", CPUs: cpus, MemoryMiB: 8192, DiskGiB: 100})
}

func (c *site) setDrain(name string, how cloud.Drain) {
	c.write(func(tx store.Tx) error {
		n, _, err := ec2.Nodes.Find(c.ctx(), tx, name)
		if n.Cordoned, n.Drain = how != "", how; err != nil {
			return err
		}
		return ec2.Nodes.Put(c.ctx(), tx, n)
	})
}

func TestHostNeedsAnEmptyNode(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.cloud.Release()
		c.expectAnswer("bob", runInZoneA, "i-#1")
		c.expectAnswer("alice", allocateHost, "InsufficientHostCapacity")
		c.expectAnswer("bob", "Action=TerminateInstances&InstanceId.1=i-#1", "shutting-down")
		c.expectAnswer("bob", runInZoneA+"&InstanceMarketOptions.MarketType=spot", "i-#2")
		time.Sleep(time.Minute)

		c.must(allocateHost)
		time.Sleep(time.Minute)
		c.hostIs(cloud.HostPending, "n1")
		c.runsOn("i-#2", "n1")
		c.expectAnswer("alice", runInZoneA+"&Placement.Tenancy=host", "InsufficientHostCapacity")
		c.expectAnswer("bob", runInZoneA+"&InstanceMarketOptions.MarketType=spot", "InsufficientInstanceCapacity")

		time.Sleep(3 * time.Minute)
		c.hostIs(cloud.HostAvailable, "n1")
		c.expectAnswer("bob", "Action=DescribeInstances&InstanceId.1=i-#2", "Server.SpotInstanceTermination")

		if err := c.cloud.Stop(); err != nil { // the node registers again
			t.Fatal(err)
		}
		c.open()
		c.expectAnswer("bob", runInZoneA, "InsufficientInstanceCapacity")
		c.must("Action=ReleaseHosts&HostId.1=h-#1")
		c.expectAnswer("bob", runInZoneA, "i-#3")
		time.Sleep(61 * time.Minute)
		c.expectAnswer("alice", "Action=DescribeHosts&HostId.1=h-#1", "InvalidHostID.NotFound")
	})
}

func TestHostFollowsDrain(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.cloud.Release()
		c.must(allocateHost)
		c.must(runInZoneA + "&Placement.Tenancy=host")
		c.addNodeInZoneA("shared", 8)
		c.expectAnswer("bob", runInZoneA, "i-#2")
		c.addNodeInZoneA("small", 4)
		time.Sleep(time.Minute)

		c.setDrain("n1", cloud.DrainAll)
		time.Sleep(time.Minute)
		c.hostIs(cloud.HostImpaired, "n1")
		c.runsOn("i-#1", "n1")
		shown := false
		for _, trouble := range c.db().Troubles().All() {
			shown = shown || strings.Contains(trouble.What, c.randomText("h-#1"))
		}
		if !shown {
			t.Errorf("the breach is not among %v", c.db().Troubles().All())
		}

		c.addNodeInZoneA("spare", 8)
		time.Sleep(3 * time.Minute)
		c.hostIs(cloud.HostAvailable, "spare")
		c.runsOn("i-#1", "spare")
		var breaches []usage.Incident
		now := c.db().Now()
		err := c.db().Service(c.ctx(), c.account["alice"], now.Add(-2*time.Hour), now.Add(time.Hour),
			func(_ string, _ time.Time, s *usage.Service) {
				breaches = append(breaches, s.Incidents[usage.Reservations]...)
			})
		if err != nil || len(breaches) == 0 || !strings.Contains(breaches[0].Cause, "n1 is cordoned") {
			t.Errorf("recorded breaches: %v, %v; want that of the drained node", breaches, err)
		}

		// Another tenant's instance does not move to the host, although only that has room.
		c.setDrain("small", cloud.DrainAll)
		c.setDrain("shared", cloud.DrainAll)
		time.Sleep(3 * time.Minute)
		c.runsOn("i-#2", "shared")
		c.setDrain("n1", "")
		time.Sleep(3 * time.Minute)
		c.runsOn("i-#2", "n1")
		c.hostIs(cloud.HostAvailable, "spare")
	})
}

func TestHostFailsOver(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		lose := func(name string) {
			c.cloud.Host(name).CutFrontEnd(true)
			c.cloud.Host(name).CutHead(true)
			time.Sleep(5 * time.Minute)
		}
		c.cloud.Release()
		c.must(allocateHost)
		c.must(runInZoneA + "&Placement.Tenancy=host")
		c.addNodeInZoneA("shared", 8)
		c.expectAnswer("bob", runInZoneA, "i-#2")
		time.Sleep(time.Minute)

		lose("shared")
		if i := storedRow(c, ec2.Instances, "i-#2"); i.Node != "shared" {
			t.Fatalf("another tenant's instance failed over to %q", i.Node)
		}
		c.expectAnswer("bob", "Action=TerminateInstances&InstanceId.1=i-#2", "shutting-down")
		c.addNodeInZoneA("spare", 8)
		lose("n1")
		c.hostIs(cloud.HostAvailable, "spare")
		c.runsOn("i-#1", "spare")
	}, func(o *sim.Options) { o.Lossy = true })
}

func TestHostSurvivesRemovalOfItsNode(t *testing.T) {
	t.Parallel()
	play(t, func(_ *testing.T, c *site) {
		c.must(allocateHost)
		c.write(func(tx store.Tx) error { return ec2.Nodes.Delete(c.ctx(), tx, cloud.Node{Name: "n1"}) })
		time.Sleep(10 * time.Second)
		c.hostIs(cloud.HostImpaired)
		c.addNodeInZoneA("n1", 8)
		time.Sleep(10 * time.Second)
		c.hostIs(cloud.HostAvailable, "n1")
	})
}

// The node's new row has no dedication, although the host's own row needs no change.
func TestHostKeepsANodeThatRejoinsAtOnce(t *testing.T) {
	t.Parallel()
	play(t, func(_ *testing.T, c *site) {
		c.must(allocateHost)
		time.Sleep(time.Second) // between two passes
		c.write(func(tx store.Tx) error { return ec2.Nodes.Delete(c.ctx(), tx, cloud.Node{Name: "n1"}) })
		c.addNodeInZoneA("n1", 8)
		time.Sleep(10 * time.Second)
		c.expectAnswer("bob", runInZoneA, "InsufficientInstanceCapacity")
		c.hostIs(cloud.HostAvailable, "n1")
	})
}

func TestHostIsReleasedWithItsAccount(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.cloud.Release()
		c.expectAnswer("bob", allocateHost, "h-#1")
		c.expectAnswer("bob", runInZoneA+"&Placement.Tenancy=host", "i-#1")
		c.closeAccount("bob")
		c.must(runInZoneA)
	})
}

// closeAccount deletes an account, and fails the test unless it goes away and leaves the store sound.
func (c *site) closeAccount(name string) {
	c.t.Helper()
	a := storedRow(c, store.Accounts, c.account[name])
	c.write(func(tx store.Tx) error { return tx.CloseAccount(c.ctx(), &a) })
	time.Sleep(3 * time.Minute)
	if a := storedRow(c, store.Accounts, a.ID); a.ID != "" {
		c.t.Fatalf("the account is %s: %s", a.State, a.Late)
	}
	c.checkStore()
}
