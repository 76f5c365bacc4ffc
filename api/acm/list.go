package acm

import (
	"context"
	"fmt"
	"math"
	"slices"

	"eucad/api/acm/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/acm"
	"eucad/store/module/elb"
)

const maxSummaryNames = 100

func (*server) listCertificates(
	ctx context.Context, rx store.Rx, in *wire.ListCertificatesInput,
) (*wire.ListCertificatesOutput, error) {
	if (in.SortBy == nil) != (in.SortOrder == nil) {
		return nil, cloud.Faultf(invalidArgs, "SortBy and SortOrder must be specified together.")
	}
	all, err := acm.Certificates.List(ctx, rx, service.Account(ctx))
	if err != nil {
		return nil, err
	}
	var found []wire.CertificateSummary
	for _, c := range all {
		d, err := detail(&c, rx.Now())
		if err != nil {
			return nil, err
		}
		if s := summary(d); selects(in, &s, c.Algorithm) {
			found = append(found, s)
		}
	}
	page, err := service.PageOf(ctx, found, func(s *wire.CertificateSummary) string {
		position := s.CreatedAt.UnixNano()
		if query.Val(in.SortOrder) == "DESCENDING" {
			position = math.MaxInt64 - position
		}
		return fmt.Sprintf("%019d %s", position, *s.CertificateArn)
	})
	if err != nil {
		return nil, err
	}
	users, err := elb.CertificateUsers(ctx, rx, service.Account(ctx))
	for i := range page {
		page[i].InUse = new(len(users[*page[i].CertificateArn]) > 0)
	}
	return &wire.ListCertificatesOutput{CertificateSummaryList: page}, err
}

func selects(in *wire.ListCertificatesInput, s *wire.CertificateSummary, algorithm string) bool {
	allows := func(wanted []string, values ...string) bool {
		return len(wanted) == 0 ||
			slices.ContainsFunc(wanted, func(w string) bool { return w == "ANY" || slices.Contains(values, w) })
	}
	f := query.Val(in.Includes)
	if len(f.KeyTypes) == 0 {
		f.KeyTypes = []string{"RSA_1024", acm.RSA2048} // AWS's default
	}
	return allows(in.CertificateStatuses, *s.Status) &&
		allows(in.CertificateKeyPairOrigins, *s.CertificateKeyPairOrigin) &&
		allows(f.KeyTypes, algorithm) && allows(f.KeyUsage, s.KeyUsages...) &&
		allows(f.ExtendedKeyUsage, s.ExtendedKeyUsages...) && query.Val(f.ExportOption) != enabled && f.ManagedBy == nil
}

func summary(d *wire.CertificateDetail) wire.CertificateSummary {
	names := d.SubjectAlternativeNames
	return wire.CertificateSummary{CertificateArn: d.CertificateArn, DomainName: d.DomainName, Status: d.Status,
		Type: d.Type, KeyAlgorithm: d.KeyAlgorithm, CertificateKeyPairOrigin: d.CertificateKeyPairOrigin,
		ExportOption: d.Options.Export, Exported: new(false), RenewalEligibility: d.RenewalEligibility,
		NotBefore: d.NotBefore, NotAfter: d.NotAfter, CreatedAt: d.CreatedAt, IssuedAt: d.IssuedAt, ImportedAt: d.ImportedAt,

		SubjectAlternativeNameSummaries:      names[:min(len(names), maxSummaryNames)],
		HasAdditionalSubjectAlternativeNames: new(len(names) > maxSummaryNames),

		KeyUsages:         service.Convert(d.KeyUsages, func(u *wire.KeyUsage) string { return *u.Name }),
		ExtendedKeyUsages: service.Convert(d.ExtendedKeyUsages, func(u *wire.ExtendedKeyUsage) string { return *u.Name }),
	}
}
