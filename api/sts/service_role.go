package sts

import (
	"context"

	"eucad/api/service"
	"eucad/api/sts/token"
	"eucad/store"
	"eucad/store/cloud"
)

// ServiceRole returns the credentials of a role that was passed to a service, for the program that the service runs.
// It returns a denial if origin is revoked, or if the role does not trust the service. session needs no Epochs.
func ServiceRole(
	ctx context.Context, d service.Deps, s service.Source, roleARN string, origin *cloud.Origin, session cloud.Session,
) (c cloud.Credentials, _ error) {
	ctx = d.AsService(ctx, s)
	err := d.DB.Read(ctx, func(rx store.Rx) error {
		if err := service.CheckOrigin(ctx, rx, origin); err != nil {
			return err
		}
		account, _, err := store.Accounts.Find(ctx, rx, s.Account)
		if err != nil {
			return err
		}
		session.Epochs = map[string]string{s.Account: account.SessionEpoch}
		id, err := d.Directory.Assume(ctx, rx, s.Account, roleARN, &session)
		if err == nil {
			c, err = token.Issue(d.DB, id.Principal, 0)
		}
		return err
	})
	return c, err
}
