package backup

import (
	"cmp"
	"context"
	"reflect"

	"eucad/store"
	"eucad/store/module/console"
)

// keepSSO removes the single sign-on rules that a replaced store has removed, and notes a change of the provider.
func (r *Restrictions) keepSSO(ctx context.Context, tx store.Tx, replaced string, newest bool) error {
	laterRules, err1 := store.ReadReplacedRows(console.Rules, replaced)
	laterProviders, err2 := store.ReadReplacedRows(console.Providers, replaced)
	r.Incomplete = r.Incomplete || err1 != nil || err2 != nil

	rules, err1 := console.CurrentRules(ctx, tx)
	provider, _, err2 := console.Providers.Find(ctx, tx, console.ProviderID)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	if later, ok := laterProviders[console.ProviderID]; ok && newest {
		r.ProviderChanged = !reflect.DeepEqual(later, provider)
	}
	for _, rule := range rules {
		if rule.Removed = laterRules[rule.ID].Removed; !rule.Removed {
			continue
		}
		if err := console.Rules.Put(ctx, tx, rule); err != nil {
			return err
		}
		r.RulesRemoved = append(r.RulesRemoved, rule.ID)
	}
	return nil
}
