package elb

import (
	"context"
	"crypto/x509"
	"slices"

	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

// CheckCertificateNames refuses an uploaded certificate that covers a name of the cloud or of another account.
// Self-signed ones often name localhost or their own load balancer, which is allowed.
func CheckCertificateNames(
	ctx context.Context, rx store.Rx, site cloud.Site, account string, leaf *x509.Certificate,
) error {
	owners, err := route53.ReadOwners(ctx, rx, site)
	if err != nil {
		return err
	}
	balancers, err := LoadBalancers.List(ctx, rx, account)
	if err != nil {
		return err
	}
	allowed := []string{"localhost"}
	for _, lb := range balancers {
		allowed = append(append(allowed, lb.DNSName), lb.FormerNames...)
	}
	for _, text := range append([]string{leaf.Subject.CommonName}, leaf.DNSNames...) {
		name, err := record.NormalizeHost(text)
		if err != nil {
			continue // no host has this name; a common name can be any text
		}
		if owners.CertificateClaim(account, name) == route53.Foreign &&
			!slices.ContainsFunc(allowed, func(domain string) bool { return record.Within(name, domain+".") }) {
			return cloud.Faultf("UnsupportedCertificate", "The certificate's name %s covers a name of the cloud or of "+
				"another account. Use a certificate without it.", text)
		}
	}
	return nil
}
