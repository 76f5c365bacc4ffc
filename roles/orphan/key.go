package orphan

import (
	"context"

	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/kms"
)

// recoverKey returns the data key of an encrypted orphan in a form that this store can decrypt.
// recorded is from a replaced store, or the zero value.
func (a *adoption) recoverKey(ctx context.Context, id string, recorded cloud.DiskKey) (k cloud.DiskKey, err error) {
	if key, err := a.tx.UnwrapDiskKey(ctx, recorded); err == nil && len(key) == block.KeySize {
		return recorded, nil
	}
	var key []byte
	if recorded.KMSKey != "" {
		if key, k.KMSKey, err = a.unwrapWithReplaced(ctx, recorded); err != nil {
			return k, err
		}
	}
	switch {
	case key != nil:
	case a.keys[id] != nil:
		key = a.keys[id]
		if recorded.KMSKey != "" {
			a.out.say("the KMS key %s is lost, so %s now has the key alias/aws/ebs", recorded.KMSKey, id)
		}
	case recorded.KMSKey != "":
		return k, refuse("The key of %s cannot be decrypted: neither this store nor a replaced one has the material of %s.",
			id, recorded.KMSKey)
	default:
		return k, refuse("The recorded key of %s cannot be decrypted with this cloud's eucad.db.key.", id)
	}
	k.Wrapped, err = a.tx.WrapDiskKey(ctx, k.KMSKey, key)
	return k, err
}

// unwrapWithReplaced decrypts a data key whose KMS key was created or rotated after the backup, and returns the KMS
// key to wrap it with, which it restores if necessary. key is nil if no replaced store can decrypt it.
func (a *adoption) unwrapWithReplaced(ctx context.Context, recorded cloud.DiskKey) (key []byte, arn string, err error) {
	former, key := kms.UnwrapWithReplaced(a.tx.Rx, recorded.Wrapped, a.m.replacedStores())
	if key == nil {
		return nil, "", nil
	}
	if _, exists, err := kms.FindKey(ctx, a.tx, former.ID); err != nil || exists {
		return key, former.ARN, err
	}
	if former.Managed() { // its alias may name a newer key by now
		return key, "", nil
	}
	if _, err := a.account(ctx, former.AccountID); err != nil {
		return nil, "", err
	}
	if former.State == kms.PendingDeletion { // the date may have passed, and the adopted data would be lost at once
		if err := former.CancelDeletion(); err != nil {
			return nil, "", err
		}
	}
	a.out.say("restored the KMS key %s (%s), without its aliases and grants", former.ARN, former.State)
	return key, former.ARN, former.Save(ctx, a.tx)
}
