package orphan

import (
	"cmp"
	"context"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/module/ec2"
)

// adoptAccount recreates an account that only a replaced store has, with its keys and secrets. Such accounts are not
// listed as orphans, because they look like deleted ones. For any other ID it returns notFound.
func (m *Manager) adoptAccount(
	ctx context.Context, id string, opt admin.Adoption, notFound error,
) (admin.Outcome, error) {
	a := &adoption{survey: &survey{records: ec2.ReadReplaced(m.replacedStores()...)}, m: m}
	if _, ok := a.records.Accounts[id]; !ok {
		return admin.Outcome{}, notFound
	}
	if opt != (admin.Adoption{}) {
		return admin.Outcome{}, refuse("%s is an account, which is adopted without options.", id)
	}
	err := m.DB.Write(ctx, func(tx store.Tx) error {
		a.tx, a.out = tx, nil
		if _, err := a.account(ctx, id); err != nil || len(a.out) == 0 {
			return cmp.Or(err, refuse("The account %s already exists.", id))
		}
		return tx.Audit(ctx)
	})
	return admin.Outcome{Lines: a.out}, err
}
