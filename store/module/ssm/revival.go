package ssm

import (
	"context"

	"eucad/store"
)

var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{
		store.Revive(parameters), store.Revive(versions), store.Revive(Documents), store.Revive(documentVersions),
	},
	Items: []store.Item{{Noun: "parameter", Table: parameters, AddParts: addVersions}},
}

func addVersions(ctx context.Context, backup store.Rx, v *store.Revival) error {
	p := store.RevivedRows[*Parameter](v)[0]
	var ids []string
	for n := max(1, p.Latest.Number+1-maxVersions); n < p.Latest.Number; n++ {
		ids = append(ids, versionID(p.AccountID, p.Name, n))
	}
	return v.Add(ctx, backup, versions, ids...)
}
