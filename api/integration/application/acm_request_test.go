package application

import (
	"context"
	"crypto/elliptic"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/route53"
)

const pending, issued = `"Status":"PENDING_VALIDATION"`, `"Status":"ISSUED"`

func TestValidation(t *testing.T) {
	s := newACMSite(t)
	arn := arnOf(request(s.Root, "Example.com", "SubjectAlternativeNames", []string{"*.example.com", "example.com"},
		"KeyAlgorithm", "RSA_2048"))
	partial := arnOf(request(s.Root, "example.com", "SubjectAlternativeNames", []string{"www.example.com"}))

	// Neither another account's zone nor a private one counts.
	s.addZone(s.Other, "example.com", "")("CREATE", arn)
	vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
	s.addZone(s.Root, "example.com", "<VPC><VPCRegion>test-1</VPCRegion><VPCId>"+vpc+"</VPCId></VPC>")("CREATE", arn)
	s.pass(0)
	s.describe(arn).OK(pending, `["example.com","*.example.com"]`, `"InUseBy":[]`, `"KeyAlgorithm":"RSA-2048"`)
	acmCall(s.Root, "GetCertificate", arn).Fails("RequestInProgressException")

	s.addZone(s.Root, "example.com", "")("CREATE", arn)
	s.pass(0)
	s.describe(arn).OK(issued, "KEY_ENCIPHERMENT", `"OID":"1.3.6.1.5.5.7.3.1"`, "SHA256WITHECDSA")
	_, ca := s.served(arn)
	s.Must(s.verify(arn, "a.example.com", ca))
	s.describe(partial).OK(pending, `"ValidationStatus":"SUCCESS"`, `"ValidationStatus":"PENDING_VALIDATION"`)
	s.pass(3)
	s.describe(partial).OK("VALIDATION_TIMED_OUT", `"ValidationStatus":"FAILED"`)
}

func TestRenewal(t *testing.T) {
	s := newACMSite(t)
	name := s.Root.Account + ".eucad.internal"
	arn, change := arnOf(request(s.Root, name)), s.addZone(s.Root, name, "")
	change("CREATE", arn)
	s.pass(0)
	last, ca := s.served(arn)
	after := func(days int64, renewed bool, texts ...string) {
		t.Helper()
		s.pass(days)
		s.describe(arn).OK(texts...)
		leaf, _ := s.served(arn)
		if leaf.Equal(last) == renewed {
			t.Fatalf("day %d: renewed = %t, want %t", s.days.Load(), !renewed, renewed)
		}
		if last = leaf; renewed {
			s.Must(s.verify(arn, name, ca))
		}
	}
	acmCall(s.Root, "RenewCertificate", arn).OK()
	after(0, true)
	after(152, false)
	after(2, true, `"RenewalStatus":"SUCCESS"`)
	after(-154, false) // the clock was wrong
	s.Must(s.verify(arn, name, ca))
	change("DELETE", arn)
	after(2*154, false, issued, `"RenewalStatus":"PENDING_VALIDATION"`)
	after(45, false, `"Status":"EXPIRED"`, `"RenewalStatus":"FAILED"`)
	change("CREATE", arn)
	after(0, true, issued)
}

func TestCloudCASignsOnlyAssignedNames(t *testing.T) {
	s := newACMSite(t)
	assign := func(account string) {
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			d := route53.Domain{Name: "lab.example.edu.", AccountID: account}
			if old, ok, _ := route53.Domains.Find(ctx, tx, d.Name); ok {
				s.Must(route53.Domains.Delete(ctx, tx, old))
			}
			return route53.Domains.Add(ctx, tx, d)
		}))
		s.pass(0)
	}
	assign(s.Root.Account)
	own := arnOf(request(s.Root, "lab.example.edu"))
	mixed := arnOf(request(s.Root, "bank.example", "SubjectAlternativeNames", []string{"lab.example.edu"}))
	s.addZone(s.Root, "lab.example.edu", "")("CREATE", own)
	s.addZone(s.Root, "bank.example", "")("CREATE", mixed)
	s.pass(0)
	_, cloudCA := s.served(own)
	if s.verify(mixed, "bank.example", cloudCA) == nil {
		t.Error("the cloud's CA signed a name that is not assigned")
	}
	for _, name := range []string{"lab.example.edu", "a.lab.example.edu", "*.example.edu", "eucad.internal",
		"*.eucad.internal", "*.test-1.elb.eucad.internal", s.Root.Account + ".EUCAD.internal"} {
		request(s.Other, "example.com", "SubjectAlternativeNames", []string{name}).Fails(invalidParameter, "another account")
		body, key := s.selfSigned(name, elliptic.P256())
		acmCall(s.Other, "ImportCertificate", "", "Certificate", body, "PrivateKey", key).Fails(acmInvalid, "another account")
	}
	imported := arnOf(s.upload("", "lab.example.edu", elliptic.P256()))
	for _, name := range []string{"*.example.edu", "localhost", "My web server"} {
		s.upload(imported, name, elliptic.P256()).OK()
	}
	s.upload(imported, "eucad.internal", elliptic.P256()).Fails(acmInvalid, "of the cloud")
	assign(s.Other.Account)
	if s.verify(own, "lab.example.edu", cloudCA) == nil {
		t.Error("the domain's former owner still serves a certificate from the cloud's CA")
	}
	assign(s.Root.Account)
	s.Must(s.verify(own, "lab.example.edu", cloudCA))
}

func TestRefusedRequests(t *testing.T) {
	s := newACMSite(t)
	for _, name := range []string{"host", "*.com", "a.*.example.com", "-a.example.com", "a..com", "example.com.",
		"10.0.0.10", "é.example", "a b.example", strings.Repeat("a", 64) + ".example", strings.Repeat("a.", 120) + "com"} {
		request(s.Root, "example.com", "SubjectAlternativeNames", []string{name}).Fails(acmInvalid, "not a valid domain name")
	}
	request(s.Root, "").Fails(acmInvalid)
	request(s.Root, strings.Repeat("a.", 32)+"com").Fails(invalidParameter, "64 characters")
	request(s.Root, "example.com", "ValidationMethod", "EMAIL").Fails(acmInvalid, "Use DNS")
	request(s.Root, "example.com", "KeyAlgorithm", "RSA_4096").Fails(acmInvalid)
	request(s.Root, "example.com", "Options", map[string]string{"Export": "ENABLED"}).Fails(acmInvalid, "Exportable")
	request(s.Root, "example.com", "Tags", tag("aws:a", "")).Fails("InvalidTagException")
	first := arnOf(request(s.Root, "example.com", "IdempotencyToken", "a"))
	request(s.Root, "example.com", "IdempotencyToken", "a").OK(first)
}

func TestACMPermissions(t *testing.T) {
	s := newACMSite(t)
	user := s.Root.AddUser("user", servicetest.Policy(
		`"Effect": "Allow", "Action": "acm:RequestCertificate", "Resource": "*",
			"Condition": {"ForAllValues:StringLike": {"acm:DomainNames": "*.example.com"}}`,
		`"Effect": "Allow", "Action": "acm:*", "Resource": "*", "Condition": {"StringEquals": {"aws:ResourceTag/team": "a"}}`))
	request(user, "a.example.com", "SubjectAlternativeNames", []string{"example.org"}).Fails(acmDenied)
	request(user, "a.example.com", "Tags", tag("team", "a")).Fails(acmDenied, "AddTagsToCertificate")
	arn := arnOf(request(user, "a.example.com"))
	acmCall(user, "DeleteCertificate", arn).Fails(acmDenied)
	acmCall(s.Other, "DeleteCertificate", arn).Fails(acmNotFound)
	acmCall(s.Root, "AddTagsToCertificate", arn, "Tags", tag("team", "a")).OK()
	acmCall(user, "RemoveTagsFromCertificate", arn, "Tags", tag("team", "another value")).OK()
	acmCall(user, "ListTagsForCertificate", arn).OK(`"Value":"a"`)
	acmCall(user, "DeleteCertificate", arn).OK()
	s.describe(arn).Fails(acmNotFound)
}
