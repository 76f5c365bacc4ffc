package integration

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/api/sigv4/sigv4test"
)

// An endpointConn is a connection that an instance has made to an address.
type endpointConn struct {
	net.Conn
	to netip.Addr
}

func (c endpointConn) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.to, 80))
}

// addEndpoint creates an interface endpoint, and returns a function that sends a form through it and
// checks that the answer contains a text.
func addEndpoint(t *testing.T, s *servicetest.Site, service, policy string) func(c *servicetest.Client,
	form, want string) {
	subnets := s.Root.Query("ec2:DescribeSubnets")
	vpc := subnets.Field("vpcId")
	id := s.Root.Query("ec2:CreateVpcEndpoint", "VpcId", vpc, "VpcEndpointType", "Interface", "PolicyDocument", policy,
		"ServiceName", "com.amazonaws.test-1."+service, "SubnetId.1", subnets.Field("subnetId")).OK().Field("vpcEndpointId")
	to := netip.MustParseAddr(s.Root.Query("ec2:DescribeNetworkInterfaces", "Filter.1.Name", "description",
		"Filter.1.Value.1", "*"+id).Field("privateIpAddress"))
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go s.FrontEnd().Endpoints.ServeS3(t.Context(), endpointConn{theirs, to}, vpc, to.Next())
			return ours, nil
		}}}
	return func(c *servicetest.Client, form, want string) {
		t.Helper()
		r, err := http.NewRequest(http.MethodPost, "http://localhost/", strings.NewReader(form))
		s.Must(err)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if c.KeyID != "" {
			sigv4test.SignFor(service, r, fmt.Sprintf("%x", sha256.Sum256([]byte(form))), c.KeyID, c.Secret)
		}
		resp, err := client.Do(r)
		s.Must(err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if s.Must(err); !strings.Contains(string(body), want) {
			t.Errorf("%s = %s, want %q", form, body, want)
		}
	}
}

func TestEndpointPolicySeesPrincipalsAndResources(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	const refused = "because no VPC endpoint policy allows"
	all := servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)
	ann, bob, arn := s.Root.AddUser("ann", all), s.Root.AddUser("bob", all), "arn:aws:iam::"+s.Root.Account

	ec2 := addEndpoint(t, s, "ec2", servicetest.Policy(`"Effect": "Allow", "Principal": {"AWS": "`+arn+`:user/ann"},
		"Action": "ec2:CreateKeyPair", "Resource": "arn:aws:ec2:*:*:key-pair/${aws:username}-*"`))
	const create = "Version=2016-11-15&Action=CreateKeyPair&KeyName="
	ec2(ann, create+"ann-1", "<keyName>ann-1<")
	ec2(ann, create+"bob-1", refused)
	ec2(bob, create+"bob-1", refused)
	ec2(s.Root, create+"ann-2", refused)
	ec2(ann, "Version=2011-06-15&Action=GetCallerIdentity", "is for ec2")

	for _, name := range []string{"open", "closed"} {
		s.Root.Query("iam:CreateRole", "RoleName", name, "AssumeRolePolicyDocument",
			servicetest.Policy(`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "`+arn+`:root"}`)).OK()
	}
	sts := addEndpoint(t, s, "sts",
		servicetest.Policy(`"Effect": "Allow", "Principal": "*", "Action": "sts:*", "Resource": "`+arn+`:role/open"`))
	assume := "Version=2011-06-15&Action=AssumeRole&RoleSessionName=job&RoleArn=" + arn + ":role/"
	sts(ann, assume+"open", "<SessionToken>")
	sts(ann, assume+"closed", "AccessDenied")
	sts(ann, "Version=2011-06-15&Action=GetCallerIdentity", refused)
}
