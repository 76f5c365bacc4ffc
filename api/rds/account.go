package rds

import (
	"cmp"
	"context"

	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/rds"
)

// quotaNames are AWS's for the quotas that it has too.
var quotaNames = map[string]string{rds.QuotaInstances: "DBInstances", rds.QuotaClusters: "DBClusters",
	rds.QuotaStorage: "AllocatedStorage", rds.QuotaSnapshots: "ManualSnapshots", rds.QuotaSubnetGroups: "DBSubnetGroups",
	rds.QuotaParameterGroups: "DBParameterGroups", rds.QuotaOptionGroups: "OptionGroups",
	rds.QuotaSubscriptions: "EventSubscriptions"}

func (s *server) describeAccountAttributes(
	ctx context.Context, rx store.Rx, _ *wire.DescribeAccountAttributesInput,
) (*wire.DescribeAccountAttributesOutput, error) {
	used, err1 := rx.Used(ctx, service.Account(ctx))
	limits, err2 := rx.Limits(ctx, service.Account(ctx))
	out := &wire.DescribeAccountAttributesOutput{}
	for _, q := range rds.Module.Quotas {
		if name := quotaNames[q.Kind]; name != "" {
			out.AccountQuotas = append(out.AccountQuotas,
				wire.AccountQuota{AccountQuotaName: &name, Used: new(used[q.Kind]), Max: new(limits.OfQuota(&q))})
		}
	}
	return out, cmp.Or(err1, err2)
}
