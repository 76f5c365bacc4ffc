package linux_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"eucad/api/service/servicetest"
	"eucad/api/sigv4/sigv4test"
	"eucad/net/fabric"
	"eucad/net/linux"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/module/ec2"
)

// A namedVpc has one guest, and its cloud has the bucket "shared".
type namedVpc struct {
	*dualVpc
	guest *guest
	root  *servicetest.Client
}

func newNamedVpc(t testing.TB) *namedVpc {
	r := newRegion(t, 1, plan.Edge, false, func(r *region, o *linux.Options) {
		o.Resolver = worldDNS
		o.S3 = func(ctx context.Context, c net.Conn, vpc string) {
			r.cloud.FrontEnd().Endpoints.ServeS3(ctx, c, vpc, netip.MustParseAddrPort(c.RemoteAddr().String()).Addr())
		}
	})
	v := &namedVpc{dualVpc: r.dualVpc(0), root: servicetest.RootOf(t, r.cloud, r.account)}
	v.guest, _ = v.launchDual(0, "")
	v.root.REST("s3", "PUT", "/shared", "").OK()
	return v
}

func (v *namedVpc) tag(suffix, value string) {
	v.ec2("", "CreateTags ResourceId.1=%s Tag.1.Key=eucad:aws-names%s Tag.1.Value=%s", v.id, suffix, value)
}

// addEndpoint returns the address of a new interface endpoint for S3.
func (v *namedVpc) addEndpoint() string {
	v.admit(v.group, 443, "Groups.1.GroupId="+v.group)
	v.ec2("", "CreateVpcEndpoint VpcId=%s VpcEndpointType=Interface ServiceName=com.amazonaws.test-1.s3 SubnetId.1=%s "+
		"SecurityGroupId.1=%s PrivateDnsEnabled=true DnsOptions.PrivateDnsOnlyForInboundResolverEndpoint=false",
		v.id, v.subnet, v.group)
	return v.ec2("privateIpAddress",
		"DescribeNetworkInterfaces Filter.1.Name=interface-type Filter.1.Value.1=vpc_endpoint")
}

// client returns a function by which the guest, which trusts only the guests' CA, gets an object from an address.
func (v *namedVpc) client(addr string) func(url string) string {
	roots := x509.NewCertPool()
	v.write(func(ctx context.Context, tx store.Tx) error {
		ca, _, err := ec2.GuestCA(ctx, tx.Rx)
		roots.AddCert(ca.Cert)
		return err
	})
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(context.Context, string, string) (net.Conn, error) { return v.guest.dial(addr+":443", patience) }}}
	v.t.Cleanup(client.CloseIdleConnections)
	return func(url string) string {
		req, _ := http.NewRequest(http.MethodGet, "https://"+url, nil)
		sigv4test.SignFor("s3", req, "UNSIGNED-PAYLOAD", v.root.KeyID, v.root.Secret)
		res, err := client.Do(req)
		if err != nil {
			return err.Error()
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return string(body)
	}
}

func TestAWSNames(t *testing.T) {
	v, relay := newNamedVpc(t), fabric.APIRelay.String()
	v.root.REST("s3", "PUT", "/shared/note", "hello").OK()
	resolves := func(names string, want ...string) { // the upstream resolver has no address for any of them
		t.Helper()
		for name := range strings.FieldsSeq(names) {
			v.guest.resolves("10.0.0.2", name, dns.TypeA, want...)
		}
	}
	gets := func(addr, url, want string) {
		t.Helper()
		comesToSay(t, url+" at "+addr, want, func() string { return v.client(addr)(url) })
	}
	const regional = "EC2.test-1.amazonaws.com ec2.test-1.api.aws a.b.s3.dualstack.test-1.amazonaws.com"
	const global = "sts.amazonaws.com iam.amazonaws.com repo.s3.amazonaws.com ce.us-east-1.amazonaws.com"
	resolves(regional)
	v.tag("", "regional")
	resolves(regional, relay)
	resolves(global)
	v.tag("", "global")
	resolves(global, relay)
	resolves("ec2.eu-west-1.amazonaws.com dynamodb.test-1.amazonaws.com")
	v.tag("-except", "repo.s3.amazonaws.com")
	resolves("repo.s3.amazonaws.com a.repo.s3.amazonaws.com")
	resolves("myrepo.s3.amazonaws.com", relay)

	gets(relay, "shared.s3.dualstack.test-1.amazonaws.com/note", "hello")
	gets(relay, "s3.amazonaws.com/shared/note", "hello")
	gets(relay, "s3.eu-west-1.amazonaws.com/shared/note", "remote error: tls")

	endpoint := v.addEndpoint()
	resolves("shared.s3.amazonaws.com s3.dualstack.test-1.amazonaws.com", endpoint)
	gets(endpoint, "shared.s3.amazonaws.com/note", "hello")

	v.ec2("", "RevokeSecurityGroupEgress GroupId=%s IpPermissions.1.IpProtocol=-1 "+
		"IpPermissions.1.IpRanges.1.CidrIp=0.0.0.0/0", v.group)
	gets(relay, "s3.amazonaws.com/shared/note", "i/o timeout")

	v.tag("", "off")
	resolves(global + " ec2.test-1.api.aws")
	resolves("s3.dualstack.test-1.amazonaws.com", endpoint)
}

// BenchmarkAWSNames compares the rate of S3 GETs over TLS by AWS's host name with that through an interface endpoint.
func BenchmarkAWSNames(b *testing.B) {
	v := newNamedVpc(b)
	v.tag("", "regional")
	clients := [2]func(string) string{v.client(fabric.APIRelay.String()), v.client(v.addEndpoint())}
	for name, size := range map[string]int{"4KiB": 4 << 10, "4MiB": 4 << 20} {
		url, content := "shared.s3.test-1.amazonaws.com/"+name, strings.Repeat("x", size)
		v.root.REST("s3", "PUT", "/shared/"+name, content).OK()
		for _, get := range clients {
			eventually(b, "the object is served", func() bool { return get(url) == content })
		}
		b.Run(name, func(b *testing.B) {
			var took [2]time.Duration
			for b.Loop() {
				for _, n := range []int{0, 1, 1, 0} {
					start := time.Now()
					if got := clients[n](url); got != content {
						b.Fatalf("got %.200s", got)
					}
					took[n] += time.Since(start)
				}
			}
			b.ReportMetric(float64(took[1])/float64(took[0]), "x-endpoint")
		})
	}
}
