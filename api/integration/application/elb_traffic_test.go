package application

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"

	"eucad/net/balancer"
	"eucad/net/balancer/proxy"
	"eucad/store"
	"eucad/store/module/elb"
)

// A node is the real proxy on loopback, with the stored configuration of the load balancer web.
type node struct {
	*elbSite
	proxy    *proxy.Proxy
	addr     *net.TCPAddr
	backends []net.Listener // stand in for the instances
}

func (s *elbSite) newNode(backends ...net.Listener) *node {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	n := &node{s, proxy.New(proxy.Options{}), l.Addr().(*net.TCPAddr), backends}
	go n.proxy.Serve(l)
	s.t.Cleanup(func() {
		l.Close()
		n.proxy.Shutdown(s.t.Context()) // which has ended, so it cuts the connections
	})
	s.call(createWeb).OK()
	for i := range backends {
		s.call("RegisterInstancesWithLoadBalancer Instances.1.InstanceId=" + s.launch(s.subnets[i])).OK()
	}
	return n
}

// apply makes requests, and gives the proxy their result.
func (n *node) apply(requests ...string) {
	n.t.Helper()
	for _, request := range requests {
		n.call(request).OK()
	}
	var c balancer.Config
	n.Must(n.Read(n.t.Context(), func(ctx context.Context, rx store.Rx) error {
		lb, err := elb.FindByName(ctx, rx, n.Root.Account, "web", true)
		if err == nil {
			c, err = elb.Config(ctx, rx, lb)
		}
		return err
	}))
	health := balancer.Health{c.ARN: {}}
	for _, g := range c.Groups {
		for i, t := range g.Targets {
			g.Targets[i].Addr = n.backends[i].Addr().(*net.TCPAddr).AddrPort()
			health[c.ARN][t.ID] = balancer.TargetHealth{State: balancer.Healthy}
		}
	}
	n.Must(n.proxy.Apply(balancer.Node{Zone: "test-1a", Config: c}))
	n.proxy.SetHealth(health)
}

func (n *node) attach(policy string) string {
	return fmt.Sprint("SetLoadBalancerPoliciesOfListener PolicyNames.1="+policy+" LoadBalancerPort=", n.addr.Port)
}

func TestZonesAndStickinessAffectTraffic(t *testing.T) {
	s := newELBSite(t)
	var backends []net.Listener
	for i := range 2 {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.SetCookie(w, &http.Cookie{Name: "session", Value: "1"})
			fmt.Fprint(w, i, " ", r.Header.Get("X-Forwarded-For"))
		}))
		t.Cleanup(server.Close)
		backends = append(backends, server.Listener)
	}
	n := s.newNode(backends...)
	wantInstances := func(want int, requests ...string) {
		t.Helper()
		n.apply(requests...)
		jar, _ := cookiejar.New(nil)
		answers := map[string]bool{}
		for range 40 {
			r, err := (&http.Client{Jar: jar}).Get("http://" + n.addr.String())
			s.Must(err)
			body, _ := io.ReadAll(r.Body)
			r.Body.Close()
			if answers[string(body)] = true; !strings.HasSuffix(string(body), " 127.0.0.1") {
				t.Fatalf("response = %s %q", r.Status, body)
			}
		}
		if len(answers) != want {
			t.Errorf("after %q, answers = %v, want those of %d instances", requests, answers, want)
		}
	}
	wantInstances(1, "CreateLoadBalancerListeners"+listener("HTTP", n.addr.Port, 80),
		"AttachLoadBalancerToSubnets Subnets.1="+s.subnets[1])
	wantInstances(2, elbAttributes("CrossZoneLoadBalancing.Enabled=true"))
	wantInstances(1, "CreateLBCookieStickinessPolicy PolicyName=lb", n.attach("lb"))
	wantInstances(1, "CreateAppCookieStickinessPolicy PolicyName=app CookieName=session", n.attach("app"))
	wantInstances(2, "CreateAppCookieStickinessPolicy PolicyName=unset CookieName=other", n.attach("unset"))
}

func TestSSLAndProxyPoliciesAffectTraffic(t *testing.T) {
	s := newELBSite(t)
	backend, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	defer backend.Close()
	go func() { // an echo server
		for c, err := backend.Accept(); err == nil; c, err = backend.Accept() {
			all, _ := io.ReadAll(c)
			c.Write(all)
			c.Close()
		}
	}()
	n := s.newNode(backend)
	want := func(version uint16, want string, requests ...string) {
		t.Helper()
		n.apply(requests...)
		c, err := tls.Dial("tcp", n.addr.String(),
			&tls.Config{InsecureSkipVerify: true, MinVersion: version, MaxVersion: version})
		got := fmt.Sprint(err)
		if err == nil {
			defer c.Close()
			fmt.Fprintln(c, "hello")
			c.CloseWrite()
			line, _ := bufio.NewReader(c).ReadString('\n')
			state := c.ConnectionState()
			got = tls.CipherSuiteName(state.CipherSuite) + " " + state.PeerCertificates[0].DNSNames[0] + " " + line
		}
		if !strings.Contains(got, want) {
			t.Errorf("after %q, the client sees %q, want %q", requests, got, want)
		}
	}
	want(tls.VersionTLS11, "old hello",
		"CreateLoadBalancerListeners"+listener("SSL", n.addr.Port, 81, s.certificate(s.Root, "old")))
	want(tls.VersionTLS11, "protocol version not supported", n.attach("ELBSecurityPolicy-TLS-1-2-2017-01"))
	want(tls.VersionTLS12, "AES_256_GCM_SHA384 old", policy("own", "SSLNegotiation", "Protocol-TLSv1.2=true",
		"ECDHE-ECDSA-AES256-GCM-SHA384=true", "RC4-MD5=false", "Protocol-SSLv3=false"), n.attach("own"))
	want(tls.VersionTLS12, "new hello",
		fmt.Sprint("SetLoadBalancerListenerSSLCertificate ", s.certificate(s.Root, "new"), " LoadBalancerPort=", n.addr.Port))
	want(tls.VersionTLS12, "PROXY TCP4 127.0.0.1 ", policy("proxy", "ProxyProtocol", "ProxyProtocol=true"),
		"SetLoadBalancerPoliciesForBackendServer InstancePort=81 PolicyNames.1=proxy")
}
