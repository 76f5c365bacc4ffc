package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"

	"eucad/store"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/elb"
	"eucad/store/module/iam"
)

// Restrictions lists accounts whose operator has restricted them differently since the backup.
type Restrictions struct {
	Suspended     []string // they stay suspended
	Revoked       []string // their sessions are revoked again
	PolicyKept    []string // the backup has no account policy for them
	PolicyChanged []string // they have the backup's account policy

	RulesRemoved    []string // single sign-on rules that stay removed
	ProviderChanged bool     // single sign-on has the backup's provider settings

	SitesRevoked []string // VPCs whose grants for site networks stay revoked
	SitesChanged []string // site networks that have the backup's settings

	Incomplete bool // a replaced store is damaged, so the lists may lack accounts
}

// keep carries the restrictions of replaced stores, given newest first, over to the restored one. Each account's come
// from the newest store that has it, because the restore of a wrong backup may have dropped the account. That store may
// also be older than the restored one, so keep never lifts a restriction.
func (r *Restrictions) keep(ctx context.Context, tx store.Tx, replaced []string) error {
	seen := map[string]bool{}
	for i, name := range replaced {
		if err := r.keepSSO(ctx, tx, name, i == 0); err != nil {
			return err
		}
		if err := r.keepSites(ctx, tx, name, i == 0); err != nil {
			return err
		}
		if err := r.keepFrom(ctx, tx, name, seen); err != nil {
			return err
		}
	}
	return nil
}

// keepFrom is keep for one store. It skips the accounts in seen, and adds the others.
func (r *Restrictions) keepFrom(ctx context.Context, tx store.Tx, replaced string, seen map[string]bool) error {
	accounts, accountsErr := store.ReadReplacedRows(store.Accounts, replaced)
	policies, policiesErr := store.ReadReplacedRows(iam.AccountPolicies, replaced)
	balancers, balancersErr := store.ReadReplacedRows(elb.LoadBalancers, replaced)
	r.Incomplete = r.Incomplete || cmp.Or(accountsErr, policiesErr, balancersErr) != nil
	stopped := map[string]bool{}
	for _, lb := range balancers {
		stopped[lb.AccountID] = stopped[lb.AccountID] || lb.Stopped
	}
	for _, id := range slices.Sorted(maps.Keys(accounts)) {
		if seen[id] {
			continue
		}
		seen[id] = true
		a, exists, err1 := store.Accounts.Find(ctx, tx, id)
		own, limited, err2 := iam.AccountPolicies.Find(ctx, tx, id)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		if !exists {
			continue
		}
		was := accounts[id]
		if was.Suspended && !a.Suspended {
			a.Suspended, r.Suspended = true, append(r.Suspended, a.Name)
			if err := cloudwatch.NoteSuspension(ctx, tx, id, true); err != nil {
				return err
			}
		}
		if was.Suspended && stopped[id] {
			if err := elb.SetStopped(ctx, tx, id, true); err != nil {
				return err
			}
		}
		if was.SessionEpoch != "" && was.SessionEpoch != a.SessionEpoch {
			a.SessionEpoch, r.Revoked = rand.Text(), append(r.Revoked, a.Name)
		}
		if policy, ok := policies[id]; ok && !limited {
			if err := iam.AccountPolicies.Put(ctx, tx, policy); err != nil {
				return err
			}
			r.PolicyKept = append(r.PolicyKept, a.Name)
		} else if ok && policy.Document != own.Document {
			r.PolicyChanged = append(r.PolicyChanged, a.Name)
		}
		if err := store.Accounts.Put(ctx, tx, a); err != nil {
			return err
		}
	}
	return nil
}
