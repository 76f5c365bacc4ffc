// Package diskkey chooses the KMS keys of volumes and snapshots, and authorizes their use. EC2 and the EBS direct
// APIs share it.
//
// The default key, alias/aws/ebs, has the ARN "" here. The store's own key stands in for it, because nobody can
// disable it, delete it or change its policy.
package diskkey

import (
	"cmp"
	"context"
	"regexp"
	"strings"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// DefaultAlias names the default key.
const DefaultAlias = "alias/aws/ebs"

var defaultName = regexp.MustCompile(`^(arn:aws:kms:[a-z0-9-]+:[0-9]{12}:)?` + DefaultAlias + `$`)

// ARN returns how policies name the key of an account's encrypted disk.
func ARN(region, account, key string) string {
	return cmp.Or(key, "arn:aws:kms:"+region+":"+account+":"+DefaultAlias)
}

// A Namer names the keys of disks in one response.
type Namer struct {
	Rx     store.Rx
	Keys   service.Keys
	Region string
	Err    error // of the first lookup that failed

	account, managed string // the last lookup
}

// Name returns the ARN of the key of an account's disk, or nil if the disk is not encrypted. It returns the alias's ARN
// for a disk that has always reported that, and while KMS lacks the default key.
func (n *Namer) Name(ctx context.Context, account string, k cloud.DiskKey) *string {
	if k.Wrapped == nil {
		return nil
	}
	if k.ByAlias {
		return new(ARN(n.Region, account, k.KMSKey))
	}
	if k.KMSKey == "" && account != n.account && n.Err == nil {
		n.account = account
		n.managed, _, n.Err = n.Keys.Find(ctx, n.Rx, account, DefaultAlias)
	}
	return new(ARN(n.Region, account, cmp.Or(k.KMSKey, n.managed)))
}

// Resolve returns the ARN of the key that a key ID, an alias or the ARN of either names.
func Resolve(ctx context.Context, rx store.Rx, keys service.Keys, account, name string) (string, error) {
	if defaultName.MatchString(name) {
		return "", nil
	}
	arn, ok, err := keys.Find(ctx, rx, account, name)
	if ok && !ownedBy(arn, account) && strings.Contains(name, ":alias/") {
		// Aliases can be guessed, so only an account that may describe the key learns its ARN.
		err = keys.Authorize(authz.Via(ctx, "ec2"), rx, service.KeyUse{ARN: name, Action: "DescribeKey"})
	}
	switch {
	case err != nil && cloud.FaultCode(err) == "":
		return "", err
	case err != nil || !ok:
		return "", cloud.Faultf("InvalidParameterValue",
			"Value (%s) for parameter KmsKeyId is invalid. The key does not exist or is not accessible, "+
				"or it is not a symmetric encryption key.", cloud.Clip(name))
	}
	if own, err := Shareable(ctx, rx, keys, account, arn); !own { // the default key, as responses name it
		return "", err
	}
	return arn, nil
}

// A Request asks for a new volume or snapshot.
type Request struct {
	Account string
	DiskID  string         // for the encryption context; "" if there is none yet
	Encrypt bool           // the parameter Encrypted
	Key     string         // the parameter KmsKeyId
	Source  cloud.Snapshot // the zero value for a blank disk
}

// Choose returns how a new disk is encrypted, or a Fault if the caller cannot use the keys involved. Unless the
// request names a key, the disk keeps that of the account's own encrypted snapshot, or gets the account's default.
func Choose(ctx context.Context, rx store.Rx, keys service.Keys, r Request) (e cloud.Encryption, err error) {
	a, _, err := store.Accounts.Find(ctx, rx, r.Account)
	if err != nil {
		return e, err
	}
	switch e.Enabled = r.Encrypt || a.EncryptVolumes || r.Source.Encrypted(); {
	case !e.Enabled:
		return e, nil
	case r.Key != "":
		if e.KMSKey, err = Resolve(ctx, rx, keys, r.Account, r.Key); err != nil {
			return e, err
		}
	case r.Source.Encrypted() && r.Source.AccountID == r.Account:
		e.KMSKey = r.Source.KMSKey
	default:
		e.KMSKey = a.VolumeKey
	}
	u := user{keys, rx, r.Account}
	err = u.allow(ctx, e.KMSKey, "GenerateDataKeyWithoutPlaintext", r.DiskID)
	if r.Source.Encrypted() && r.Source.KMSKey != e.KMSKey {
		err = cmp.Or(err, u.allow(ctx, r.Source.KMSKey, "ReEncryptFrom", r.Source.ID),
			u.allow(ctx, e.KMSKey, "ReEncryptTo", r.DiskID))
	}
	return e, err
}

// Use is Choose for a disk that tx adds. It creates the default key in KMS on first use, so that the key has an ARN.
func Use(ctx context.Context, tx store.Tx, keys service.Keys, r Request) (cloud.Encryption, error) {
	e, err := Choose(ctx, tx.Rx, keys, r)
	if err == nil && e.Enabled && e.KMSKey == "" {
		_, err = keys.Managed(ctx, tx, r.Account, "ebs")
	}
	return e, err
}

// Shareable reports whether other accounts can be given a snapshot of an account's that has this key.
func Shareable(ctx context.Context, rx store.Rx, keys service.Keys, account, arn string) (bool, error) {
	if arn == "" {
		return false, nil
	}
	managed, _, err := keys.Find(ctx, rx, account, DefaultAlias) // a request can name it by its key ID
	return arn != managed, err
}

// ownedBy reports whether a key is an account's.
func ownedBy(arn, account string) bool { return strings.Contains(arn, ":"+account+":key/") }
