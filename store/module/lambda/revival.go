package lambda

import (
	"cmp"
	"context"
	"time"

	"eucad/store"
)

// Permissions, URLs and destinations stay deleted.
var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{
		store.Revive(Functions), store.Revive(Aliases), store.Revive(Layers), store.Revive(counters),
		store.ReviveIf(Versions, func(v *Version) bool {
			v.DeadLetter = ""
			return true
		}),
		store.ReviveIf(Mappings, func(m *Mapping) bool {
			m.Enabled = false
			return true
		}),
		store.ReviveIf(files, func(f *file) bool { return f.Users > 0 }),
	},
	Items: []store.Item{
		{Noun: "function", Table: Functions, AddParts: addFunctionParts, Settle: recountUsers,
			Note: "A restored function has no permissions, URLs or destinations. If its account was deleted, set its " +
				"role again, and publish new versions."},
		{Noun: "layer", Table: Layers, Numbered: true, AddParts: addLayerParts, Settle: recountUsers},
	},
}

func addFunctionParts(ctx context.Context, backup store.Rx, v *store.Revival) error {
	f := store.RevivedRows[*Function](v)[0]
	versions, err1 := SelectVersions(f.AccountID, f.Name).All(ctx, backup)
	aliases, err2 := Parts(Aliases, f).All(ctx, backup)
	var arns, names []string
	for _, version := range versions {
		arns = append(arns, version.ARN)
	}
	for _, a := range aliases {
		arns = append(arns, a.ARN)
	}
	for name := range countUsers(versions, nil) {
		names = append(names, name)
	}
	return cmp.Or(err1, err2, v.Add(ctx, backup, Versions, arns...), v.Add(ctx, backup, Aliases, arns...),
		v.Add(ctx, backup, counters, f.ARN), v.Add(ctx, backup, files, names...))
}

func addLayerParts(ctx context.Context, backup store.Rx, v *store.Revival) error {
	l := store.RevivedRows[*Layer](v)[0]
	return cmp.Or(v.Add(ctx, backup, counters, l.LayerARN()), v.Add(ctx, backup, files, l.Code.File))
}

// recountUsers corrects the files that have returned: the backup's other users of one may be gone, and the cloud's row
// of one may be about to expire.
func recountUsers(ctx context.Context, tx store.Tx, v *store.Revival) error {
	versions, err1 := Versions.List(ctx, tx.Rx, v.Owner)
	layers, err2 := Layers.List(ctx, tx.Rx, v.Owner)
	err, users := cmp.Or(err1, err2), countUsers(versions, layers)
	for _, f := range store.RevivedRows[*file](v) {
		f.Users, f.Expires = users[f.ID], time.Time{}
		err = cmp.Or(err, files.Put(ctx, tx, *f))
	}
	return err
}
