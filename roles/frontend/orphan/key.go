package orphan

import (
	"context"
	"path"
	"slices"

	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/iam"
	"eucad/store/module/kms"
	"eucad/store/module/rbin"
	"eucad/store/schema"
)

// recoverKey returns the data key of an encrypted orphan in a form that this store can decrypt.
// recorded is from a replaced store, or the zero value.
func (a *adoption) recoverKey(ctx context.Context, id string, recorded cloud.DiskKey) (k cloud.DiskKey, err error) {
	if key, err := ec2.UnwrapDiskKey(ctx, a.tx.Rx, recorded); err == nil && len(key) == block.KeySize {
		return recorded, nil
	}
	var key []byte
	if recorded.KMSKey != "" {
		key = kms.UnwrapWithReplaced(a.tx.Rx, recorded.Wrapped, a.m.replacedStores())
	}
	switch {
	case key != nil: // it is wrapped again, because this store may have other material for that rotation
		k.KMSKey = recorded.KMSKey
		if _, err := a.restoreKey(ctx, k.KMSKey); err != nil {
			return k, err
		}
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
	k.Wrapped, err = ec2.WrapDiskKey(ctx, a.tx.Rx, k.KMSKey, key)
	return k, err
}

// restoreKey makes sure that the store has a KMS key and its account, if a replaced store has that key.
// It reports whether the key exists.
func (a *adoption) restoreKey(ctx context.Context, arn string) (exists bool, err error) {
	if _, exists, err = kms.FindKey(ctx, a.tx, path.Base(arn)); err != nil || exists {
		return exists, err
	}
	var owner string
	err = a.mergeKeys(ctx, func(k kms.Key) bool {
		if k.ARN == arn {
			owner = k.AccountID
		}
		return k.ARN == arn
	})
	if err == nil && owner != "" {
		_, err = a.account(ctx, owner) // a recreated account gets all its keys
	}
	if err != nil {
		return false, err
	}
	_, exists, err = kms.FindKey(ctx, a.tx, path.Base(arn))
	return exists, err
}

// mergeKeys takes the matching KMS keys from the replaced stores, the newest first.
func (a *adoption) mergeKeys(ctx context.Context, match func(kms.Key) bool) error {
	var sources []kms.Source
	for _, file := range slices.Backward(a.m.replacedStores()) {
		source, _ := kms.ReadSource(store.ReplacedFile(file)) // the restore has reported damage
		sources = append(sources, source.Select(match))
	}
	merged, err := kms.Merge(ctx, a.tx, sources...)
	for _, arn := range merged.Added {
		a.out.say("restored the KMS key %s", arn)
	}
	return err
}

// restoreSecrets gives a recreated account its account policy, its retention rules, its KMS keys and the values under
// them, from the newest replaced store that has it.
func (a *adoption) restoreSecrets(ctx context.Context, account string) error {
	if err := a.mergeKeys(ctx, func(k kms.Key) bool { return k.AccountID == account }); err != nil {
		return err
	}
	for _, from := range slices.Backward(store.ReplacedFiles(a.m.replacedStores())) {
		if accounts, _ := store.ReadReplacedRows(store.Accounts, from); accounts[account].ID != "" {
			return a.recoverRows(ctx, from, account) // the restore has reported damage
		}
	}
	return nil
}

func (a *adoption) recoverRows(ctx context.Context, from store.ReplacedStore, account string) error {
	tables, nouns := []store.AnyTable{iam.AccountPolicies, rbin.Rules}, map[store.AnyTable]string{}
	for _, m := range schema.Encrypting() {
		tables, nouns[m.Encrypted.Tables[0]] = append(tables, m.Encrypted.Tables...), m.Encrypted.Noun
	}
	for _, t := range tables {
		ids, err := a.tx.RecoverRows(ctx, from, t, account)
		if err != nil {
			return err
		}
		for _, id := range ids {
			if nouns[t] != "" {
				a.out.say("restored the %s %s", nouns[t], id)
			}
		}
	}
	return nil
}

// restoreBucketKeys restores the KMS keys that encrypt a bucket's objects, and reports those that are lost.
func (a *adoption) restoreBucketKeys(ctx context.Context) error {
	for _, arn := range a.bucketKeys {
		exists, err := a.restoreKey(ctx, arn)
		if err != nil {
			return err
		}
		if !exists {
			a.out.say("the KMS key %s is lost, so the objects that it encrypts are unreadable", arn)
		}
	}
	return nil
}

// findBucketKeys scans the buckets that adopting o makes reachable, before the transaction begins.
func (a *adoption) findBucketKeys(ctx context.Context, o *orphan) error {
	for _, b := range a.m.Objects.Buckets(o.Account) {
		if a.opt.Account != "" && bucketPrefix+b.Name != o.ID {
			continue
		}
		arns, err := a.m.BucketKeys(ctx, a.m.Objects, b)
		if err != nil {
			return err
		}
		a.bucketKeys = append(a.bucketKeys, arns...)
	}
	slices.Sort(a.bucketKeys)
	a.bucketKeys = slices.Compact(a.bucketKeys)
	return nil
}
