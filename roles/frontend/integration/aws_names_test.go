package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"eucad/api/catalog"
	"eucad/api/service/servicetest"
	"eucad/net/fabric"
	"eucad/roles/peer"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

type relayConn struct{ net.Conn }

func (relayConn) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(fabric.APIRelay, 443))
}

func guestCA(t testing.TB, s *servicetest.Site) (ca authority.State, roots *x509.CertPool) {
	s.Must(s.Read(t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		ca, _, err = ec2.GuestCA(ctx, rx)
		return err
	}))
	roots = x509.NewCertPool()
	roots.AddCert(ca.Cert)
	return ca, roots
}

func tagVpc(s *servicetest.Site, vpc, key, value string) *servicetest.Response {
	return s.Root.Query("ec2:CreateTags", "ResourceId.1", vpc, "Tag.1.Key", key, "Tag.1.Value", value)
}

func TestAWSNamesSetting(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	has := func(vpc, want string) {
		t.Helper()
		s.Must(s.Read(t.Context(), func(ctx context.Context, rx store.Rx) error {
			v, _, err := ec2.Vpcs.Find(ctx, rx, vpc)
			if v.AWSNames.Scope != want {
				t.Errorf("the scope of %s is %q, want %q", vpc, v.AWSNames.Scope, want)
			}
			return err
		}))
	}
	old := s.Root.Query("ec2:DescribeVpcs").Field("vpcId")
	for key, value := range map[string]string{"eucad:aws-names": "on", "eucad:aws-names-exept": "s3.amazonaws.com",
		"eucad:aws-names-except": "example.com", "eucad:aws-names-except-2": "a.api.aws,b.api.aws",
		cloud.AWSNamesDefaultTag: "global"} {
		tagVpc(s, old, key, value).Fails("InvalidParameterValue")
	}

	node := sim.Node("old", "test-1a", cloud.Capacity{CPUs: 1, MemoryMiB: 1024, DiskGiB: 1}, cloud.Overcommit{})
	older := node
	older.Features = 0
	s.Must(s.FrontEnd().Hosts.AddRemoteNode(t.Context(), older))
	tagVpc(s, old, cloud.AWSNamesTag, "global").Fails("UnsupportedOperation", "upgraded")
	s.Must(s.FrontEnd().Hosts.AddRemoteNode(t.Context(), node))

	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ec2.SetDefaultAWSNames(ctx, tx, "global")
	}))
	vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
	has(old, "")
	has(vpc, "global")
	tagVpc(s, vpc, cloud.AWSNamesTag, "off").OK()
	has(vpc, "")
	s.Root.Query("ec2:DeleteTags", "ResourceId.1", vpc).OK()
	has(vpc, "global")
	if err := s.FrontEnd().Hosts.AddRemoteNode(t.Context(), older); err == nil || !strings.Contains(err.Error(), vpc) {
		t.Errorf("an older node registers: %v", err)
	}
	s.Root.Query("ec2:DeleteVpc", "VpcId", vpc).OK()
}

func TestAWSNamesCAIsConstrained(t *testing.T) {
	t.Parallel()
	ca, roots := guestCA(t, servicetest.New(t, func(o *sim.Options) { o.Config.AWSNames = "regional" }))
	names := map[string]bool{"example.com": false, "notamazonaws.com": false, "192.0.2.1": false, "2001:db8::1": false}
	for _, service := range append(catalog.Names(), "future") {
		for _, host := range cloud.AllServiceHosts(service, "test-1") {
			names[host] = true
		}
	}
	for name, want := range names {
		cert, err := peer.FixedCA(ca).Server([]string{name}, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := cert.Leaf.Verify(x509.VerifyOptions{Roots: roots}); (err == nil) != want {
			t.Errorf("%s: %v, want valid = %v", name, err, want)
		}
	}
}

func TestAWSNamesPolicies(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t, func(o *sim.Options) { o.Config.AWSNames = "global" })
	vpc := s.Root.Query("ec2:DescribeVpcs").Field("vpcId")
	table := s.Root.Query("ec2:DescribeRouteTables").Field("routeTableId")
	s.Root.REST("s3", "PUT", "/shared", "").OK()
	s.Root.REST("s3", "PUT", "/shared/note", "hello").OK()
	user := s.Root.AddUser("ann", servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*", "Condition": {
		"Null": {"aws:SourceVpce": "true", "aws:SourceIp": "true"}, "Bool": {"aws:SecureTransport": "true"},
		"StringEquals": {"aws:SourceVpc": "`+vpc+`"}}`))

	// From here on, all requests share one connection of an instance.
	_, roots := guestCA(t, s)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go s.FrontEnd().Endpoints.ServeS3(t.Context(), relayConn{theirs}, vpc, netip.MustParseAddr("172.31.0.9"))
			return ours, nil
		}}
	defer transport.CloseIdleConnections()
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Scheme, r.URL.Host, r.RequestURI = "https", "ec2.test-1.api.aws", ""
		res, err := transport.RoundTrip(r)
		s.Must(err)
		defer res.Body.Close()
		maps.Copy(w.Header(), res.Header)
		w.WriteHeader(res.StatusCode)
		io.Copy(w, res.Body)
	})
	user.Query("ec2:DescribeVpcs").OK(vpc)
	user.REST("s3", "GET", "/shared/note", "").OK("hello")

	endpoint := s.Root.Query("ec2:CreateVpcEndpoint", "VpcId", vpc, "ServiceName", "com.amazonaws.test-1.s3",
		"RouteTableId.1", table).OK().Field("vpcEndpointId")
	user.REST("s3", "GET", "/shared/note", "").Fails("AccessDenied")
	s.Root.REST("s3", "GET", "/shared/note", "").OK("hello")
	s.Root.Query("ec2:ModifyVpcEndpoint", "VpcEndpointId", endpoint, "PolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": "*"`)).OK()
	s.Root.REST("s3", "GET", "/shared/note", "").Fails("AccessDenied")

	tagVpc(s, vpc, cloud.AWSNamesTag, "off").OK()
	if got := user.Query("ec2:DescribeVpcs").Status; got != http.StatusMisdirectedRequest {
		t.Errorf("after the setting is turned off, the status is %d", got)
	}
}
