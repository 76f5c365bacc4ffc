package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// KindFleet is the Kind of Fleets.
const KindFleet store.Kind = "fleet"

// Fleets are EC2 Fleets and Spot Fleet requests. Those of the type instant count against no quota: they expire with
// their instances.
var Fleets = store.BuildTable(
	store.Noun{Kind: KindFleet, Prefixes: []string{"fleet", "sfr"}, Describe: "DescribeFleets",
		Uses:        []store.Use{{Kind: "'" + cloud.QuotaFleets + "'", N: "row.open"}},
		NotForHosts: "plans list only their instances"},
	func(f *cloud.Fleet) (id, account string) { return f.ID, f.AccountID },
	column("open", func(f *cloud.Fleet) any {
		if f.Open() && f.Type != cloud.FleetInstant {
			return 1
		}
		return 0
	}),
	column("due", func(f *cloud.Fleet) any { return f.Due.UnixMilli() }),
).Stated(func(f *cloud.Fleet) string { return string(f.State) }).Table()

// FleetsDue lists the fleets for a controller. One without a time watches its instances, and is always due.
func FleetsDue(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	watching, err := rx.Due(ctx, `SELECT id, account_id, 0 FROM fleet WHERE due <= 0 ORDER BY due, id`)
	if err != nil {
		return nil, err
	}
	due, err := rx.DueIn(ctx, KindFleet, "id", "due")
	return append(watching, due...), err
}
