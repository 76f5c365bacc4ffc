package ec2

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// Admit asks p about the instances that one request of a tenant has placed, in order, and records its decisions in
// the choices. It returns how many are accepted and, if not all are, the Fault that refuses the next one.
// Call it before the instances are stored. It reads nothing unless p decides admission.
func Admit(ctx context.Context, tx store.Tx, p place.Policy, choices ...*place.Choice) (accepted int, err error) {
	if len(choices) == 0 || !place.Admits(p) {
		return len(choices), nil
	}
	account, err := policyAccount(ctx, tx.Rx, choices[0].Account())
	if err != nil {
		return 0, err
	}
	for n, c := range choices {
		if err := c.Admit(p, &account); err != nil {
			return n, err
		}
	}
	return len(choices), nil
}

// policyGuests returns the function with which a policy reads the guests of a node. The policy calls it within the
// transaction and its own time limit, so it has no context.
func policyGuests(rx store.Rx) place.Guests {
	return func(node string) ([]place.Guest, error) { return guestsOn(rx, node) }
}

// guestsOn returns the instances that use a node's CPUs and memory, oldest first.
func guestsOn(rx store.Rx, node string) (guests []place.Guest, err error) {
	ctx := context.Background()
	on, err := InstancesOnNode(ctx, rx, node)
	if err != nil {
		return nil, err
	}
	for _, i := range on {
		if !i.Holds() {
			continue
		}
		pinned, err := pinned(ctx, rx, &i)
		if err != nil {
			return nil, err
		}
		guests = append(guests, place.Guest{ID: i.ID, Account: i.AccountID, Type: i.Type, CPUs: i.CPUs, Devices: i.Devices,
			MemoryMiB: i.MemoryMiB, Launched: i.Launched, Spot: i.IsSpot(), Movable: pinned == "", Tags: policyTags(rx, &i)})
	}
	slices.SortFunc(guests, func(a, b place.Guest) int {
		return cmp.Or(a.Launched.Compare(b.Launched), cmp.Compare(a.ID, b.ID))
	})
	return guests, nil
}

// policyTags returns the function with which a policy reads the tags of i. Like policyGuests, it has no context.
func policyTags(rx store.Rx, i *cloud.Instance) place.Tags {
	account, id := i.AccountID, i.ID
	return func() ([]cloud.Tag, error) { return rx.Tags(context.Background(), account, "", id) }
}

// WatchPolicy makes the failures of a policy script part of store.DB.Troubles.
func WatchPolicy(db *store.DB, p place.Policy) {
	script, ok := p.(*place.Script)
	if !ok {
		return
	}
	began := db.Now()
	db.Troubles().Watch(func() (all []trouble.Trouble) {
		for _, p := range script.Problems() {
			what, meanwhile := "the policy "+script.Name(), "its last good version decides, and eucad cannot start"
			if p.Function != "" {
				what, meanwhile = "the function "+p.Function+" of "+what, "the default decides"
			}
			if p.Function == "admit" && place.Admits(script) {
				meanwhile = "the launches for which it fails are refused"
			}
			all = append(all, trouble.Trouble{What: what, Why: p.Err.Error(), Since: cmp.Or(p.Since, began).UTC(),
				Fix: "correct the file, which needs no restart; until then " + meanwhile})
		}
		return all
	})
}
