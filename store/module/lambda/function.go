package lambda

import (
	"cmp"
	"context"

	"eucad/store"
)

// A Function has what its versions share. Its code and configuration are those of its Version Latest.
type Function struct {
	ARN, AccountID, Name string

	Tags           map[string]string `json:",omitempty"`
	Reserved       *int64            `json:",omitempty"` // concurrent executions; 0 stops the function
	AllowRecursion bool              `json:",omitempty"`
}

// Functions is the table of functions, by ARN.
var Functions = store.NewTable(
	store.Noun{Kind: "lambda_function", NotForHosts: notForHosts, Uses: []store.Use{
		{Kind: "'" + QuotaFunctions + "'", N: "1"}, {Kind: "'" + QuotaConcurrency + "'", N: "row.reserved"}}},
	func(f *Function) (id, account string) { return f.ARN, f.AccountID },
	store.Column[Function]{Name: "reserved", Value: func(f *Function) any { return f.Reservation() }},
)

// Reservation returns what f takes of its account's concurrency.
func (f *Function) Reservation() int64 {
	if f.Reserved == nil {
		return 0
	}
	return *f.Reserved
}

// Delete deletes a function with its versions and aliases. As on AWS, its event source mappings stay.
func (f *Function) Delete(ctx context.Context, tx store.Tx) error {
	aliases, err1 := Parts(Aliases, f).All(ctx, tx)
	versions, err2 := SelectVersions(f.AccountID, f.Name).All(ctx, tx)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	for _, a := range aliases {
		if err := a.Delete(ctx, tx); err != nil {
			return err
		}
	}
	for _, v := range versions {
		if err := v.Delete(ctx, tx); err != nil {
			return err
		}
	}
	return cmp.Or(deleteSettings(ctx, tx, f.AccountID, f.ARN), Functions.Delete(ctx, tx, *f))
}

// deleteSettings deletes what is attached to an ARN.
func deleteSettings(ctx context.Context, tx store.Tx, account, arn string) error {
	return cmp.Or(Policies.Delete(ctx, tx, Policy{ARN: arn, AccountID: account}),
		EventConfigs.Delete(ctx, tx, EventConfig{ARN: arn, AccountID: account}),
		URLs.Delete(ctx, tx, URL{ARN: arn, AccountID: account}))
}
