package acm

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/acm/wire"
	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/acm"
	"eucad/store/module/route53"
)

const (
	enabled, disabled = "ENABLED", "DISABLED"

	maxCommonName = 64 // RFC 5280
)

func (s *server) requestCertificate(
	ctx context.Context, tx store.Tx, in *wire.RequestCertificateInput,
) (*wire.RequestCertificateOutput, error) {
	names := uniqueNames(*in.DomainName, in.SubjectAlternativeNames)
	algorithm, options := cmp.Or(query.Val(in.KeyAlgorithm), acm.RSA2048), query.Val(in.Options)
	keys := authz.Keys{{Name: "acm:DomainNames", Values: names}}
	keys.Add("acm:KeyAlgorithm", algorithm)
	keys.Add("acm:ValidationMethod", cmp.Or(query.Val(in.ValidationMethod), "DNS"))
	keys.Add("acm:CertificateKeyPairOrigin", "AWS_MANAGED")
	keys.Add("acm:Export", cmp.Or(query.Val(options.Export), disabled))
	keys.Add("acm:CertificateTransparencyLogging",
		cmp.Or(query.Val(options.CertificateTransparencyLoggingPreference), enabled))
	c, err := s.newCertificate(ctx, tx.Rx, "RequestCertificate", tags.From(in.Tags), keys)
	if err != nil {
		return nil, err
	}
	c.Names, c.Algorithm = names, algorithm
	if !slices.Contains([]string{acm.RSA2048, acm.P256, acm.P384}, algorithm) {
		return nil, cloud.Faultf(invalid, "A requested certificate's key must be %s, %s or %s.", acm.RSA2048, acm.P256,
			acm.P384)
	}
	if err := cmp.Or(checkMethod(in.ValidationMethod), setOptions(c, &options), s.checkNames(ctx, tx.Rx, c)); err != nil {
		return nil, err
	}
	return &wire.RequestCertificateOutput{CertificateArn: &c.ARN}, acm.Certificates.Add(ctx, tx, *c)
}

// uniqueNames returns the names in lower case and in their order, without empty and repeated ones.
func uniqueNames(first string, others []string) (names []string) {
	seen := map[string]bool{"": true}
	for _, name := range append([]string{first}, others...) {
		if name = strings.ToLower(name); !seen[name] {
			names, seen[name] = append(names, name), true
		}
	}
	return names
}

func (s *server) checkNames(ctx context.Context, rx store.Rx, c *acm.Certificate) error {
	if len(c.Names[0]) > maxCommonName {
		return cloud.Faultf(invalidParameter, "The first domain name can be no longer than %d characters.", maxCommonName)
	}
	for _, name := range c.Names {
		if !validName(name) {
			return cloud.Faultf(invalid, "'%s' is not a valid domain name, or is too long for its validation record.",
				cloud.Clip(name))
		}
		owner, err := route53.Ownership(ctx, rx, s.Site, c.AccountID, name)
		if err != nil {
			return err
		}
		if owner == route53.Foreign {
			return cloud.Faultf(invalidParameter, "%s covers a name of the cloud or of another account. Use a name in "+
				"%s.%s, or in a domain that the operator has assigned to you.", name, c.AccountID, s.Site.Domain)
		}
	}
	return nil
}

// validName stands in for the model's pattern, whose lookaheads Go lacks.
func validName(name string) bool {
	record, _ := validationRecord("", name)
	return protocol.Matches(`(\*\.)?([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z][a-z0-9-]*[a-z0-9]`, name) &&
		len(record) <= 254 && !slices.ContainsFunc(strings.Split(name, "."), func(l string) bool { return len(l) > 63 })
}

func checkMethod(method *string) error {
	if method != nil && *method != "DNS" {
		return cloud.Faultf(invalid, "The validation method %s is not supported. Use DNS.", *method)
	}
	return nil
}

// setOptions accepts both transparency preferences: no certificate is logged, but clients send ENABLED by default.
func setOptions(c *acm.Certificate, o *wire.CertificateOptions) error {
	if query.Val(o.Export) == enabled {
		return cloud.Faultf(invalid, "Exportable certificates are not supported.")
	}
	if p := o.CertificateTransparencyLoggingPreference; p != nil {
		c.NoTransparency = *p == disabled
	}
	return checkMethod(o.ValidationMethod)
}

func (*server) updateOptions(
	ctx context.Context, tx store.Tx, in *wire.UpdateCertificateOptionsInput,
) (*wire.UpdateCertificateOptionsOutput, error) {
	c, err := open(ctx, tx.Rx, "UpdateCertificateOptions", *in.CertificateArn)
	if err != nil {
		return nil, err
	}
	if c.Imported {
		return nil, cloud.Faultf("InvalidStateException", "An imported certificate has no options.")
	}
	if err := setOptions(c, in.Options); err != nil {
		return nil, err
	}
	return nil, acm.Certificates.Put(ctx, tx, *c)
}

func (*server) renewCertificate(
	ctx context.Context, tx store.Tx, in *wire.RenewCertificateInput,
) (*wire.RenewCertificateOutput, error) {
	c, err := open(ctx, tx.Rx, "RenewCertificate", *in.CertificateArn)
	if err != nil {
		return nil, err
	}
	switch status := c.Status(tx.Now()); {
	case c.Imported:
		return nil, cloud.Faultf(invalid, "An imported certificate cannot be renewed. Import a new one with its ARN.")
	case status == acm.PendingValidation:
		return nil, errNotIssued(c)
	case status == acm.TimedOut:
		return nil, cloud.Faultf(invalid, "The certificate's validation timed out. Request a new one.")
	}
	c.Renewal = acm.Renewal{Status: acm.PendingAutoRenewal, Updated: tx.Now()}
	return nil, acm.Certificates.Put(ctx, tx, *c)
}

func errNotIssued(c *acm.Certificate) error {
	return cloud.Faultf("RequestInProgressException", "Certificate %s in account %s not yet issued", c.ARN, c.AccountID)
}
