// Package kms holds the keys, aliases and grants of the Key Management Service, and has its cryptography.
// It checks the states of keys, but no permissions.
package kms

import (
	"context"
	"fmt"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/outbox"
)

const (
	quotaKeys    = "kms-keys"
	quotaAliases = "kms-aliases"
	quotaGrants  = "kms-grants"
)

const notForHosts = "key material never leaves the front end"

// Module is KMS's part of the store. AWS allows 100,000 keys and limits aliases and grants only per key,
// but it also charges for each key. Here all accounts share one database.
var Module = store.Module{
	Name:   "kms",
	Tables: []store.AnyTable{keys, aliases, grants},
	Quotas: []cloud.Quota{
		{Kind: quotaKeys, Name: "Customer managed KMS keys", Default: 5_000, Unit: "KMS keys", Per: "account",
			Fault: "LimitExceededException"},
		{Kind: quotaAliases, Name: "Aliases of KMS keys", Default: 10_000, Unit: "aliases", Per: "account",
			Fault: "LimitExceededException"},
		{Kind: quotaGrants, Name: "Grants on KMS keys", Default: 50_000, Unit: "grants", Per: "account",
			Fault: "LimitExceededException"},
	},
	KeyWrapper: diskWrapper{},
	Observers:  []store.Observer{outbox.Observer(keys.Kind, keyEvents)},
	Invariants: []func(context.Context, store.Rx) ([]string, error){checkKeys, checkReferences},
	Restored:   []store.RestoreRule{recoverKeys},
	Revival:    revival,
	ARN: func(region, account, id string) string {
		if alias, ok := strings.CutPrefix(id, account+"/"); ok {
			return ARN(region, account, alias)
		}
		if IsKeyID(id) {
			return ARN(region, account, "key/"+id)
		}
		return "" // a grant has no ARN
	},
}

// ARN returns the ARN of a resource, which is "key/ID" or "alias/NAME".
func ARN(region, account, resource string) string {
	return "arn:aws:kms:" + region + ":" + account + ":" + resource
}

// checkKeys reports key material that is missing or cannot be unsealed.
func checkKeys(ctx context.Context, rx store.Rx) (problems []string, err error) {
	all, err := keys.All(ctx, rx)
	for _, k := range all {
		for rotation := range max(1, len(k.Materials)) {
			if _, err := k.material(rx, uint32(rotation)); err != nil {
				problems = append(problems, fmt.Sprintf("rotation %d of the KMS key %s: %v", rotation, k.ARN, err))
			}
		}
	}
	return problems, err
}

var (
	orphanedAliases = aliases.Where("key_id NOT IN (SELECT id FROM " + string(keys.Kind) + ")")
	orphanedGrants  = grants.Where("key_id NOT IN (SELECT id FROM " + string(keys.Kind) + ")")
)

// checkReferences reports aliases and grants whose key is missing.
func checkReferences(ctx context.Context, rx store.Rx) (problems []string, err error) {
	named, err := aliases.Query(ctx, rx, orphanedAliases)
	if err != nil {
		return nil, err
	}
	for _, a := range named {
		problems = append(problems, fmt.Sprintf("%s of account %s names the KMS key %s, which does not exist",
			a.Name, a.AccountID, a.KeyID))
	}
	granted, err := grants.Query(ctx, rx, orphanedGrants)
	for _, g := range granted {
		problems = append(problems, fmt.Sprintf("the grant %s is for the KMS key %s, which does not exist", g.ID, g.KeyID))
	}
	return problems, err
}
