package diskkey

import (
	"context"
	"errors"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Denied is the code of the Fault for a key that the caller may not use.
const Denied = "AuthFailure"

// AllowAttach returns a Fault unless the caller can give an instance the use of a volume.
func AllowAttach(ctx context.Context, rx store.Rx, keys service.Keys, v *cloud.Volume) error {
	if !v.Encrypted {
		return nil
	}
	return user{keys, rx, v.AccountID}.allow(ctx, v.KMSKey, "CreateGrant", v.ID)
}

// AllowStart is AllowAttach for all volumes of an instance. A start in the background needs only enabled keys,
// because the volumes' attachment was authorized.
func AllowStart(ctx context.Context, rx store.Rx, keys service.Keys, instance string) error {
	volumes, err := ec2.VolumesOfInstance(ctx, rx, instance)
	for n := 0; err == nil && n < len(volumes); n++ {
		if authz.InBackground(ctx) {
			err = ec2.CheckKMSKey(ctx, rx, volumes[n].KMSKey)
		} else {
			err = AllowAttach(ctx, rx, keys, &volumes[n])
		}
	}
	return err
}

// AllowRead returns a Fault unless the caller can use the data key of a snapshot.
func AllowRead(ctx context.Context, rx store.Rx, keys service.Keys, s *cloud.Snapshot) error {
	if !s.Encrypted() {
		return nil
	}
	return user{keys, rx, s.AccountID}.allow(ctx, s.KMSKey, "Decrypt", s.ID)
}

// AllowAccount returns a Fault unless a key's policy or grants let a whole account create disks with it.
func AllowAccount(ctx context.Context, rx store.Rx, keys service.Keys, account, arn string) error {
	ctx = authz.With(ctx, accountCaller(account, arn))
	return user{keys, rx, account}.allow(ctx, arn, "GenerateDataKeyWithoutPlaintext", "")
}

// A user uses keys for the disks of an account.
type user struct {
	keys    service.Keys
	rx      store.Rx
	account string
}

// allow returns a Fault unless a key is enabled and the caller may have EC2 use it for a disk.
func (u user) allow(ctx context.Context, arn, action, diskID string) error {
	err := ec2.CheckKMSKey(ctx, u.rx, arn)
	if err != nil {
		return err
	}
	use := service.KeyUse{ARN: arn, Action: action}
	if diskID != "" {
		use.Context = map[string]string{"aws:ebs:id": diskID}
	}
	if arn != "" {
		err = u.keys.Authorize(authz.Via(ctx, "ec2"), u.rx, use)
	} else if authz.Restricted(ctx) {
		err = u.keys.CheckManaged(authz.Via(ctx, "ec2"), u.rx, "ebs", use)
	}
	if err == nil && arn != "" && authz.InBackground(ctx) && !ownedBy(arn, u.account) {
		// A fleet's template may have changed since anybody was authorized. Another account's key must then allow the
		// whole account.
		err = u.keys.Authorize(authz.Via(authz.With(ctx, accountCaller(u.account, arn)), "ec2"), u.rx, use)
	}
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		return cloud.Faultf("AuthFailure", "Not authorized to use the KMS key: %s", f.Msg)
	}
	return err
}

// accountCaller returns the root user of an account, as a caller in the region of a key.
func accountCaller(account, keyARN string) *authz.Caller {
	id := &authz.Identity{Account: account}
	id.Keys.Add("aws:PrincipalArn", id.Name())
	id.Keys.Add("aws:PrincipalAccount", account)
	var request authz.Keys
	request.Add("aws:RequestedRegion", arn.Parse(keyARN).Region)
	return authz.NewCaller(id, "ec2", request)
}
