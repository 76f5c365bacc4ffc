package simtest

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"eucad/hyper"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Seeds above deviceSeeds add PCI devices to the market's.
const deviceSeeds = 2000

var deviceTypes = []cloud.Type{
	{Name: "a.one", Arch: "x86_64", CPUs: reservedCPUs, MemoryMiB: 512, Devices: cloud.Devices{Model: "a", Count: 1}},
	{Name: "a.two", Arch: "x86_64", CPUs: reservedCPUs, MemoryMiB: 512, Devices: cloud.Devices{Model: "a", Count: 2}},
	{Name: "b.one", Arch: "x86_64", CPUs: reservedCPUs, MemoryMiB: 512, Devices: cloud.Devices{Model: "b", Count: 1}},
}

// devices returns those of the n-th node.
func (w *world) devices(n int) (all []cloud.NodeDevice) {
	if w.seed <= deviceSeeds {
		return nil
	}
	for k, model := range []string{"aab", "aa", "ab", "aa", ""}[n%5] {
		all = append(all, cloud.NodeDevice{Model: string(model), Address: fmt.Sprintf("0000:%02x:00.0", n+k)})
	}
	return all
}

// deviceStep launches or reserves with devices, or removes a host's device or puts it back.
func (c *client) deviceStep() {
	r, f := c.w.rand, c.w.front
	account, kind := f.accounts[r.IntN(len(f.accounts))], deviceTypes[r.IntN(len(deviceTypes))].Name
	args := c.launchArgs(kind, 1+r.IntN(2))
	switch n := r.IntN(10); {
	case n < 1:
		h := c.w.hosts[r.IntN(len(c.w.hosts))]
		if d, ok := pick(c, h.row.Devices); ok && r.IntN(2) == 0 {
			c.w.logf("%s loses its device %s", h.Name, d.Address)
			h.Driver.SetMissingPCI(d.Address)
		} else {
			h.Driver.SetMissingPCI()
		}
		return
	case n < 2:
		_, body := c.do(account, "CreateCapacityReservation", "InstanceType", kind, "InstancePlatform", "Linux/UNIX",
			"AvailabilityZone", c.w.zones[r.IntN(len(c.w.zones))], "InstanceCount", "1")
		for _, id := range all(reservationID, body) {
			c.market.reservations = append(c.market.reservations, owned{account, id})
		}
		return
	case n < 7:
		args = append(args, "InstanceMarketOptions.MarketType", "spot")
	}
	_, body := c.do(account, "RunInstances", args...)
	c.adopt(account, body)
}

// checkDevices verifies that no device has two instances or two guests, and that each instance which may start has
// all that its type promises.
func (w *world) checkDevices(t *table) {
	if w.seed <= deviceSeeds {
		return
	}
	for _, h := range w.hosts {
		instances, guests := map[string]string{}, map[string]string{}
		take := func(holders map[string]string, id string, addresses []string) {
			for _, a := range addresses {
				if other := holders[a]; other != "" && a != "" {
					w.failf("%s and %s both have the device %s of %s", id, other, a, h.Name)
				}
				holders[a] = id
			}
		}
		for id, i := range t.instances {
			if i.Node != h.Name {
				continue
			}
			take(instances, id, i.PCI)
			wrong := slices.ContainsFunc(i.PCI, func(a string) bool { return h.row.UsableModel(a) != i.Devices.Model })
			starts := i.State == cloud.Running || i.State == cloud.Pending && !i.Preempting
			if starts && (wrong || len(i.PCI) != i.Devices.Count) || !i.Holds() && len(i.PCI) > 0 {
				w.failf("%s is %s, needs %v and has %q", id, i.State, i.Devices, i.PCI)
			}
		}
		for id, s := range h.machines() {
			if s.State != hyper.Running {
				continue
			}
			take(guests, id, h.Driver.PCI(id))
			if i := t.instances[id]; i.Node == h.Name && !slices.Equal(i.PCI, h.Driver.PCI(id)) {
				w.failf("%s is assigned %q, and its guest has %q", id, i.PCI, h.Driver.PCI(id))
			}
		}
	}
}

// checkDeviceCounts compares the counts that placement has cached with new ones.
func (w *world) checkDeviceCounts() {
	if w.seed <= deviceSeeds {
		return
	}
	w.front.write(func(tx store.Tx) error {
		cached, err := ec2.Fleet(context.Background(), tx)
		if err != nil {
			return err
		}
		fresh, err := ec2.ReadFleet(context.Background(), tx.Rx)
		for n, c := range fresh {
			if got, want := cached[n].DevicePools(), c.DevicePools(); !reflect.DeepEqual(got, want) || !c.KeepsDevices("") {
				w.failf("%s has promised too many devices, or miscounts them: %+v, cached as %+v", c.Node.Name, want, got)
			}
		}
		return err
	})
}
