package iam

import (
	"cmp"
	"context"

	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var accessKeyActions = actions{
	"CreateAccessKey":      write((*server).createAccessKey),
	"DeleteAccessKey":      write((*server).deleteAccessKey),
	"GetAccessKeyLastUsed": read((*server).getAccessKeyLastUsed),
	"ListAccessKeys":       read((*server).listAccessKeys),
	"UpdateAccessKey":      write((*server).updateAccessKey),
}

const maxAccessKeys = 2 // per user

func (*server) createAccessKey(
	ctx context.Context, tx store.Tx, in *wire.CreateAccessKeyInput,
) (*wire.CreateAccessKeyOutput, error) {
	u, err := targetUser(ctx, tx, in.UserName)
	if err != nil {
		return nil, err
	}
	keys, err := tx.AccessKeysOf(ctx, u.AccountID, u.ID)
	if err != nil {
		return nil, err
	}
	if len(keys) >= maxAccessKeys {
		return nil, cloud.Faultf("LimitExceeded", "Cannot exceed quota for AccessKeysPerUser: %d", maxAccessKeys)
	}
	k, secret, err := tx.NewUserKey(ctx, u.AccountID, u.ID)
	return &wire.CreateAccessKeyOutput{AccessKey: &wire.AccessKey{AccessKeyId: &k.ID, SecretAccessKey: &secret,
		Status: keyStatus(&k), UserName: service.Optional(u.Name), CreateDate: &k.Created}}, err
}

func (*server) listAccessKeys(
	ctx context.Context, rx store.Rx, in *wire.ListAccessKeysInput,
) (*wire.ListAccessKeysOutput, error) {
	u, err := targetUser(ctx, rx, in.UserName)
	if err != nil {
		return nil, err
	}
	keys, err := rx.AccessKeysOf(ctx, u.AccountID, u.ID)
	if err != nil {
		return nil, err
	}
	page, err := service.PageOf(ctx, keys, func(k *cloud.AccessKey) string { return k.ID })
	return &wire.ListAccessKeysOutput{
		AccessKeyMetadata: service.Convert(page, func(k *cloud.AccessKey) wire.AccessKeyMetadata {
			return wire.AccessKeyMetadata{AccessKeyId: &k.ID, CreateDate: &k.Created, Status: keyStatus(k),
				UserName: service.Optional(u.Name)}
		})}, err
}

func (*server) updateAccessKey(
	ctx context.Context, tx store.Tx, in *wire.UpdateAccessKeyInput,
) (*wire.UpdateAccessKeyOutput, error) {
	k, err := targetKey(ctx, tx, in.UserName, *in.AccessKeyId)
	if err != nil {
		return nil, err
	}
	k.Inactive = *in.Status == "Inactive"
	return nil, store.AccessKeys.Put(ctx, tx, k)
}

func (*server) deleteAccessKey(
	ctx context.Context, tx store.Tx, in *wire.DeleteAccessKeyInput,
) (*wire.DeleteAccessKeyOutput, error) {
	k, err := targetKey(ctx, tx, in.UserName, *in.AccessKeyId)
	if err != nil {
		return nil, err
	}
	return nil, store.AccessKeys.Delete(ctx, tx, k)
}

// targetKey authorizes the request's action on a user, and returns an access key of that user.
func targetKey(ctx context.Context, r store.Reader, user *string, id string) (cloud.AccessKey, error) {
	u, err := targetUser(ctx, r, user)
	if err != nil {
		return cloud.AccessKey{}, err
	}
	k, ok, err := store.AccessKeys.Find(ctx, r, id)
	if err == nil && (!ok || k.AccountID != u.AccountID || k.UserID != u.ID) {
		return cloud.AccessKey{}, noSuchKey(id)
	}
	return k, err
}

// noSuchKey repeats only the start of a long ID, which may be a secret key given by mistake.
func noSuchKey(id string) error {
	return cloud.Faultf("NoSuchEntity", "The Access Key with id %.20s cannot be found.", id)
}

func (s *server) getAccessKeyLastUsed(
	ctx context.Context, rx store.Rx, in *wire.GetAccessKeyLastUsedInput,
) (*wire.GetAccessKeyLastUsedOutput, error) {
	account := service.Account(ctx)
	k, ok, err := store.AccessKeys.Find(ctx, rx, *in.AccessKeyId)
	if err != nil {
		return nil, err
	}
	ok = ok && k.AccountID == account
	anyUser := iam.ARN(account, string(iam.User), "/", "*") // a denial must not name the key's owner
	owner := resource{arn: anyUser, shown: anyUser}
	var u iam.Entity
	switch {
	case ok && k.UserID == "":
		owner.arn = cloud.RootARN(account)
	case ok:
		if u, ok, err = iam.Entities.Find(ctx, rx, k.UserID); ok {
			owner.arn, owner.tags = u.ARN(), u.Tags
		}
	}
	if err := cmp.Or(err, authorize(ctx, owner)); err != nil {
		return nil, err
	}
	if !ok {
		return nil, noSuchKey(*in.AccessKeyId)
	}
	return &wire.GetAccessKeyLastUsedOutput{AccessKeyLastUsed: s.lastUse(&k), UserName: service.Optional(u.Name)}, nil
}

// notApplicable is how IAM reports a value that does not exist.
const notApplicable = "N/A"

func (s *server) lastUse(k *cloud.AccessKey) *wire.AccessKeyLastUsed {
	if k.Used.IsZero() {
		return &wire.AccessKeyLastUsed{Region: new(notApplicable), ServiceName: new(notApplicable)}
	}
	return &wire.AccessKeyLastUsed{LastUsedDate: &k.Used, Region: new(s.Site.Region),
		ServiceName: new(cmp.Or(k.UsedFor, notApplicable))}
}

func keyStatus(k *cloud.AccessKey) *string {
	if k.Inactive {
		return new("Inactive")
	}
	return new("Active")
}
