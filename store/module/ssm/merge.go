package ssm

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/module/kms"
)

func readReplaced(file store.ReplacedStore) (found []*store.ReplacedResource, err error) {
	all, err1 := store.ReadReplacedRows(parameters, file)
	history, err2 := store.ReadReplacedRows(versions, file)
	for id, p := range all {
		keep := func(ctx context.Context, tx store.Tx) (bool, error) {
			return p.keepIfNewer(ctx, tx, p.historyIn(history))
		}
		found = append(found, &store.ReplacedResource{Account: p.AccountID, Name: id, KeepIfNewer: keep})
	}
	return found, cmp.Or(err1, err2)
}

// historyIn is History for the rows of another store.
func (p *Parameter) historyIn(rows map[string]earlier) (all []Version) {
	for n := max(1, p.Latest.Number+1-maxVersions); n < p.Latest.Number; n++ {
		if e, ok := rows[versionID(p.AccountID, p.Name, n)]; ok {
			all = append(all, e.Version)
		}
	}
	return append(all, p.Latest)
}

func (p *Parameter) keepIfNewer(ctx context.Context, tx store.Tx, history []Version) (bool, error) {
	own, exists, err1 := parameters.Find(ctx, tx, rowID(p.AccountID, p.Name))
	ownHistory, err2 := own.History(ctx, tx)
	if err := cmp.Or(err1, err2); err != nil || exists && !supersedes(history, ownHistory) {
		return false, err
	}
	if err := p.check(ctx, tx.Rx, p.Latest); err != nil && !errors.Is(err, kms.ErrDeleted) {
		return false, store.ErrUndecryptable
	}
	if exists {
		if err := own.Delete(ctx, tx); err != nil {
			return false, err
		}
	}
	for _, v := range history[:len(history)-1] {
		if err := versions.Put(ctx, tx, earlier{p.AccountID, p.Name, v}); err != nil {
			return false, err
		}
	}
	return true, parameters.Put(ctx, tx, *p)
}

// supersedes reports whether the history a is newer than b. The clock decides only if neither continues the other.
func supersedes(a, b []Version) bool {
	lastA, lastB := a[len(a)-1], b[len(b)-1]
	return !slices.ContainsFunc(b, lastA.same) &&
		(slices.ContainsFunc(a, lastB.same) || !lastA.Modified.Before(lastB.Modified))
}

func (v Version) same(other Version) bool {
	return v.Number == other.Number && v.Value == other.Value && v.Modified.Equal(other.Modified)
}
