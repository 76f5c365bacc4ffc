package route53

import (
	"cmp"
	"context"

	"eucad/api/route53/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

func (s *server) getZoneCount(
	ctx context.Context, rx store.Rx, _ *wire.GetHostedZoneCountInput,
) (*wire.GetHostedZoneCountOutput, error) {
	used, err := rx.Used(ctx, service.Account(ctx))
	return &wire.GetHostedZoneCountOutput{HostedZoneCount: new(used[route53.ZoneQuota.Kind])}, err
}

func (s *server) getHealthCheckCount(
	ctx context.Context, rx store.Rx, _ *wire.GetHealthCheckCountInput,
) (*wire.GetHealthCheckCountOutput, error) {
	used, err := rx.Used(ctx, service.Account(ctx))
	return &wire.GetHealthCheckCountOutput{HealthCheckCount: new(used[route53.HealthCheckQuota.Kind])}, err
}

func (s *server) getAccountLimit(
	ctx context.Context, rx store.Rx, in *wire.GetAccountLimitInput,
) (*wire.GetAccountLimitOutput, error) {
	quota := map[string]*cloud.Quota{"MAX_HOSTED_ZONES_BY_OWNER": &route53.ZoneQuota,
		"MAX_HEALTH_CHECKS_BY_OWNER": &route53.HealthCheckQuota}[*in.Type]
	if quota == nil {
		return nil, invalid("Traffic policies and reusable delegation sets are not supported by this cloud.")
	}
	used, err1 := rx.Used(ctx, service.Account(ctx))
	limits, err2 := rx.Limits(ctx, service.Account(ctx))
	return &wire.GetAccountLimitOutput{Count: new(used[quota.Kind]),
		Limit: &wire.AccountLimit{Type: in.Type, Value: new(limits.OfQuota(quota))}}, cmp.Or(err1, err2)
}

func (s *server) getZoneLimit(
	ctx context.Context, rx store.Rx, in *wire.GetHostedZoneLimitInput,
) (*wire.GetHostedZoneLimitOutput, error) {
	z, err := ownZone(ctx, rx, in.HostedZoneId)
	if err != nil {
		return nil, err
	}
	quota, count := &route53.RecordQuota, z.RecordCount
	if *in.Type == "MAX_VPCS_ASSOCIATED_BY_ZONE" {
		if !z.Private {
			return nil, cloud.Faultf("HostedZoneNotPrivate", "The hosted zone %s is not private.", z.ID)
		}
		quota, count = &route53.VpcQuota, int64(len(z.Vpcs))
	}
	limits, err := rx.Limits(ctx, z.AccountID)
	return &wire.GetHostedZoneLimitOutput{Count: &count,
		Limit: &wire.HostedZoneLimit{Type: in.Type, Value: new(limits.OfQuota(quota))}}, err
}
