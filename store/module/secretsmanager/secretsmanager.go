// Package secretsmanager holds the types, tables and rules of Secrets Manager. It never sees a value in plain text.
package secretsmanager

import (
	"context"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/outbox"
)

const (
	quotaSecrets  = "secrets"
	quotaBytes    = "secret-bytes"
	limitExceeded = "LimitExceededException"
)

// Module is Secrets Manager's part of the store. AWS allows 500,000 secrets of any size, but charges for each. Here
// all accounts share one database.
var Module = store.Module{
	Name:   "secretsmanager",
	Tables: []store.AnyTable{secrets, values},
	Quotas: []cloud.Quota{
		{Kind: quotaSecrets, Name: "Secrets", Default: 5_000, Unit: "secrets", Per: "account", Fault: limitExceeded},
		{Kind: quotaBytes, Name: "Storage for secrets and their versions, in bytes", Default: 256 << 20,
			Unit: "bytes of secrets", Per: "account", Fault: limitExceeded},
	},
	Observers:  []store.Observer{outbox.Observer(secrets.Kind, labelEvents)},
	Invariants: []func(context.Context, store.Rx) ([]string, error){checkValues},
	Encrypted: &store.Encrypted{Noun: "secret", EachKeyUse: eachKeyUse, EachUndecryptable: eachUndecryptable,
		Tables: []store.AnyTable{secrets, values}},
	Bookkeeping: []store.Kind{values.Kind},
	Migrations:  []store.DataMigration{store.Reindex("secret-order", secrets, secretTerms)},
	Revival:     revival,
	ARN: func(_, _, id string) string {
		if !strings.HasPrefix(id, "arn:") { // a value has none
			return ""
		}
		return id
	},
}

const notForHosts = "only the API reads secrets"

var usesBytes = store.Use{Kind: "'" + quotaBytes + "'", N: "octet_length(row.body)"}

// KindSecret is the table of secrets.
const KindSecret store.Kind = "secretsmanager_secret"

var secrets = store.WithTerms(store.WithFixedColumns(store.NewTable(
	store.Noun{Kind: KindSecret, NotForHosts: notForHosts,
		Uses: []store.Use{{Kind: "'" + quotaSecrets + "'", N: "1"}, usesBytes}},
	func(s *Secret) (id, account string) { return s.ARN, s.AccountID },
	store.Column[Secret]{Name: "name", Value: func(s *Secret) any { return s.Name }},
	store.Column[Secret]{Name: "expires", Value: func(s *Secret) any { return max(0, s.due().UnixMilli()) }},
	store.Column[Secret]{Name: "created", Value: func(s *Secret) any { return s.sortKey(s.Created) }},
	store.Column[Secret]{Name: "changed", Value: func(s *Secret) any { return s.sortKey(s.Changed) }},
	store.Column[Secret]{Name: "accessed", Value: func(s *Secret) any { return s.sortKey(s.Accessed) }},
), "account_id", "name", "created", "accessed"), secretTerms) // RecordAccess updates the last

var values = store.NewTable(
	store.Noun{Kind: "secretsmanager_value", NotForHosts: notForHosts, Uses: []store.Use{usesBytes}},
	func(v *value) (id, account string) { return v.ID, v.AccountID },
)
