package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// KeyPairs are the public halves of keys that instances let in.
var KeyPairs = store.NewTable(
	store.Noun{Kind: KindKeyPair, Prefixes: []string{"key"}, Describe: "DescribeKeyPairs",
		Uses:        []store.Use{takesOne(cloud.QuotaKeyPairs)},
		NotForHosts: "a launch copies the key into its instance"},
	func(k *cloud.KeyPair) (id, account string) { return k.ID, k.AccountID },
	column("name", func(k *cloud.KeyPair) any { return k.Name }))

var keyPairByName = KeyPairs.Where("account_id = ? AND name = ?")

// KeyPairByName returns the key pair of account with this name.
func KeyPairByName(ctx context.Context, rx store.Rx, account, name string) (cloud.KeyPair, error) {
	k, err := KeyPairs.Query(ctx, rx, keyPairByName, account, name)
	if err == nil && len(k) == 0 {
		err = cloud.Faultf(cloud.NoKeyPair, "The key pair '%s' does not exist", name)
	}
	if err != nil {
		return cloud.KeyPair{}, err
	}
	return k[0], nil
}
