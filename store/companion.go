package store

import (
	"context"
	"slices"

	"eucad/store/cloud"
)

// isCompanion selects the accounts whose names are from cloud.CompanionName.
const isCompanion = "instr(name, '+') > 0"

// Companion returns the account that owns a tenant's service guests, and whether there is one yet.
func (rx Rx) Companion(ctx context.Context, tenant *cloud.Account) (cloud.Account, bool, error) {
	return rx.AccountByName(ctx, cloud.CompanionName(tenant.Name))
}

var companions = Accounts.Where(isCompanion)

// Companions returns those of all tenants.
func (rx Rx) Companions(ctx context.Context) ([]cloud.Account, error) {
	return Accounts.Query(ctx, rx, companions)
}

// Tenants returns all accounts but the companions.
func (rx Rx) Tenants(ctx context.Context) ([]cloud.Account, error) {
	all, err := Accounts.All(ctx, rx)
	return slices.DeleteFunc(all, func(a cloud.Account) bool { return a.Tenant != "" }), err
}

// closeCompanion begins its deletion together with its tenant's.
func (tx Tx) closeCompanion(ctx context.Context, tenant *cloud.Account) error {
	companion, ok, err := tx.Companion(ctx, tenant)
	if !ok {
		return err
	}
	return tx.CloseAccount(ctx, &companion)
}
