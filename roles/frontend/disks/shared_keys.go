package disks

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"eucad/api/diskkey"
	kmsapi "eucad/api/kms"
	"eucad/api/s3"
	"eucad/api/service"
	"eucad/api/sns"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
	"eucad/store/module/sqs"
	"eucad/store/schema"
	"eucad/store/traffic"
)

const maxNamedKeyUses = 20 // in one error message

// keyUses collects what other accounts have under the KMS keys of one account.
type keyUses struct {
	access service.Keys
	owner  string
	keys   map[string]string // ARNs by ID
	active map[string]string // the names of accounts that are not being deleted, by ID
	found  []string
}

// add records a resource if it counts. key is an ARN, an ID or "".
func (u *keyUses) add(account, resource, key string) {
	name, active := u.active[account]
	if arn := u.keys[path.Base(key)]; arn != "" && active && account != u.owner {
		u.found = append(u.found, fmt.Sprintf("%s of account %s uses %s", resource, name, arn))
	}
}

// addDefault records an account's default volume key if the account can use it. Anyone can name any key as its default.
func (u *keyUses) addDefault(ctx context.Context, rx store.Rx, a *cloud.Account) error {
	if u.keys[path.Base(a.VolumeKey)] == "" {
		return nil
	}
	err := diskkey.AllowAccount(ctx, rx, u.access, a.ID, a.VolumeKey)
	if cloud.FaultCode(err) != "" {
		return nil
	}
	u.add(a.ID, "the default volume encryption", a.VolumeKey)
	return err
}

// read looks through the store.
func (u *keyUses) read(ctx context.Context, rx store.Rx) (err error) {
	u.found, u.active = nil, map[string]string{}
	if u.keys, err = kms.RetainedKeys(ctx, rx, u.owner); err != nil || len(u.keys) == 0 {
		return err
	}
	accounts, accountsErr := store.Accounts.All(ctx, rx)
	for _, a := range accounts {
		if a.State == cloud.AccountActive {
			u.active[a.ID] = a.Name
			accountsErr = errors.Join(accountsErr, u.addDefault(ctx, rx, &a))
		}
	}
	volumes, volumesErr := ec2.Volumes.All(ctx, rx)
	for _, v := range volumes {
		if v.State != cloud.VolumeDeleting {
			u.add(v.AccountID, v.ID, v.KMSKey)
		}
	}
	snapshots, snapshotsErr := ec2.Snapshots.All(ctx, rx)
	for _, s := range snapshots {
		u.add(s.AccountID, s.ID, s.KMSKey)
	}
	for _, m := range schema.Encrypting() {
		err = errors.Join(err, m.Encrypted.EachKeyUse(ctx, rx, func(account, name, key string) {
			u.add(account, "the "+m.Encrypted.Noun+" "+name, key)
		}))
	}
	return errors.Join(accountsErr, volumesErr, snapshotsErr, err)
}

// readMessages looks through the queues and the pending notifications.
func (u *keyUses) readMessages(ctx context.Context, db *store.DB, messages *traffic.DB) error {
	if !messages.Exists() {
		return nil
	}
	err := sns.EachKeyUse(ctx, db, messages, func(account, topic, key string) {
		u.add(account, "a pending notification from "+topic, key)
	})
	if err != nil {
		return err
	}
	var keys []sqs.DataKey
	err = messages.Read(ctx, func(rx traffic.Rx) (err error) {
		keys, err = sqs.DataKeys(rx)
		return err
	})
	if err != nil {
		return err
	}
	return db.Read(ctx, func(rx store.Rx) error {
		for _, k := range keys {
			if needed, err := k.Needed(ctx, rx); err != nil {
				return err
			} else if needed {
				u.add(k.Account, "the queue "+k.QueueARN, k.KeyID)
			}
		}
		return nil
	})
}

// CheckSharedKeys refuses to delete an account whose KMS keys encrypt other accounts' data, which would be lost with
// them. A key that is pending deletion does not count: its owner has decided that already.
func (d *Disks) CheckSharedKeys(ctx context.Context, account string) error {
	o := d.S3
	u := keyUses{access: kmsapi.NewKeys(o.Region), owner: account}
	if err := d.DB.Read(ctx, func(rx store.Rx) error { return u.read(ctx, rx) }); err != nil || len(u.keys) == 0 {
		return err
	}
	if err := u.readMessages(ctx, d.DB, d.Messages); err != nil {
		return err
	}
	for _, b := range o.Store.Buckets("") {
		if b.Owner == account {
			continue
		}
		arns, err := s3.KMSKeysOf(ctx, o.Store, b)
		if err != nil {
			return err
		}
		for _, arn := range arns {
			u.add(b.Owner, "the bucket "+b.Name, arn)
		}
	}
	slices.Sort(u.found)
	found := slices.Compact(u.found)
	if len(found) == 0 {
		return nil
	}
	if more := len(found) - maxNamedKeyUses; more > 0 {
		found = append(found[:maxNamedKeyUses], fmt.Sprintf("and %d more", more))
	}
	return cloud.Faultf("InvalidParameterValue", "The account cannot be deleted, because other accounts depend on its "+
		"KMS keys: %s. Their owners can copy the data to other keys and delete the originals. To give that data up, call "+
		"ScheduleKeyDeletion for these keys as this account. Or suspend the account instead.", strings.Join(found, "; "))
}
