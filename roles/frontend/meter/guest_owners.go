package meter

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

// ownersKept is less than a terminated instance's row remains, so traffic is not metered for long after it is gone.
const ownersKept = 30 * time.Minute

// guestOwners caches whose instances are in each node's last report of traffic, because every node reports nearly the
// same ones each minute. An instance keeps its account and zone for life.
type guestOwners struct {
	mu     sync.Mutex
	byNode map[string]nodeGuests
}

type nodeGuests struct {
	read   time.Time
	owners map[string]guestOwner // by instance; never modified
}

// A guestOwner pays for a guest's traffic. For a service guest that is its tenant, who sees no such resource.
type guestOwner struct{ account, zone, resource string }

// of returns the owners of those IDs that are instances.
func (c *guestOwners) of(ctx context.Context, rx store.Rx, node string, ids []string) (map[string]guestOwner, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.byNode[node]
	if rx.Now().Sub(last.read).Abs() >= ownersKept {
		last = nodeGuests{read: rx.Now()}
	}
	owners := make(map[string]guestOwner, len(ids))
	var unknown []string
	for _, id := range ids {
		if o, ok := last.owners[id]; ok {
			owners[id] = o
		} else {
			unknown = append(unknown, id)
		}
	}
	if unknown != nil {
		if err := readOwners(ctx, rx, unknown, owners); err != nil {
			return nil, err
		}
	}
	if c.byNode == nil {
		c.byNode = map[string]nodeGuests{}
	}
	c.byNode[node] = nodeGuests{last.read, owners}
	return owners, nil
}

// readOwners adds those of some instances to owners.
func readOwners(ctx context.Context, rx store.Rx, ids []string, owners map[string]guestOwner) error {
	var accountIDs []string
	err := ec2.EachInstanceOwner(ctx, rx, ids, func(id, account, zone string) {
		owners[id], accountIDs = guestOwner{account, zone, id}, append(accountIDs, account)
	})
	slices.Sort(accountIDs)
	accounts, accountsErr := store.Accounts.Among(ctx, rx, slices.Compact(accountIDs))
	for _, id := range ids {
		if a := accounts[owners[id].account]; a != nil && a.Tenant != "" {
			owners[id] = guestOwner{account: a.Tenant, zone: owners[id].zone}
		}
	}
	return cmp.Or(err, accountsErr)
}
