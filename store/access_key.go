package store

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"encoding/base64"

	"eucad/store/cloud"
)

// AccessKeys sign API calls. Their secrets are sealed: see Rx.AccessKey.
var AccessKeys = NewTable(
	Noun{Kind: KindAccessKey, NotForHosts: "no host checks a signature"},
	func(k *cloud.AccessKey) (id, account string) { return k.ID, k.AccountID },
	Column[cloud.AccessKey]{"user_id", func(k *cloud.AccessKey) any { return k.UserID }})

var keysOfUser = AccessKeys.Where("account_id = ? AND user_id = ?")

// AccessKeysOf returns the access keys of an IAM user, or the account's root keys if userID is "".
func (rx Rx) AccessKeysOf(ctx context.Context, account, userID string) ([]cloud.AccessKey, error) {
	return AccessKeys.Query(ctx, rx, keysOfUser, account, userID)
}

// NewAccessKey makes an access key of the account and returns its secret,
// which is kept sealed.
func (tx Tx) NewAccessKey(ctx context.Context, account string) (cloud.AccessKey, string, error) {
	return tx.NewUserKey(ctx, account, "")
}

// NewUserKey is NewAccessKey for an IAM user.
func (tx Tx) NewUserKey(ctx context.Context, account, userID string) (cloud.AccessKey, string, error) {
	var b [10]byte
	rand.Read(b[:])
	id := "AKIA" + base32.StdEncoding.EncodeToString(b[:])
	var s [30]byte
	rand.Read(s[:])
	secret := base64.StdEncoding.EncodeToString(s[:])
	k := cloud.AccessKey{ID: id, AccountID: account, UserID: userID, Sealed: tx.Seal([]byte(secret), id),
		Created: tx.now}
	return k, secret, AccessKeys.Put(ctx, tx, k)
}

// AccessKey returns the key id with its secret, and whether there is one.
func (rx Rx) AccessKey(ctx context.Context, id string) (k cloud.AccessKey, secret string, ok bool, err error) {
	k, ok, err = AccessKeys.Find(ctx, rx, id)
	if err == nil && ok {
		var b []byte
		b, err = rx.Unseal(k.Sealed, k.ID)
		secret = string(b)
	}
	return k, secret, ok, err
}
