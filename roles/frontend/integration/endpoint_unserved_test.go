package integration

import (
	"context"
	"crypto/tls"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

type connToEndpoint struct {
	net.Conn
	ip string
}

func (c connToEndpoint) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip), Port: 443} }

func TestEndpointsOfUnservedServices(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t, func(o *sim.Options) { o.Config.AWSNames = "regional" })
	vpc, subnet := s.Root.Query("ec2:DescribeVpcs").Field("vpcId"), s.Root.Query("ec2:DescribeSubnets").Field("subnetId")
	table := s.Root.Query("ec2:DescribeRouteTables").Field("routeTableId")
	create := func(name string, more ...string) *servicetest.Response {
		return s.Root.Query("ec2:CreateVpcEndpoint", append(more, "VpcId", vpc, "ServiceName", name)...)
	}
	create("com.amazonaws.test-1.s3", "RouteTableId.1", table).OK()
	create("com.amazonaws.test-1.dynamodb", "RouteTableId.1", table).OK("test-1.dynamodb<", ">Gateway<")
	s.Root.Query("ec2:DescribeRouteTables").OK("pl-02cd2c6b", "pl-63a5400a")
	create("com.amazonaws.test-1.lambda").Fails("InvalidParameter", "Gateway")
	create("com.amazonaws.eu-west-1.lambda", "VpcEndpointType", "Interface").Fails("InvalidServiceName")
	create("aws.sagemaker.test-1.notebook", "VpcEndpointType", "Interface").OK("aws.sagemaker.test-1.notebook")
	create("com.amazonaws.test-1.ecr.dkr", "VpcEndpointType", "Interface", "SubnetId.1", subnet).
		OK("*.dkr.ecr.test-1.amazonaws.com")

	ip := s.Root.Query("ec2:DescribeNetworkInterfaces").Field("privateIpAddress")
	_, roots := guestCA(t, s)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go s.FrontEnd().Endpoints.ServeS3(t.Context(), connToEndpoint{theirs, ip}, vpc, netip.MustParseAddr("172.31.0.9"))
			return ours, nil
		}}
	defer transport.CloseIdleConnections()
	var answer []byte
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Scheme, r.URL.Host, r.RequestURI = "https", "123456789012.dkr.ecr.test-1.amazonaws.com", ""
		res, err := transport.RoundTrip(r)
		s.Must(err)
		defer res.Body.Close()
		answer, err = io.ReadAll(res.Body)
		s.Must(err)
		maps.Copy(w.Header(), res.Header)
		w.WriteHeader(res.StatusCode)
		w.Write(answer)
	})
	for name, call := range map[string]func(){ // unsigned, JSON and Query
		"ecr.dkr":  func() { (&servicetest.Client{Site: s}).REST("ecr", "GET", "/v2/", "") },
		"ecr":      func() { s.Root.REST("ecr", "POST", "/", "{}", "X-Amz-Target", "Registry.ListImages") },
		"redshift": func() { s.Root.REST("redshift", "GET", "/?Action=DescribeEvents&Version=2012-12-01", "") },
	} {
		if call(); !strings.Contains(string(answer), "does not serve "+name) {
			t.Errorf("%s: %s", name, answer)
		}
	}
	s.Root.Query("ec2:DescribeVpcs").Fails("UnauthorizedOperation", "is for ecr.dkr")
}
