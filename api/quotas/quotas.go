// Package quotas serves what AWS's Service Quotas tells of the limits of EC2, EBS,
// S3 and VPC. To raise one is the operator's: eucad account limit.
package quotas

import (
	"cmp"
	"context"
	"fmt"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/quotas/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

type server struct{ service.Deps }

var actions = service.Table[*server]{
	"GetAWSDefaultServiceQuota":   service.Read((*server).getAWSDefaultServiceQuota),
	"GetQuotaUtilizationReport":   service.Read((*server).getQuotaUtilizationReport),
	"GetServiceQuota":             service.Read((*server).getServiceQuota),
	"ListAWSDefaultServiceQuotas": service.Read((*server).listAWSDefaultServiceQuotas),
	"ListServiceQuotas":           service.Read((*server).listServiceQuotas),
	"ListServices":                service.Handle((*server).listServices),
	"StartQuotaUtilizationReport": service.Handle((*server).startQuotaUtilizationReport),
}

// New returns Service Quotas.
func New(d service.Deps) service.Service {
	s, permissions := &server{d}, authz.Declarations{}
	for name := range actions {
		permissions[name] = authz.OnAny("servicequotas:" + name)
	}
	permissions["GetServiceQuota"] = authz.Declare(func(ctx context.Context, in *wire.GetServiceQuotaInput) error {
		return authz.Check(ctx, authz.Permission{Action: "servicequotas:GetServiceQuota",
			Resource: s.arn(service.Account(ctx), *in.ServiceCode, *in.QuotaCode),
			Keys:     authz.Keys{{Name: "servicequotas:service", Values: []string{*in.ServiceCode}}}})
	})
	return service.Service{Model: wire.Model, Title: "Service Quotas", Actions: service.Bind(s, actions),
		Codes:       service.Codes{Invalid: "IllegalArgumentException", PageToken: "InvalidPaginationTokenException"},
		Permissions: permissions}
}

func (s *server) arn(account, service, quota string) string {
	return "arn:aws:servicequotas:" + s.Site.Region + ":" + account + ":" + service + "/" + quota
}

// services are the names of those that have quotas here, by their codes.
var services = map[string]string{
	"ebs": "Amazon Elastic Block Store (Amazon EBS)",
	"ec2": "Amazon Elastic Compute Cloud (Amazon EC2)",
	"s3":  "Amazon Simple Storage Service (Amazon S3)",
	"vpc": "Amazon Virtual Private Cloud (Amazon VPC)",

	"acm":                  "AWS Certificate Manager (ACM)",
	"route53":              "Amazon Route 53",
	"elasticloadbalancing": "Elastic Load Balancing (ELB)",
}

// Unlimited is the value of a quota that there is none of: answers have to have a number.
const Unlimited = 1e9

func (*server) listServices(ctx context.Context, _ *wire.ListServicesInput) (*wire.ListServicesOutput, error) {
	var all []wire.ServiceInfo
	for code, name := range services {
		all = append(all, wire.ServiceInfo{ServiceCode: &code, ServiceName: &name})
	}
	page, err := service.PageOf(ctx, all, func(s *wire.ServiceInfo) string { return *s.ServiceCode })
	return &wire.ListServicesOutput{Services: page}, err
}

func (s *server) getServiceQuota(
	ctx context.Context, rx store.Rx, in *wire.GetServiceQuotaInput,
) (*wire.GetServiceQuotaOutput, error) {
	if cmp.Or(query.Val(in.ContextId), "*") != "*" {
		return nil, cloud.Faultf("IllegalArgumentException",
			"This cloud's quotas apply to the whole account, not to one resource. Omit ContextId.")
	}
	limits, err := rx.Limits(ctx, service.Account(ctx))
	q, missing := s.get(rx, service.Account(ctx), limits, *in.ServiceCode, *in.QuotaCode)
	return &wire.GetServiceQuotaOutput{Quota: q}, cmp.Or(err, missing)
}

func (s *server) getAWSDefaultServiceQuota(
	_ context.Context, rx store.Rx, in *wire.GetAWSDefaultServiceQuotaInput,
) (*wire.GetAWSDefaultServiceQuotaOutput, error) {
	q, err := s.get(rx, "", cloud.Limits{}, *in.ServiceCode, *in.QuotaCode)
	return &wire.GetAWSDefaultServiceQuotaOutput{Quota: q}, err
}

func (s *server) listServiceQuotas(
	ctx context.Context, rx store.Rx, in *wire.ListServiceQuotasInput,
) (*wire.ListServiceQuotasOutput, error) {
	limits, err := rx.Limits(ctx, service.Account(ctx))
	all, missing := s.quotas(rx, service.Account(ctx), limits, *in.ServiceCode, query.Val(in.QuotaCode))
	if query.Val(in.QuotaAppliedAtLevel) == "RESOURCE" {
		all = nil
	}
	page, invalid := pageOf(ctx, all)
	return &wire.ListServiceQuotasOutput{Quotas: page}, cmp.Or(err, missing, invalid)
}

func (s *server) listAWSDefaultServiceQuotas(
	ctx context.Context, rx store.Rx, in *wire.ListAWSDefaultServiceQuotasInput,
) (*wire.ListAWSDefaultServiceQuotasOutput, error) {
	all, missing := s.quotas(rx, "", cloud.Limits{}, *in.ServiceCode, "")
	page, invalid := pageOf(ctx, all)
	return &wire.ListAWSDefaultServiceQuotasOutput{Quotas: page}, cmp.Or(missing, invalid)
}

// pageOf pages by position, because the set of quotas is fixed.
func pageOf[T any](ctx context.Context, all []T) ([]T, error) {
	n := 0
	return service.PageOf(ctx, all, func(*T) string { n++; return fmt.Sprintf("%04d", n) })
}

func (s *server) get(rx store.Rx, account string, limits cloud.Limits, of, quota string) (*wire.ServiceQuota, error) {
	found, err := s.quotas(rx, account, limits, of, quota)
	if len(found) == 0 {
		return nil, cmp.Or(err, cloud.Faultf("NoSuchResourceException",
			"The quota '%s' does not exist for the service '%s'; see ListServiceQuotas.", quota, of))
	}
	return &found[0], nil
}

// quotas returns a service's quota with a code, or all for "". Without an account, they are the defaults.
func (s *server) quotas(
	rx store.Rx, account string, limits cloud.Limits, of, quota string,
) (out []wire.ServiceQuota, _ error) {
	if services[of] == "" {
		return nil, cloud.Faultf("NoSuchResourceException",
			"The service '%s' has no quotas in this cloud; see ListServices.", of)
	}
	for _, q := range rx.Quotas() {
		if q.Service != of || quota != "" && q.Code != quota {
			continue
		}
		w := wire.ServiceQuota{ServiceCode: &of, ServiceName: new(services[of]), QuotaCode: new(q.Code),
			QuotaName: new(q.Name), QuotaArn: new(s.arn(account, of, q.Code)), Value: new(value(&q, limits.OfQuota(&q))),
			Unit: new("None"), Adjustable: new(true), GlobalQuota: new(false)}
		if account != "" {
			w.QuotaAppliedAtLevel = new("ACCOUNT")
		}
		out = append(out, w)
	}
	return out, nil
}
