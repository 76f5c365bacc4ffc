package application

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/netip"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/protocol"
	"eucad/api/service/servicetest"
	"eucad/net/balancer"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
	"eucad/store/storetest"
)

// elbv2Site is a simulated cloud with two zones and a VPC. It remembers IDs and ARNs by name.
type elbv2Site struct {
	*servicetest.Site
	t      *testing.T
	caller *servicetest.Client
	names  map[string]string
}

// newELBv2Site returns a site with $vpc, and its dual-stack subnets $a and $b. The store is checked when the test ends.
func newELBv2Site(t *testing.T) *elbv2Site {
	t.Parallel()
	s := &elbv2Site{t: t, Site: servicetest.New(t, func(o *sim.Options) { o.Zones = []string{"test-1a", "test-1b"} })}
	s.caller, s.names = s.Root, map[string]string{"account": s.Root.Account,
		"forward": "DefaultActions.1.Type=forward DefaultActions.1.TargetGroupArn",
		"fixed":   "DefaultActions.1.Type=fixed-response DefaultActions.1.FixedResponseConfig.StatusCode=404",
		"deny":    "Actions.1.Type=fixed-response Actions.1.FixedResponseConfig.StatusCode=403",
		"path":    "Conditions.1.Field=path-pattern Conditions.1.Values.1"}
	t.Cleanup(func() {
		s.Must(s.Stop())
		if problems, err := storetest.Check(t, s.StoreFile()); err != nil || len(problems) > 0 {
			t.Errorf("check = %v, %v", problems, err)
		}
	})
	s.run(`ec2:CreateVpc CidrBlock=10.0.0.0/16 AmazonProvidedIpv6CidrBlock=true -> vpc:=vpcId v6:=ipv6CidrBlock`)
	v6 := netip.MustParsePrefix(s.names["v6"]).Addr().As16()
	for i, name := range []string{"a6", "b6"} {
		v6[7] = byte(i + 1)
		s.names[name] = netip.AddrFrom16(v6).String()
	}
	s.run(`
		ec2:CreateSubnet VpcId=$vpc AvailabilityZone=test-1a CidrBlock=10.0.1.0/24 Ipv6CidrBlock=$a6/64 -> a:=subnetId
		ec2:CreateSubnet VpcId=$vpc AvailabilityZone=test-1b CidrBlock=10.0.2.0/24 Ipv6CidrBlock=$b6/64 -> b:=subnetId
		ec2:CreateInternetGateway -> igw:=internetGatewayId
		ec2:AttachInternetGateway VpcId=$vpc InternetGatewayId=$igw`)
	return s
}

// withBalancers adds $alb with the $listener that forwards to $web, and $nlb in one zone with $stream and $tcp.
func (s *elbv2Site) withBalancers() *elbv2Site {
	s.run(`
		CreateLoadBalancer Name=web Subnets.1=$a Subnets.2=$b -> alb:=LoadBalancerArn
		CreateTargetGroup Name=web VpcId=$vpc Protocol=HTTP Port=80 -> web:=TargetGroupArn
		CreateListener LoadBalancerArn=$alb Protocol=HTTP Port=80 $forward=$web -> listener:=ListenerArn
		CreateLoadBalancer Name=db Type=network Subnets.1=$a -> nlb:=LoadBalancerArn
		CreateTargetGroup Name=db VpcId=$vpc Protocol=TCP Port=5432 TargetType=ip -> tcp:=TargetGroupArn
		CreateListener LoadBalancerArn=$nlb Protocol=TCP Port=5432 $forward=$tcp -> stream:=ListenerArn`)
	return s
}

func (s *elbv2Site) expand(text string) string {
	return os.Expand(text, func(name string) string {
		if s.names[name] == "" {
			s.t.Fatalf("$%s is not set", name)
		}
		return s.names[name]
	})
}

var listIndex = regexp.MustCompile(`\.\d+`)

// call takes an action and its NAME=VALUE pairs, in which %XX escapes a byte.
func (s *elbv2Site) call(request string) *servicetest.Response {
	words := strings.Fields(s.expand(request))
	var pairs []string
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		value, err := url.PathUnescape(value)
		s.Must(err)
		if !strings.HasPrefix(words[0], "ec2:") {
			name = listIndex.ReplaceAllString(name, ".member$0")
		}
		pairs = append(pairs, name, value)
	}
	if !strings.Contains(words[0], ":") {
		words[0] = "elbv2:" + words[0]
	}
	return s.caller.Query(words[0], pairs...)
}

// run makes one call for each line; a backslash continues one, and "NAME = TEXT" defines $NAME. A call must succeed,
// unless the first word after its "->" is an error code. NAME:=ELEMENT saves a value. Other words must be in the
// response, or absent from it if they begin with "!".
func (s *elbv2Site) run(script string) {
	s.t.Helper()
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", "")) {
		request, expected, _ := strings.Cut(strings.TrimSpace(line), "-> ")
		if name, text, ok := strings.Cut(request, " = "); ok || request == "" {
			s.names[name] = s.expand(text)
			continue
		}
		r, words, code := s.call(request), strings.Fields(s.expand(expected)), ""
		if len(words) > 0 && protocol.Matches(`[A-Z][\w.]+`, words[0]) {
			code = words[0]
		}
		ok := r.Code() == code
		for _, word := range words {
			if name, element, saves := strings.Cut(word, ":="); saves {
				s.names[name] = r.Field(element)
			} else if text, absent := strings.CutPrefix(word, "!"); strings.Contains(r.Body, text) == absent {
				ok = false
			}
		}
		if !ok {
			s.t.Errorf("%s\ngot %s", strings.TrimSpace(line), r.Body)
		}
	}
}

func (s *elbv2Site) wait(request, text string) {
	s.t.Helper()
	tier.WaitUntil(s.t, request+" shows "+text, func() bool {
		return strings.Contains(s.call(request).OK().Body, text)
	})
}

// config returns what the nodes of a load balancer are sent.
func (s *elbv2Site) config(name string) (c balancer.Config) {
	s.t.Helper()
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
		lb, err := elb.LoadBalancers.Get(ctx, rx, s.Root.Account, s.names[name])
		if err == nil {
			c, err = elb.Config(ctx, rx, &lb)
		}
		return err
	}))
	return c
}

func (s *elbv2Site) equal(got, want any) {
	s.t.Helper()
	if !reflect.DeepEqual(got, want) {
		gotText, _ := json.Marshal(got)
		wantText, _ := json.Marshal(want)
		s.t.Errorf("\n got %s\nwant %s", gotText, wantText)
	}
}

func (s *elbv2Site) addHosts() {
	for _, zone := range []string{"test-1a", "test-1b"} {
		_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: sim.Node("node-"+zone, zone,
			cloud.Capacity{CPUs: 8, MemoryMiB: 8192, DiskGiB: 100}, config.Default().Overcommit)})
		s.Must(err)
	}
}

// addCertificate uploads one to IAM, and returns its private key.
func (s *elbv2Site) addCertificate(name string, moreNames ...string) string {
	key, err1 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	template := &x509.Certificate{DNSNames: append(moreNames, name+".example.com"), NotAfter: time.Now().Add(time.Hour)}
	body, err2 := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	der, err3 := x509.MarshalPKCS8PrivateKey(key)
	s.Must(errors.Join(err1, err2, err3))
	private := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	s.names[name] = s.caller.Query("iam:UploadServerCertificate", "ServerCertificateName", name, "PrivateKey", private,
		"CertificateBody", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: body}))).OK().Field("Arn")
	return private
}
