package kms

import (
	"context"
	"strings"

	"eucad/api/policy"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/module/kms"
)

// A keyName is a parsed key ID, alias, or ARN of either.
type keyName struct {
	arn, region, account string
	id, alias            string // at most one is set, and neither if the ARN is malformed
}

// parseName reads a name that a caller in account gave.
func (a *access) parseName(account, text string) keyName {
	n, resource := keyName{region: a.region, account: account}, text
	switch p, ok := arn.Split(text); {
	case ok && strings.HasPrefix(text, "arn:aws:kms:") && p.Account != "" && policy.Account(p.Account) == p.Account:
		n.region, n.account, resource = p.Region, p.Account, p.Resource
	case !strings.HasPrefix(text, "arn:") && !strings.HasPrefix(text, "alias/"):
		resource = "key/" + text
	}
	n.arn = kms.ARN(n.region, n.account, resource)
	if id, ok := strings.CutPrefix(resource, "key/"); ok {
		n.id = id
	} else if strings.HasPrefix(resource, "alias/") {
		n.alias = resource
	}
	return n
}

// find returns the key that n names, and whether it exists. It checks no permissions.
func (a *access) find(ctx context.Context, rx store.Rx, n keyName) (kms.Key, bool, error) {
	if n.alias != "" && n.region == a.region {
		return kms.FindByAlias(ctx, rx, n.account, n.alias)
	}
	k, ok, err := kms.FindKey(ctx, rx, n.id)
	if !ok || k.AccountID != n.account || n.region != a.region && k.ARN != n.arn {
		return kms.Key{}, false, err
	}
	return k, true, nil
}
