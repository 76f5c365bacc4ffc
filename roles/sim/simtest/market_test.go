package simtest

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/store/cloud"
	"eucad/store/schema"
)

// Seeds above marketSeeds add Spot instances, reservations and concurrent launches to the client's calls.
const marketSeeds = 1000

// A reserved instance has two of a node's eight vCPUs and half of its memory.
const reservedType, reservedCPUs = "t2.medium", 2

var (
	reservationID = regexp.MustCompile(`<capacityReservationId>(cr-[0-9a-f]{17})<`)
	availableNow  = regexp.MustCompile(`<availableInstanceCount>(\d+)<`)
	spotRequestID = regexp.MustCompile(`<spotInstanceRequestId>(sir-[0-9a-z]+)<`)
)

// A market is what the client remembers of reservations and notices.
type market struct {
	reservations []owned
	quiet        map[string]time.Time // when each Spot instance was last seen without a notice
	preempted    int
}

func (c *client) launchArgs(kind string, count int, more ...string) []string {
	return append([]string{"ImageId", c.w.front.image, "InstanceType", kind, "MinCount", "1", "MaxCount",
		strconv.Itoa(count)}, more...)
}

// marketStep makes one call about Spot or reservations.
func (c *client) marketStep() {
	r, f := c.w.rand, c.w.front
	account := f.accounts[r.IntN(len(f.accounts))]
	switch n := r.IntN(10); {
	case n < 4:
		args := c.launchArgs([]string{"t2.micro", "t2.medium"}[r.IntN(2)], 1+r.IntN(4),
			"InstanceMarketOptions.MarketType", "spot")
		if c.w.network && r.IntN(2) == 0 {
			args = append(args, "InstanceMarketOptions.SpotOptions.SpotInstanceType", "persistent",
				"InstanceMarketOptions.SpotOptions.InstanceInterruptionBehavior", "stop")
		}
		_, body := c.do(account, "RunInstances", args...)
		c.adopt(account, body)
	case n < 6:
		_, body := c.do(account, "CreateCapacityReservation", "InstanceType", reservedType, "InstancePlatform", "Linux/UNIX",
			"AvailabilityZone", c.w.zones[r.IntN(len(c.w.zones))], "InstanceCount", "1",
			"InstanceMatchCriteria", []string{"open", "targeted"}[r.IntN(2)])
		for _, id := range all(reservationID, body) {
			c.market.reservations = append(c.market.reservations, owned{account, id})
		}
	case n < 7:
		if o, ok := pick(c, c.market.reservations); ok {
			c.do(o.account, "CancelCapacityReservation", "CapacityReservationId", o.id)
			c.market.reservations = slices.DeleteFunc(c.market.reservations, func(p owned) bool { return p == o })
		}
	default:
		c.launchIntoReservation()
	}
}

// adopt lets later steps act on the instances of a response.
func (c *client) adopt(account, body string) {
	for _, id := range all(instanceID, body) {
		c.instances = append(c.instances, owned{account, id})
	}
}

// launchIntoReservation launches into a reservation while every account launches all that it can.
func (c *client) launchIntoReservation() {
	o, ok := pick(c, c.market.reservations)
	if !ok {
		return
	}
	c.w.rest()
	owed := c.w.network && !c.w.hasty && c.idleSlots(o) > 0 && c.slotsAreHeld()
	var rivals sync.WaitGroup
	bodies := make([]string, len(c.w.front.accounts))
	for n, account := range c.w.front.accounts {
		rivals.Go(func() { _, bodies[n] = c.w.front.call(account, "RunInstances", c.launchArgs("t2.small", 2)...) })
	}
	_, body := c.do(o.account, "RunInstances", c.launchArgs(reservedType, 1,
		"CapacityReservationSpecification.CapacityReservationTarget.CapacityReservationId", o.id)...)
	rivals.Wait()
	if owed && strings.Contains(body, "InsufficientInstanceCapacity") {
		c.w.failf("%s has an idle slot, and a launch into it was refused: %s", o.id, body)
	}
	c.adopt(o.account, body)
	for n, account := range c.w.front.accounts {
		c.adopt(account, bodies[n])
	}
}

func (c *client) idleSlots(o owned) (n int) {
	_, body := c.w.front.call(o.account, "DescribeCapacityReservations", "CapacityReservationId.1", o.id)
	for _, count := range all(availableNow, body) {
		n, _ = strconv.Atoi(count)
	}
	return n
}

// slotsAreHeld reports whether nodes in service hold every idle slot, so that no reservation is breached.
func (c *client) slotsAreHeld() bool {
	t, cpus := c.w.table(), 0
	for _, o := range c.market.reservations {
		cpus += c.idleSlots(o) * reservedCPUs
	}
	for _, n := range t.nodes {
		if !n.Lost && !n.Cordoned {
			cpus -= t.use[n.Name].Reserved.CPUs
		}
	}
	return cpus == 0
}

// closeMarket cancels whatever would launch instances or hold capacity again.
func (c *client) closeMarket() {
	for _, o := range c.market.reservations {
		c.do(o.account, "CancelCapacityReservation", "CapacityReservationId", o.id)
	}
	for _, account := range c.w.front.accounts {
		_, body := c.w.front.call(account, "DescribeSpotInstanceRequests")
		for _, id := range all(spotRequestID, body) {
			c.do(account, "CancelSpotInstanceRequests", "SpotInstanceRequestId.1", id)
		}
	}
	c.w.logf("%d Spot instances were preempted", c.market.preempted)
}

// checkMarket verifies that each request has one instance at most, and that none is reclaimed before its notice ends.
func (w *world) checkMarket(t *table) {
	m, of := &w.client.market, map[string]string{}
	for id, i := range t.instances {
		if !i.IsSpot() {
			continue
		}
		if !i.Ending() {
			if other := of[i.Spot.RequestID]; other != "" {
				w.failf("%s has the instances %s and %s", i.Spot.RequestID, other, id)
			}
			of[i.Spot.RequestID] = id
		}
		switch quiet, seen := m.quiet[id]; {
		case !i.Spot.Interrupted():
			m.quiet[id] = time.Now()
		case i.Spot.Interruption.Expired && seen:
			if d := time.Since(quiet); d < cloud.SpotNotice && i.Node != "" { // "": its node was lost
				w.failf("%s was reclaimed %v after it was seen without a notice", id, d)
			}
			delete(m.quiet, id)
			m.preempted++
		}
	}
}

// checkStore runs the checks of eucad check.
func (w *world) checkStore() {
	if problems, err := schema.Check(context.Background(), w.cloud.StoreFile()); err != nil || len(problems) > 0 {
		w.failf("eucad check finds %v, %v", problems, err)
	}
}

// checkGuarantees verifies the capacity of a node, of which u is the use.
func (w *world) checkGuarantees(n cloud.Node, u cloud.Use) {
	staying := cloud.Load{CPUs: u.CPUs - u.Leaving.CPUs, MemoryMiB: u.MemoryMiB - u.Leaving.MemoryMiB}
	for what, l := range map[string]cloud.Load{
		"instances that stay": staying,
		"guaranteed use and idle slots": {CPUs: staying.CPUs - u.Spot.CPUs + u.Reserved.CPUs,
			MemoryMiB: staying.MemoryMiB - u.Spot.MemoryMiB + u.Reserved.MemoryMiB},
	} {
		if l.CPUs > n.CPUs || l.MemoryMiB > n.MemoryMiB || u.DiskGiB+u.Reserved.DiskGiB > n.DiskGiB {
			w.failf("%s of %s exceed %d CPUs, %d MiB or %d GiB: %+v", what, n.Name, n.CPUs, n.MemoryMiB, n.DiskGiB, u)
		}
	}
}
