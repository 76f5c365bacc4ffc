package store

import (
	"context"

	"eucad/store/cloud"
)

// AssumeOrigin is for the migration of background work that was stored without its origin. It sets one without an
// access key, so that the next revocation of the account's sessions stops the work.
func (rx Rx) AssumeOrigin(ctx context.Context, account string, origin **cloud.Origin) error {
	if *origin != nil {
		return nil
	}
	a, _, err := Accounts.Find(ctx, rx, account)
	*origin = &cloud.Origin{Epochs: map[string]string{account: a.SessionEpoch}}
	return err
}
