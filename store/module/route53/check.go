package route53

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"eucad/net/dns/record"
	"eucad/store"
)

var orphans = Records.Where("body ->> 'ZoneID' NOT IN (SELECT id FROM " + string(KindZone) + ")")

// checkRecords reports record sets that are lost, have no zone, or cannot be served.
func checkRecords(ctx context.Context, rx store.Rx) (problems []string, err error) {
	zones, err1 := Zones.All(ctx, rx)
	stray, err2 := Records.Query(ctx, rx, orphans)
	for _, r := range stray {
		problems = append(problems, fmt.Sprintf("the record set %s %s belongs to the missing hosted zone %s",
			r.Set.Name, r.Set.Type, r.ZoneID))
	}
	for _, z := range zones {
		all, err := RecordsOf(ctx, rx, z.ID)
		if err != nil {
			return nil, err
		}
		if int64(len(all)) != z.RecordCount {
			problems = append(problems, fmt.Sprintf("the hosted zone %s has %d record sets, but should have %d",
				z.ID, len(all), z.RecordCount))
		}
		for _, r := range all {
			if slices.ContainsFunc(r.Set.Values, func(value string) bool {
				_, err := record.Parse(r.Set.Type, value)
				return err != nil
			}) {
				problems = append(problems, fmt.Sprintf("the record set %s %s in the hosted zone %s has an invalid value",
					r.Set.Name, r.Set.Type, z.ID))
			}
		}
	}
	return problems, cmp.Or(err1, err2)
}
