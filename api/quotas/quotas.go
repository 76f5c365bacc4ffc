// Package quotas serves what AWS's Service Quotas tells of the limits of EC2, EBS,
// S3 and VPC. To raise one is the operator's: eucad account limit.
package quotas

import (
	"context"
	"slices"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// New returns Service Quotas.
func New(d service.Deps) service.Service {
	return service.Service{Title: "Service Quotas", SDKID: "service_quotas", API: Service(d.DB, d.Site.Region),
		Permissions: permissions(d.Site.Region)}
}

func permissions(region string) authz.Declarations {
	return authz.Declarations{
		"GetAWSDefaultServiceQuota": authz.OnAny("servicequotas:GetAWSDefaultServiceQuota"),
		"GetQuotaUtilizationReport": authz.OnAny("servicequotas:GetQuotaUtilizationReport"),
		"GetServiceQuota": authz.Declare(func(ctx context.Context, in *one) error {
			return authz.Check(ctx, authz.Permission{Action: "servicequotas:GetServiceQuota",
				Resource: quotaARN(region, query.FromContext(ctx).Account, in.ServiceCode, in.QuotaCode),
				Keys:     authz.Keys{{Name: "servicequotas:service", Values: []string{in.ServiceCode}}}})
		}),
		"ListAWSDefaultServiceQuotas": authz.OnAny("servicequotas:ListAWSDefaultServiceQuotas"),
		"ListServiceQuotas":           authz.OnAny("servicequotas:ListServiceQuotas"),
		"ListServices":                authz.OnAny("servicequotas:ListServices"),
		"StartQuotaUtilizationReport": authz.OnAny("servicequotas:StartQuotaUtilizationReport"),
	}
}

func quotaARN(region, account, service, quota string) string {
	return "arn:aws:servicequotas:" + region + ":" + account + ":" + service + "/" + quota
}

// Service returns the Service Quotas API of the cloud in db.
func Service(db *store.DB, region string) *query.JSONService {
	s := server{db, region}
	return &query.JSONService{
		Name: "servicequotas", Target: "ServiceQuotasV20190624",
		Operations: map[string]query.Operation{
			"GetAWSDefaultServiceQuota":   query.JSON(s.getAWSDefaultServiceQuota),
			"GetQuotaUtilizationReport":   query.JSON(s.getQuotaUtilizationReport),
			"GetServiceQuota":             query.JSON(s.getServiceQuota),
			"ListAWSDefaultServiceQuotas": query.JSON(s.listAWSDefaultServiceQuotas),
			"ListServiceQuotas":           query.JSON(s.listServiceQuotas),
			"ListServices":                query.JSON(s.listServices),
			"StartQuotaUtilizationReport": query.JSON(s.startQuotaUtilizationReport),
		},
	}
}

type server struct {
	db     *store.DB
	region string
}

// What operations take and return (Service Quotas API Reference, version 2019-06-24).
type (
	one struct{ ServiceCode, QuotaCode string }

	list struct {
		ServiceCode, NextToken string
		MaxResults             int

		QuotaCode, QuotaAppliedAtLevel string // filters of ListServiceQuotas
	}

	quota struct {
		ServiceCode, ServiceName       string
		QuotaArn, QuotaCode, QuotaName string
		Value                          float64
		Unit                           string
		Adjustable, GlobalQuota        bool
		QuotaAppliedAtLevel            string `json:",omitempty"`
	}
	oneQuota struct{ Quota quota }

	quotaList struct {
		Quotas    []quota
		NextToken string `json:",omitempty"`
	}

	quotaService struct{ ServiceCode, ServiceName string }
	serviceList  struct {
		Services  []quotaService
		NextToken string `json:",omitempty"`
	}
)

// services are those that have quotas here.
var services = []quotaService{
	{"ebs", "Amazon Elastic Block Store (Amazon EBS)"},
	{"ec2", "Amazon Elastic Compute Cloud (Amazon EC2)"},
	{"s3", "Amazon Simple Storage Service (Amazon S3)"},
	{"vpc", "Amazon Virtual Private Cloud (Amazon VPC)"},
}

// Unlimited is the value of a quota that there is none of: answers have to have a number.
const Unlimited = 1e9

func (s server) listServices(_ context.Context, in *list) (*serviceList, error) {
	page, next, err := pageOf(services, in, func(v *quotaService) string { return v.ServiceCode })
	return &serviceList{page, next}, err
}

func (s server) getServiceQuota(ctx context.Context, in *one) (*oneQuota, error) {
	return s.get(ctx, in, true)
}

func (s server) getAWSDefaultServiceQuota(ctx context.Context, in *one) (*oneQuota, error) {
	return s.get(ctx, in, false)
}

func (s server) listServiceQuotas(ctx context.Context, in *list) (*quotaList, error) {
	return s.list(ctx, in, true)
}

func (s server) listAWSDefaultServiceQuotas(ctx context.Context, in *list) (*quotaList, error) {
	return s.list(ctx, in, false)
}

func (s server) get(ctx context.Context, in *one, applied bool) (*oneQuota, error) {
	all, err := s.quotas(ctx, in.ServiceCode, applied)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(q quota) bool { return q.QuotaCode == in.QuotaCode })
	if i < 0 {
		return nil, cloud.Faultf("NoSuchResourceException",
			"The quota '%s' does not exist for the service '%s'; see ListServiceQuotas.",
			cloud.Clip(in.QuotaCode), in.ServiceCode)
	}
	return &oneQuota{all[i]}, nil
}

func (s server) list(ctx context.Context, in *list, applied bool) (*quotaList, error) {
	all, err := s.quotas(ctx, in.ServiceCode, applied)
	if err != nil {
		return nil, err
	}
	if level := in.QuotaAppliedAtLevel; !slices.Contains([]string{"", "ACCOUNT", "RESOURCE", "ALL"}, level) {
		return nil, cloud.Faultf("IllegalArgumentException",
			"QuotaAppliedAtLevel must be ACCOUNT, RESOURCE or ALL, not '%s'.", cloud.Clip(level))
	}
	all = slices.DeleteFunc(all, func(q quota) bool {
		return in.QuotaCode != "" && q.QuotaCode != in.QuotaCode || in.QuotaAppliedAtLevel == "RESOURCE"
	})
	page, next, err := pageOf(all, in, func(q *quota) string { return q.QuotaCode })
	return &quotaList{page, next}, err
}

// quotas returns the quotas of a service: those of the caller (applied), or a new account's.
func (s server) quotas(ctx context.Context, of string, applied bool) ([]quota, error) {
	at := slices.IndexFunc(services, func(v quotaService) bool { return v.ServiceCode == of })
	if at < 0 {
		return nil, cloud.Faultf("NoSuchResourceException",
			"The service '%s' has no quotas in this cloud. Services with quotas: ebs, ec2, s3 and vpc.", cloud.Clip(of))
	}
	account, limits := query.FromContext(ctx).Account, cloud.Limits{}
	if applied {
		err := s.db.Read(ctx, func(rx store.Rx) (err error) {
			limits, err = rx.Limits(ctx, account)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	var out []quota
	for _, q := range cloud.Quotas() {
		if q.Service != of {
			continue
		}
		w := quota{ServiceCode: of, ServiceName: services[at].ServiceName, QuotaCode: q.Code, QuotaName: q.Name,
			QuotaArn: quotaARN(s.region, account, of, q.Code),
			Value:    value(&q, limits.Of(q.Kind)), Unit: "None", Adjustable: true}
		if applied {
			w.QuotaAppliedAtLevel = "ACCOUNT"
		} else {
			w.QuotaArn = quotaARN(s.region, "", of, q.Code)
		}
		out = append(out, w)
	}
	return out, nil
}

const maxPage = 100 // as AWS

// pageOf returns the page that a request asks for, and the token of the next one:
// the code of the last thing on this one.
func pageOf[T any](all []T, in *list, code func(*T) string) ([]T, string, error) {
	if in.MaxResults < 0 || in.MaxResults > maxPage {
		return nil, "", cloud.Faultf("IllegalArgumentException", "MaxResults must be from 1 to %d, not %d.",
			maxPage, in.MaxResults)
	}
	if in.NextToken != "" {
		i := slices.IndexFunc(all, func(v T) bool { return code(&v) == in.NextToken })
		if i < 0 {
			return nil, "", cloud.Faultf("InvalidPaginationTokenException", "The token '%s' is invalid.",
				cloud.Clip(in.NextToken))
		}
		all = all[i+1:]
	}
	if in.MaxResults == 0 || len(all) <= in.MaxResults {
		return all, "", nil
	}
	all = all[:in.MaxResults]
	return all, code(&all[len(all)-1]), nil
}
