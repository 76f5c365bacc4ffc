package sts

import (
	"context"

	"eucad/api/query"
	"eucad/api/sts/token"
	"eucad/api/sts/wire"
	"eucad/store"
	"eucad/store/cloud"
)

func (*server) getCallerIdentity(
	ctx context.Context, _ *wire.GetCallerIdentityInput,
) (*wire.GetCallerIdentityOutput, error) {
	r := query.FromContext(ctx)
	arn, userID := r.Principal.Identity(r.Account)
	return &wire.GetCallerIdentityOutput{Account: &r.Account, Arn: &arn, UserId: &userID}, nil
}

// getAccessKeyInfo names the account of any key, also of another account's, as on AWS.
func (*server) getAccessKeyInfo(
	ctx context.Context, rx store.Rx, in *wire.GetAccessKeyInfoInput,
) (*wire.GetAccessKeyInfoOutput, error) {
	if account := token.Account(*in.AccessKeyId); account != "" {
		return &wire.GetAccessKeyInfoOutput{Account: &account}, nil
	}
	key, ok, err := store.AccessKeys.Find(ctx, rx, *in.AccessKeyId)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, cloud.Faultf("ValidationError", "Access key ID is not valid.")
	}
	return &wire.GetAccessKeyInfoOutput{Account: &key.AccountID}, nil
}
