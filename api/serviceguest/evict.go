package serviceguest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// leaveTime is for how long a guest that has ended is expected to free its capacity soon.
const leaveTime = 10 * time.Second

// Victims returns the first of some idle guests whose end would let another fit, all on one node. It returns none if
// that would not help, or if guests that have just ended will free enough.
func (k *Keeper) Victims(ctx context.Context, s Spec, idle []*Guest) (victims []*Guest, _ error) {
	err := k.DB.Read(ctx, func(rx store.Rx) error {
		fleet, err := ec2.ReadFleet(ctx, rx)
		if err != nil {
			return err
		}
		leaving, err := k.leaving(ctx, rx)
		if err != nil {
			return err
		}
		freed := map[string][]*Guest{}
		for _, g := range slices.Concat(leaving, idle) {
			at, ok := fleet.ByName(g.node)
			if !ok {
				continue
			}
			use := &fleet[at].Use
			use.CPUs, use.MemoryMiB = use.CPUs-g.size.CPUs, use.MemoryMiB-g.size.MemoryMiB
			use.DiskGiB -= g.size.ScratchGiB
			freed[g.node] = append(freed[g.node], g)
			if fits(ctx, rx, fleet[at:at+1], &s) == nil {
				victims = slices.DeleteFunc(freed[g.node], func(g *Guest) bool { return g.Err() != nil })
				return nil
			}
		}
		return nil
	})
	return victims, err
}

// leaving returns the guests that have just ended, and still take capacity.
func (k *Keeper) leaving(ctx context.Context, rx store.Rx) (all []*Guest, _ error) {
	k.mu.Lock()
	ended := slices.Clone(k.ended)
	k.mu.Unlock()
	for _, g := range ended {
		i, _, err := ec2.Instances.Find(ctx, rx, g.ID)
		if err != nil {
			return nil, err
		}
		if i.Holds() {
			all = append(all, g)
		}
	}
	return all, nil
}

// noteEnd remembers a guest for leaveTime. k.mu is held.
func (k *Keeper) noteEnd(g *Guest) {
	k.ended = append(k.ended, g)
	k.DB.Clock().AfterFunc(leaveTime, func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.ended = slices.DeleteFunc(k.ended, func(o *Guest) bool { return o == g })
	})
}

// Fits returns the Fault with which placement would refuse a guest now, or nil.
func Fits(ctx context.Context, rx store.Rx, s Spec) error {
	fleet, err := ec2.ReadFleet(ctx, rx)
	if err != nil {
		return err
	}
	return fits(ctx, rx, fleet, &s)
}

func fits(ctx context.Context, rx store.Rx, fleet place.Fleet, s *Spec) (refusal error) {
	need := needOf(rx, s)
	if len(s.Network.Subnets) == 0 {
		_, refusal = fleet.Place(place.DefaultPolicy, need)
	}
	for _, id := range s.Network.Subnets {
		subnet, err := ec2.Subnets.Get(ctx, rx, s.Tenant, id)
		if err != nil {
			return err
		}
		need.Zone = subnet.Zone
		if _, err = fleet.Place(place.DefaultPolicy, need); err == nil {
			return nil
		}
		refusal = cmp.Or(refusal, err)
	}
	return refusal
}

// needOf returns what a guest needs of a node. Policies see its tenant.
func needOf(rx store.Rx, s *Spec) place.Need {
	i := newInstance(rx.Now(), cloud.NewID("i"), s.Tenant, s)
	need := ec2.Need(rx, &i)
	need.DiskGiB = s.Size.ScratchGiB
	return need
}
