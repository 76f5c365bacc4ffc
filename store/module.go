package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"eucad/store/cloud"
	"eucad/store/cloud/charge"
	"eucad/store/cloud/usage"
)

// A Module is the part of the store that belongs to one service. Its package, store/module/NAME, declares the tables;
// its migrations are in store/migrate; store/schema lists it, and hooks run in the order of that list. All hooks but
// ARN are optional.
//
// The rows of a module are deleted with their account, counted against its quotas, reported
// in the change feed and examined by Check. A module gets no connection of its own.
type Module struct {
	Name        string // of its package, such as "iam"; its tables are named NAME_…
	SigningName string // the service's, if that is not Name

	Tables []AnyTable

	// AccountTables names further SQL tables with a column account_id, whose rows are deleted with the account.
	AccountTables []string

	// NoAccountIndex names the SQL tables that the deletion of an account has to scan. A scratch store indexes them.
	NoAccountIndex []string

	// Quotas limit what the tables' Uses count; Rx.Allow enforces them.
	Quotas []cloud.Quota

	// Invariants return one message for each violation that they find.
	Invariants []func(context.Context, Rx) ([]string, error)

	// References must name rows that exist. Check adds the account of each of Tables.
	References []Reference

	// Checkers are like Invariants, but choose their own fix, severity and limit.
	Checkers []Checker

	// ARN returns the name of the resource in the row id, or "" if it has none.
	ARN func(region, account, id string) string

	// Observers follow writes to tables.
	Observers []Observer

	// NewState returns what the module keeps in the writer's memory; see StateOf.
	NewState func() State

	// TagChanged runs after Tx.PutTag (usage.Tagged) and Tx.DeleteTag (usage.Untagged), for any resource.
	TagChanged func(ctx context.Context, tx Tx, op usage.Op, account string, t cloud.Tag) error

	// CloseAccount runs when the deletion of an account begins.
	CloseAccount func(ctx context.Context, tx Tx, account string) error

	// DeleteAccount runs before an account's remaining rows are deleted, for which no write hook of a table runs. It
	// runs again for each batch of a large account.
	DeleteAccount func(ctx context.Context, tx Tx, account string) error

	// Suspended runs when the operator suspends or resumes an account, and when a restore holds one. It may run several
	// times during one suspension.
	Suspended func(ctx context.Context, tx Tx, account string, s Suspension) error

	// Newest names the SQL tables that a restore never rolls back, because they describe hosts or data.
	Newest []Kind

	// Restored runs when a restore replaces the records. Refilled follows it, and also runs when only data returns.
	Restored, Refilled []RestoreRule

	// Held protects the data of the accounts that are InDoubt. It may also run in the live store, without a Newest.
	Held []RestoreRule

	// Bookkeeping names those of Tables whose rows are no resources to their owner.
	Bookkeeping []Kind

	// Revival says how deleted rows return into the running cloud.
	Revival RevivalPolicy

	// MeterAll gives a new or damaged usage ledger the events that do not follow from metered rows.
	MeterAll func(context.Context, Tx) error

	// Migrations convert the rows of earlier releases.
	Migrations []DataMigration

	// SealPlaintext encrypts the secrets in a store that is older than its key. It runs once, during Open.
	SealPlaintext func(context.Context, Tx) error

	// Encrypted is set by a module that keeps values under KMS keys.
	Encrypted *Encrypted

	// Files is set by a module whose rows name files in the object store.
	Files *Files

	// KeyWrapper is set by the module that holds KMS keys.
	KeyWrapper KeyWrapper
}

// Files describes a module's object.Folder. Checks and restores then cover it.
type Files struct {
	Folder string

	// Needed returns the names of the files that rows need. See also FileOwner.
	Needed func(ctx context.Context, rx Rx) ([]string, error)
}

// AnyTable is a *Table of any row type.
type AnyTable interface{ untyped() *table }

func untyped(tables ...AnyTable) (all []*table) {
	for _, t := range tables {
		all = append(all, t.untyped())
	}
	return all
}

// WithModules adds services' tables to a store. Open it with the same modules every time,
// because it stops counting the quotas of a module that is left out; store/schema does.
func WithModules(modules ...Module) Option {
	return func(db *DB) { db.modules, db.states = modules, newStates(modules) }
}

// tablesOf returns the tables of this package followed by those of the modules.
func tablesOf(modules []Module) []*table {
	all := untyped(Accounts, AccessKeys)
	for _, m := range modules {
		all = append(all, untyped(m.Tables...)...)
	}
	return all
}

// checkInvariants returns the violations of all modules' invariants.
func checkInvariants(ctx context.Context, rx Rx) (problems []string, err error) {
	for _, m := range rx.c.modules {
		for _, invariant := range m.Invariants {
			found, err := invariant(ctx, rx)
			if err != nil {
				return nil, fmt.Errorf("check %s: %w", m.Name, err)
			}
			problems = append(problems, found[:min(len(found), MaxProblems)]...)
		}
	}
	return problems, nil
}

// Quotas returns those of all modules, and of the engine. The caller must not modify them.
func (rx Rx) Quotas() []cloud.Quota {
	if rx.c.quotas == nil {
		for _, m := range rx.c.modules {
			rx.c.quotas = append(rx.c.quotas, m.Quotas...)
		}
		rx.c.quotas = append(rx.c.quotas, charge.Quotas()...)
	}
	return slices.Clip(rx.c.quotas)
}

// quota returns the quota of a kind, and whether there is one.
func (rx Rx) quota(kind string) (cloud.Quota, bool) {
	for _, m := range rx.c.modules {
		if i := slices.IndexFunc(m.Quotas, func(q cloud.Quota) bool { return q.Kind == kind }); i >= 0 {
			return m.Quotas[i], true
		}
	}
	return cloud.Quota{}, false
}

// ARN returns the name of the resource in the row id, which a call to service changed, or ""
// if it has none. For a service without a module, the prefix of the id selects one.
func (db *DB) ARN(service, region, account, id string) string {
	for _, m := range db.modules {
		if cmp.Or(m.SigningName, m.Name) == service {
			return m.ARN(region, account, id)
		}
	}
	if m, _ := findPrefix(db.modules, idPrefix(id)); m != nil {
		return m.ARN(region, account, id)
	}
	return ""
}
