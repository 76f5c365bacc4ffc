package application

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/elb"
	"eucad/store/storetest"
)

const (
	acmDenied        = "AccessDeniedException"
	acmInvalid       = "ValidationException"
	invalidParameter = "InvalidParameterException"
	acmNotFound      = "ResourceNotFoundException"
)

// acmSite is a cloud whose calendar a test can set. It must pass eucad check in the end.
type acmSite struct {
	*servicetest.Site
	t    *testing.T
	days atomic.Int64
}

func newACMSite(t *testing.T) *acmSite {
	t.Parallel()
	s := &acmSite{t: t}
	s.Site = servicetest.New(t, func(o *sim.Options) { o.Clock = clock.WithWall(nil, s.now) })
	t.Cleanup(func() {
		if problems := s.check(); problems != "[]" {
			t.Errorf("eucad check: %s", problems)
		}
	})
	return s
}

func (s *acmSite) now() time.Time { return time.Now().AddDate(0, 0, int(s.days.Load())) }

func (s *acmSite) check() string {
	problems, err := storetest.Check(s.t, s.StoreFile())
	s.Must(err)
	return fmt.Sprint(problems)
}

// pass advances the calendar and runs the service's loop once.
func (s *acmSite) pass(days int64) {
	s.days.Add(days)
	s.StepController("certificates") // a change of the cloud's CA makes the certificates due
	s.StepController("certificates")
}

// acmCall sends an action on a certificate, unless arn is "". Members are pairs of name and value.
func acmCall(c *servicetest.Client, action, arn string, members ...any) *servicetest.Response {
	in := map[string]any{}
	if arn != "" {
		in["CertificateArn"] = arn
	}
	for pair := range slices.Chunk(members, 2) {
		in[pair[0].(string)] = pair[1]
	}
	body, err := json.Marshal(in)
	c.Site.Must(err)
	return c.JSON("acm:"+action, string(body))
}

func request(c *servicetest.Client, name string, members ...any) *servicetest.Response {
	return acmCall(c, "RequestCertificate", "",
		append([]any{"DomainName", name, "KeyAlgorithm", "EC_prime256v1"}, members...)...)
}

func arnOf(r *servicetest.Response) string { return r.OK().Field("CertificateArn") }

func (s *acmSite) describe(arn string) *servicetest.Response {
	return acmCall(s.Root, "DescribeCertificate", arn)
}

func tag(key, value string) []any { return []any{map[string]string{"Key": key, "Value": value}} }

// addZone creates a hosted zone, and returns a function that applies an action to the first validation record of a
// certificate of s.Root.
func (s *acmSite) addZone(c *servicetest.Client, name, more string) func(action, arn string) {
	location := c.REST("route53", http.MethodPost, "/2013-04-01/hostedzone", fmt.Sprintf(
		"<CreateHostedZoneRequest><Name>%s</Name><CallerReference>%[1]s%d</CallerReference>%s</CreateHostedZoneRequest>",
		name, len(more), more)).OK().Header.Get("Location")
	url := "/2013-04-01/hostedzone/" + path.Base(location) + "/rrset"
	return func(action, arn string) {
		d := s.describe(arn).OK()
		_, d.Body, _ = strings.Cut(d.Body, `"ResourceRecord"`)
		c.REST("route53", http.MethodPost, url, fmt.Sprintf(`<ChangeResourceRecordSetsRequest>
			<ChangeBatch><Changes><Change><Action>%s</Action><ResourceRecordSet><Name>%s</Name><Type>CNAME</Type>
			<TTL>60</TTL><ResourceRecords><ResourceRecord><Value>%s</Value></ResourceRecord></ResourceRecords>
			</ResourceRecordSet></Change></Changes></ChangeBatch></ChangeResourceRecordSetsRequest>`,
			action, d.Field("Name"), d.Field("Value"))).OK()
	}
}

// served returns what a load balancer would serve: a leaf that matches its key, and the last of its chain.
func (s *acmSite) served(arn string) (leaf, root *x509.Certificate) {
	s.t.Helper()
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		c, err := elb.ReadCertificate(ctx, tx.Rx, s.Root.Account, arn)
		if err != nil {
			return err
		}
		pair, err := tls.X509KeyPair([]byte(c.Chain), []byte(c.Key))
		if err == nil {
			leaf = pair.Leaf
			root, err = x509.ParseCertificate(pair.Certificate[len(pair.Certificate)-1])
		}
		return err
	}))
	return leaf, root
}

// verify checks the certificate as a client that trusts only root.
func (s *acmSite) verify(arn, name string, root *x509.Certificate) error {
	leaf, _ := s.served(arn)
	roots := x509.NewCertPool()
	roots.AddCert(root)
	_, err := leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: roots, CurrentTime: s.now()})
	return err
}
