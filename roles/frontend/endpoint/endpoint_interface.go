package endpoint

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"

	"eucad/api/authz"
	"eucad/api/catalog"
	"eucad/api/policy"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/roles/frontend/listen"
	"eucad/roles/peer"
	"eucad/store/cloud"
)

// endpointCAPath is where an instance downloads the CA that signs the certificates of interface
// endpoints. No public CA would sign for amazonaws.com.
const endpointCAPath = "/.well-known/eucad/ca.pem"

// endpointServiceKey is the context key of the service that a request's interface endpoint is for.
type endpointServiceKey struct{}

// prepare makes what interface endpoints need: the API with one more check, and certificates.
// Calls between services use the front end's own handler, and so are not subject to that check.
func (e *Server) prepare() {
	api := e.handler
	e.certs = &endpointCertificates{dir: e.dir}
	e.names = newAWSNames(e, api)
	e.api = new(*api)
	e.api.S3 = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // the endpoint is for another service
		closed := *authz.EndpointOf(r.Context())
		closed.Policy = new(policy.Policy)
		e.server.ServeHTTP(w, r.WithContext(authz.WithEndpoint(r.Context(), &closed)))
	})
	e.api.Admit = func(ctx context.Context, r *query.Request) error {
		if err := checkEndpointService(ctx, r); err != nil {
			return err
		}
		return api.Admit(ctx, r)
	}
}

// checkEndpointService refuses a call to another service than that of its interface endpoint.
func checkEndpointService(ctx context.Context, r *query.Request) error {
	service := ctx.Value(endpointServiceKey{}).(string)
	if r.Service == catalog.EndpointAPI(service) {
		return nil
	}
	const format = "User: %s is not authorized to perform: %s:%s because the VPC endpoint %s is for %s"
	args := []any{authz.From(ctx).Name(), r.Service, r.Action, authz.EndpointOf(ctx).Name, service}
	if r.Service == "ec2" {
		return cloud.Faultf("UnauthorizedOperation", format, args...)
	}
	return cloud.Faultf("AccessDenied", format, args...)
}

// serveInterface answers a request to an interface endpoint that has these DNS names.
func (e *Server) serveInterface(w http.ResponseWriter, r *http.Request, by cloud.Endpoint, dns *cloud.EndpointDNS) {
	switch {
	case r.Method == http.MethodGet && r.RequestURI == endpointCAPath && r.Header.Get("Authorization") == "":
		ca, err := e.certs.authority()
		guests, hasGuests, guestsErr := e.names.authorityOf(r.Context(), by.VpcID)
		if err != nil || guestsErr != nil {
			http.Error(w, "the CA certificate cannot be read", http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "application/x-pem-file")
		w.Write(ca.PEM())
		if hasGuests {
			w.Write(peer.FixedCA(guests).PEM())
		}
	case by.Service == "s3":
		e.serveS3(w, r, s3Host(r.Host, append(dns.All(), e.names.s3Hosts...)))
	case by.Unserved && protocol.IsS3(r): // such as docker pull; the API answers SDKs in their own protocol
		http.Error(w, "This cloud does not serve "+by.Service+". To reach AWS, turn off private DNS for "+by.ID+".",
			http.StatusNotImplemented)
	default:
		e.api.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), endpointServiceKey{}, by.Service)))
	}
}

// s3Host returns the part of a request's host that names S3, so that what precedes it is a bucket.
// That is the longest domain of the wildcard names.
func s3Host(host string, names []string) (longest string) {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = "." + strings.ToLower(host)
	for _, name := range names {
		if domain, ok := strings.CutPrefix(name, "*."); ok && len(domain) > len(longest) &&
			strings.HasSuffix(host, "."+domain) {
			longest = domain
		}
	}
	return longest
}

// certificate returns the certificate of the interface that a connection is to.
func (e *Server) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c := hello.Conn.(*guestConn)
	if cert, err := e.names.certificateFor(hello.Context(), c, hello.ServerName); cert != nil || err != nil {
		return cert, err
	}
	by, n, err := e.find(hello.Context(), c)
	if err != nil {
		return nil, err
	}
	if by.IsGateway() {
		return nil, errors.New("the VPC endpoint no longer exists")
	}
	if by.Unserved {
		return e.unservedCertificate(hello, by, n.Endpoint)
	}
	// The service's own names are there even without private DNS, for those who run their own DNS.
	names := append(cloud.AllServiceHosts(by.Service, e.region), n.Endpoint.Names...)
	return e.certs.get(append(names, c.to.Addr().String()))
}

// unservedCertificate prefers the CA that guests trust, or a TLS error would hide that the service is missing.
func (e *Server) unservedCertificate(
	hello *tls.ClientHelloInfo, by cloud.Endpoint, dns *cloud.EndpointDNS,
) (*tls.Certificate, error) {
	names := append(cloud.ServiceHosts(by.Service, e.region), dns.Names...)
	switch ca, ok, err := e.names.authorityOf(hello.Context(), by.VpcID); {
	case err != nil:
		return nil, err
	case ok:
		return e.names.certs.issue(peer.FixedCA(ca), names)
	}
	return e.certs.get(names)
}

// maxEndpointCertificates limits the cache of certificates, which is emptied when it is full.
const maxEndpointCertificates = 1024

// endpointCertificates are signed by the API's own CA, which is made when it is first needed.
type endpointCertificates struct {
	dir string

	mu   sync.Mutex
	ca   *peer.CA
	made map[string]*tls.Certificate // by their names
}

func (c *endpointCertificates) authority() (_ *peer.CA, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ca == nil {
		if c.ca, err = peer.OpenAPICA(c.dir); err != nil {
			slog.Error("cannot open the CA for interface endpoints", "dir", c.dir, "err", err)
		}
	}
	return c.ca, err
}

func (c *endpointCertificates) get(names []string) (*tls.Certificate, error) {
	ca, err := c.authority()
	if err != nil {
		return nil, err
	}
	return c.issue(ca, names)
}

// issue is get for any CA.
func (c *endpointCertificates) issue(ca *peer.CA, names []string) (*tls.Certificate, error) {
	key := strings.Join(names, " ")
	c.mu.Lock()
	defer c.mu.Unlock()
	if cert := c.made[key]; ca.Fresh(cert) {
		return cert, nil
	}
	cert, err := ca.Server(names, listen.OwnLife)
	if err != nil {
		return nil, err
	}
	if c.made == nil || len(c.made) >= maxEndpointCertificates {
		c.made = map[string]*tls.Certificate{}
	}
	c.made[key] = cert
	return cert, nil
}
