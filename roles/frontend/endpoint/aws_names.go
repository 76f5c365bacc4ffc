package endpoint

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/catalog"
	"eucad/api/service"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// awsNames serves the connections that instances make to AWS's host names, at fabric.APIRelay.
type awsNames struct {
	*Server
	handler *service.Handler
	hosts   []string // of all services
	s3Hosts []string
}

func newAWSNames(e *Server, api *service.Handler) *awsNames {
	a := &awsNames{Server: e, handler: new(*api), s3Hosts: cloud.AllServiceHosts("s3", e.region)}
	a.handler.S3 = http.HandlerFunc(a.serveBuckets)
	for _, name := range catalog.Names() {
		a.hosts = append(a.hosts, cloud.AllServiceHosts(name, e.region)...)
	}
	return a
}

// A relayRoute is what the store says about a connection to the relay.
type relayRoute struct {
	rev     uint64 // of the store
	on      bool
	gateway cloud.Endpoint // for S3, in the route table of the instance's subnet; may be zero
}

// refresh brings c.route up to date. The requests of a connection come one at a time.
func (a *awsNames) refresh(ctx context.Context, c *guestConn) error {
	route := relayRoute{rev: a.db.Rev()}
	if c.route.on && c.route.rev == route.rev {
		return nil
	}
	return a.db.Read(ctx, func(rx store.Rx) error {
		v, _, err := ec2.Vpcs.Find(ctx, rx, c.vpc)
		if err != nil {
			return err
		}
		route.on = v.AWSNames.On()
		if route.gateway, _, err = ec2.EndpointFor(ctx, rx, c.vpc, c.from); err == nil {
			c.route = route
		}
		return err
	})
}

// ServeHTTP answers a request of an instance.
func (a *awsNames) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := r.Context().Value(guestKey{}).(*guestConn)
	if err := a.refresh(r.Context(), c); err != nil {
		http.Error(w, "the VPC cannot be looked up; try again", http.StatusServiceUnavailable)
		return
	}
	if !c.route.on {
		w.Header().Set("Connection", "close")
		http.Error(w, "AWS's host names are turned off in this VPC", http.StatusMisdirectedRequest)
		return
	}
	// An endpoint without an ID sets no aws:SourceVpce, and keeps the private address out of aws:SourceIp.
	r = a.through(r, cloud.Endpoint{VpcID: c.vpc, Policy: cloud.AnyEndpointPolicy})
	if s3Host(r.Host, a.s3Hosts) != "" {
		a.serveBuckets(w, r)
	} else {
		a.handler.ServeHTTP(w, r)
	}
}

// serveBuckets answers for S3. As on AWS, a subnet's gateway endpoint carries all of its requests.
func (a *awsNames) serveBuckets(w http.ResponseWriter, r *http.Request) {
	if gateway := r.Context().Value(guestKey{}).(*guestConn).route.gateway; gateway.ID != "" {
		r = a.through(r, gateway)
	}
	a.serveS3(w, r, s3Host(r.Host, a.s3Hosts))
}

// through marks a request as having come through an endpoint.
func (e *Server) through(r *http.Request, by cloud.Endpoint) *http.Request {
	return r.WithContext(authz.WithEndpoint(r.Context(), &authz.Endpoint{VpcID: by.VpcID, Account: by.AccountID,
		Source: authz.Source{Name: by.ID, Policy: e.policies.compile(by.Policy)}}))
}

// authorityOf returns the guests' CA, or false if the VPC does not use AWS's host names.
func (a *awsNames) authorityOf(ctx context.Context, vpc string) (ca authority.State, ok bool, err error) {
	err = a.db.Read(ctx, func(rx store.Rx) error {
		v, _, err := ec2.Vpcs.Find(ctx, rx, vpc)
		if err == nil && v.AWSNames.On() {
			ca, ok, err = ec2.GuestCA(ctx, rx)
		}
		return err
	})
	return ca, ok, err
}

// certificateFor returns a certificate from the guests' CA. For an interface endpoint it returns nil if the name or
// the VPC is not that CA's.
func (a *awsNames) certificateFor(ctx context.Context, c *guestConn, name string) (*tls.Certificate, error) {
	if name = strings.ToLower(name); !slices.Contains(a.hosts, name) {
		name = "*." + s3Host(name, a.s3Hosts)
	}
	ca, ok, err := a.authorityOf(ctx, c.vpc)
	switch {
	case err != nil:
		return nil, err
	case ok && slices.Contains(a.hosts, name):
		return a.certs.issue(peer.FixedCA(ca), []string{name})
	case c.isRelayed():
		return nil, fmt.Errorf("the client asks for a host name that is not served in %s", c.vpc)
	}
	return nil, nil
}
