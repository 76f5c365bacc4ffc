// Package acm has the resource types AWS::CertificateManager::*.
package acm

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
)

type (
	step   = resource.Step
	values = resource.Values
)

const (
	transparency = "CertificateTransparencyLoggingPreference"

	// validationTTL marks the validation records that stacks have created. An account's certificates for a domain share
	// one record, so the last of them deletes it, whichever created it. AWS leaves it, and the zone cannot be deleted.
	validationTTL = 301

	// recordsAttribute holds a certificate's validations as JSON, for its deletion.
	recordsAttribute = "ValidationRecords"

	validationLimit = 73 * time.Hour // ACM gives up after 72
)

// Types returns the service's types.
func Types() resource.Table {
	const id = "CertificateArn"
	options := map[string]string{transparency: "Options." + transparency}
	return resource.Table{"AWS::CertificateManager::Certificate": {
		Create: resource.Operation{Action: "acm:RequestCertificate", Members: options,
			Coded: "DomainValidationOptions.DomainName DomainValidationOptions.HostedZoneId"},
		ID: id,
		Setters: []resource.Operation{{Action: "acm:UpdateCertificateOptions", ID: id, Properties: transparency,
			Members: options, Defaults: values{transparency: "ENABLED"}}},
		Delete: resource.Operation{Do: deleteCertificate},
		Read:   resource.Operation{Action: "acm:DescribeCertificate", ID: id}, Item: "Certificate",
		Attributes: map[string]string{"Id": "ID"},
		Derive:     validate,
		Actual: func(_ context.Context, _ *step, c values) error {
			for _, name := range []string{"DomainName", "DomainValidationOptions", "KeyAlgorithm",
				"SubjectAlternativeNames"} {
				delete(c, name) // they cannot change, and are described in another form
			}
			c[transparency] = c.Get("Options." + transparency)
			return nil
		},
		Tags: &resource.Tagging{
			Add: func(ctx context.Context, s *step, tags map[string]string) error {
				return s.Do(ctx, "acm:AddTagsToCertificate", values{id: s.ID, "Tags": tags})
			},
			Remove: func(ctx context.Context, s *step, keys []string) error {
				var list []values
				for _, key := range keys {
					list = append(list, values{"Key": key})
				}
				return s.Do(ctx, "acm:RemoveTagsFromCertificate", values{id: s.ID, "Tags": list})
			},
			List: func(ctx context.Context, s *step) (any, error) {
				out, err := s.Read(ctx, "acm:ListTagsForCertificate", values{id: s.ID})
				return out["Tags"], err
			},
		},
		Refused:  "CertificateAuthorityArn CertificateExport=DISABLED ValidationMethod=DNS",
		NoEffect: "DomainValidationOptions.ValidationDomain", // it is for validation by email
		Check: func(p values) []resource.Problem {
			return p.Only("KeyAlgorithm", "EC_prime256v1 EC_secp384r1 RSA_2048")
		},
	}}
}

// A validation is the CNAME record for a domain and its wildcard.
type validation struct{ Domain, Zone, Name, Value string }

func baseOf(domain string) string { return strings.ToLower(strings.TrimPrefix(domain, "*.")) }

// validate creates a new certificate's records in the zones that the template names, and waits until it is issued.
func validate(ctx context.Context, s *step, c values) error {
	if s.Old != nil {
		return nil
	}
	var own []validation
	for _, d := range c.Maps("DomainValidationOptions") {
		v := validation{Domain: baseOf(d.String("DomainName")), Name: d.String("ResourceRecord.Name"),
			Value: d.String("ResourceRecord.Value")}
		for _, o := range s.New.Maps("DomainValidationOptions") {
			if baseOf(o.String("DomainName")) == v.Domain {
				v.Zone = cmp.Or(v.Zone, strings.TrimPrefix(o.String("HostedZoneId"), "/hostedzone/"))
			}
		}
		s.Report("Content of DNS Record is: {Name: %s,Type: CNAME,Value: %s}", v.Name, v.Value)
		if v.Zone != "" && !slices.Contains(own, v) {
			own = append(own, v)
		}
	}
	s.Attributes[recordsAttribute] = resource.JSON(own)
	for _, v := range own {
		set, err := v.lookUp(ctx, s)
		switch {
		case err == nil && set == nil: // an UPSERT, because another certificate may be at this point too
			err = v.change(ctx, s, "UPSERT", values{"Name": v.Name, "Type": "CNAME", "TTL": validationTTL,
				"ResourceRecords": values{"Value": v.Value}})
		case err == nil && !v.isIn(set):
			err = resource.Failf("The record %s exists, but does not have the value %s.", v.Name, v.Value)
		}
		if err != nil {
			return err
		}
	}
	switch status, deadline := c.String("Status"), s.Started.Add(validationLimit); {
	case status == "ISSUED":
		return nil
	case status == "PENDING_VALIDATION" && s.Now.Before(deadline):
		return resource.WaitUntil(deadline, "the certificate is not validated yet")
	default:
		return resource.Failf("The certificate was not issued: its status is %s.", status)
	}
}

func (v validation) lookUp(ctx context.Context, s *step) (values, error) {
	out, err := s.Read(ctx, "route53:ListResourceRecordSets",
		values{"HostedZoneId": v.Zone, "StartRecordName": v.Name, "StartRecordType": "CNAME", "MaxItems": 1})
	if set := out.Map("ResourceRecordSets.0"); set.String("Name") == v.Name && set.String("Type") == "CNAME" {
		return set, nil
	}
	return nil, err
}

func (v validation) isIn(set values) bool {
	return strings.EqualFold(strings.TrimSuffix(set.String("ResourceRecords.0.Value"), ".")+".", v.Value)
}

func (v validation) change(ctx context.Context, s *step, action string, set values) error {
	return s.Do(ctx, "route53:ChangeResourceRecordSets", values{"HostedZoneId": v.Zone,
		"ChangeBatch": values{"Changes": values{"Action": action, "ResourceRecordSet": set}}})
}

func deleteCertificate(ctx context.Context, s *step) error {
	err := resource.Ignore(s.Do(ctx, "acm:DeleteCertificate", values{"CertificateArn": s.ID}), "NotFound")
	var own []validation
	if text := s.Attributes.String(recordsAttribute); err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &own)
	}
	if err != nil || len(own) == 0 {
		return err
	}
	needed, err := requestedDomains(ctx, s)
	for _, v := range own {
		if err == nil && !needed[v.Domain] {
			err = v.remove(ctx, s)
		}
	}
	return resource.Ignore(err, "AccessDenied AccessDeniedException") // on AWS, a deletion needs no more permissions
}

func (v validation) remove(ctx context.Context, s *step) error {
	set, err := v.lookUp(ctx, s)
	if set.Int("TTL", 0) == validationTTL && v.isIn(set) {
		err = v.change(ctx, s, "DELETE", set)
	}
	return resource.Ignore(err, "NotFound InvalidChangeBatch") // another certificate's deletion was faster
}

// requestedDomains returns those whose validation records the account's certificates need for their renewals.
func requestedDomains(ctx context.Context, s *step) (map[string]bool, error) {
	domains := map[string]bool{}
	in := values{"Includes": values{"KeyTypes": []string{"EC_prime256v1", "EC_secp384r1", "RSA_2048"}}}
	for {
		out, err := s.Read(ctx, "acm:ListCertificates", in)
		for _, c := range out.Maps("CertificateSummaryList") {
			for _, name := range c.Strings("SubjectAlternativeNameSummaries") {
				domains[baseOf(name)] = domains[baseOf(name)] || c.String("Type") != "IMPORTED"
			}
		}
		if in["NextToken"] = out["NextToken"]; !in.Has("NextToken") {
			return domains, err
		}
	}
}
