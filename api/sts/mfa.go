package sts

import (
	"context"
	"time"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// verifyMFA checks the caller's MFA code and returns the time. Without a code it returns the zero time.
func (s *server) verifyMFA(ctx context.Context, serial, code *string) (time.Time, error) {
	if serial == nil && code == nil {
		return time.Time{}, nil
	}
	if serial == nil || code == nil {
		return time.Time{}, cloud.Faultf("AccessDenied",
			"MultiFactorAuthentication failed, must provide both MFA serial number and one time pass code.")
	}
	r := query.FromContext(ctx)
	_, userID := r.Principal.Identity(r.Account) // that of a role session or a federated user has no device
	var valid bool
	if err := s.DB.Write(ctx, func(tx store.Tx) (err error) {
		valid, err = iam.UseMFACode(ctx, tx, r.Account, userID, *serial, *code)
		return err
	}); err != nil {
		return time.Time{}, err
	}
	if !valid {
		return time.Time{}, cloud.Faultf("AccessDenied",
			"MultiFactorAuthentication failed with invalid MFA one time pass code.")
	}
	return s.DB.Now().UTC().Truncate(time.Second), nil
}
