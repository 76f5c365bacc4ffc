package application

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
)

const (
	elbInvalid    = "ValidationError"
	misconfigured = "InvalidConfigurationRequest"
)

// elbSite has two zones, each with a host that is named like it.
type elbSite struct {
	*servicetest.Site
	t       *testing.T
	image   string
	subnets []string // the default ones
}

func newELBSite(t *testing.T) *elbSite {
	t.Parallel()
	zones := []string{"test-1a", "test-1b"}
	s := &elbSite{Site: servicetest.New(t, func(o *sim.Options) { o.Zones = zones }), t: t}
	for _, zone := range zones {
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node(zone, zone,
			cloud.Capacity{CPUs: 8, MemoryMiB: 8192, DiskGiB: 100}, config.Default().Overcommit)})
		s.Must(err)
		s.subnets = append(s.subnets,
			s.call("ec2:DescribeSubnets Filter.1.Name=availability-zone Filter.1.Value.1="+zone).OK().Field("subnetId"))
	}
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "image", 1)
	s.Must(err)
	s.image = image.ID
	return s
}

// callAs makes a request such as "Action Name=value". Without a service, it is about the load balancer web.
func callAs(c *servicetest.Client, request ...string) *servicetest.Response {
	words := strings.Fields(strings.Join(request, " "))
	var pairs []string
	if !strings.Contains(words[0], ":") {
		words[0], pairs = "elb:"+words[0], []string{"LoadBalancerName", "web"}
		if strings.HasSuffix(words[0], "Tags") || strings.HasSuffix(words[0], "Balancers") {
			pairs[0] = "LoadBalancerNames.member.1"
		}
	}
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		pairs = append(pairs, name, value)
	}
	return c.Query(words[0], pairs...)
}

func (s *elbSite) call(request ...string) *servicetest.Response { return callAs(s.Root, request...) }

// await repeats a request until its answer has a text.
func (s *elbSite) await(text string, request ...string) *servicetest.Response {
	s.t.Helper()
	tier.WaitUntil(s.t, fmt.Sprint(request, " returns ", text),
		func() bool { return strings.Contains(s.call(request...).OK().Body, text) })
	return s.call(request...)
}

// within puts a prefix before the names of parameters.
func within(prefix, parameters string) string {
	return " " + prefix + strings.Join(strings.Fields(parameters), " "+prefix)
}

func listener(protocol string, port, instancePort int, more ...string) string {
	return within("Listeners.member.1.", fmt.Sprintf("Protocol=%s LoadBalancerPort=%d InstancePort=%d %s", protocol, port,
		instancePort, strings.Join(more, " ")))
}

func policy(name, kind string, attributes ...string) string {
	request := "CreateLoadBalancerPolicy PolicyName=" + name + " PolicyTypeName=" + kind + "PolicyType"
	for i, a := range attributes {
		request += within(fmt.Sprintf("PolicyAttributes.member.%d.Attribute", i+1),
			"Name="+strings.Replace(a, "=", " Value=", 1))
	}
	return request
}

func elbAttributes(list string) string {
	return "ModifyLoadBalancerAttributes" + within("LoadBalancerAttributes.", list)
}

func healthCheck(target string) string {
	return "ConfigureHealthCheck" +
		within("HealthCheck.", "Interval=10 Timeout=5 HealthyThreshold=2 UnhealthyThreshold=6 Target="+target)
}

var createWeb = "CreateLoadBalancer AvailabilityZones.member.1=test-1a" + listener("HTTP", 80, 8080)

// launch returns a running instance in the default security group.
func (s *elbSite) launch(subnet string) string {
	id := s.call("ec2:RunInstances InstanceType=t2.nano MinCount=1 MaxCount=1 ImageId="+s.image, "SubnetId="+subnet).
		OK().Field("instanceId")
	s.await("<name>running<", "ec2:DescribeInstances InstanceId.1="+id)
	return id
}

// certificate uploads one to IAM, and returns the parameter that names it.
func (s *elbSite) certificate(c *servicetest.Client, name string) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.Must(err)
	template := &x509.Certificate{NotBefore: time.Unix(0, 0), NotAfter: time.Now().AddDate(1, 0, 0),
		DNSNames: []string{name}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	s.Must(err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	s.Must(err)
	return "SSLCertificateId=" + c.Query("iam:UploadServerCertificate", "ServerCertificateName", name,
		"CertificateBody", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		"PrivateKey", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))).OK().Field("Arn")
}

func (s *elbSite) limit(limits map[string]int64) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if a.Limits.Set = limits; err != nil {
			return err
		}
		return store.Accounts.Put(ctx, tx, a)
	}))
}
