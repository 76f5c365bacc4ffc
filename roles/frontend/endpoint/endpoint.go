// Package endpoint serves the calls that instances make from inside a VPC: to its gateway and interface endpoints, and
// to AWS's own host names.
package endpoint

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"

	"eucad/api/policy"
	"eucad/api/s3"
	"eucad/api/service"
	"eucad/net/fabric"
	"eucad/net/guard"
	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/roles/frontend/runner"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Server serves the connections of instances to VPC endpoints. The instance's host accepts a
// connection, and relays it with its VPC and addresses. An endpoint serves only its own service,
// and only what its policy allows.
type Server struct {
	db       *store.DB
	dir      string
	region   string
	handler  *service.Handler // the front end's own
	server   *s3.Server
	conns    chan net.Conn
	policies endpointPolicies

	once  sync.Once // sets the rest, which gateway endpoints do not need
	api   *service.Handler
	certs *endpointCertificates
	names *awsNames
}

// New returns a server that passes calls on to api, and those of S3 to buckets.
func New(db *store.DB, cfg config.Config, api *service.Handler, buckets *s3.Server) *Server {
	return &Server{db: db, dir: cfg.Dir, region: cfg.Region, handler: api, server: buckets, conns: make(chan net.Conn)}
}

// A guestConn is a connection of an instance.
type guestConn struct {
	net.Conn
	vpc  string
	from netip.Addr
	to   netip.AddrPort // of an interface endpoint or the relay; zero for a gateway endpoint
	once sync.Once
	gone chan struct{} // is closed with it

	route relayRoute
}

// isRelayed reports whether the connection is to one of AWS's host names, rather than to a VPC endpoint.
func (c *guestConn) isRelayed() bool { return c.to.Addr() == fabric.APIRelay }

// RemoteAddr returns the private address of the instance, which policies ask for.
func (c *guestConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.from, 0))
}

// Close ends the connection.
func (c *guestConn) Close() error {
	c.once.Do(func() { close(c.gone) })
	return c.Conn.Close()
}

type guestKey struct{}

// ServeS3 serves a connection from an instance to the VPC endpoint at its local address, until the
// connection or ctx ends.
func (e *Server) ServeS3(ctx context.Context, c net.Conn, vpc string, from netip.Addr) {
	e.serveEndpoint(ctx, c, vpc, from, c.LocalAddr().String())
}

// serveEndpoint is ServeS3 with the endpoint's address and port. Hosts of the previous version have
// only gateway endpoints, and name none.
func (e *Server) serveEndpoint(ctx context.Context, c net.Conn, vpc string, from netip.Addr, to string) {
	g := &guestConn{Conn: c, vpc: vpc, from: from, gone: make(chan struct{})}
	defer g.Close()
	if at, err := netip.ParseAddrPort(to); err == nil && at.Addr() != fabric.S3 {
		e.once.Do(e.prepare)
		g.to = at
	}
	if c = g; g.to.Port() == 443 {
		c = tls.Server(g, &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: e.certificate})
	}
	select {
	case e.conns <- c:
	case <-ctx.Done():
		return
	}
	select {
	case <-g.gone:
	case <-ctx.Done():
	}
}

// Tasks returns the HTTP server of the connections, whose handler is within wrap.
func (e *Server) Tasks(wrap func(http.Handler) http.Handler) []runner.Task {
	return []runner.Task{{Name: "VPC endpoints", Run: func(ctx context.Context) error {
		s := guard.New().Server(wrap(e))
		s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
			if secure, ok := c.(*tls.Conn); ok {
				c = secure.NetConn()
			}
			return context.WithValue(ctx, guestKey{}, c)
		}
		return listen.Serve(ctx, s, listen.NewHanded(&net.TCPAddr{}, e.conns))
	}}}
}

// ServeHTTP answers a request of an instance.
func (e *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := r.Context().Value(guestKey{}).(*guestConn)
	if c.isRelayed() {
		e.names.ServeHTTP(w, r)
		return
	}
	by, n, err := e.find(r.Context(), c)
	if err != nil {
		http.Error(w, "the VPC endpoint cannot be looked up; try again", http.StatusServiceUnavailable)
		return
	}
	r = e.through(r, by)
	if by.IsGateway() {
		e.serveS3(w, r, cloud.S3Host(cloud.PrivateDomain(e.server.Region)))
	} else {
		e.serveInterface(w, r, by, n.Endpoint)
	}
}

// serveS3 answers a request for S3, which the instance knows by the name host.
func (e *Server) serveS3(w http.ResponseWriter, r *http.Request, host string) {
	server := *e.server
	server.Host = host
	server.ServeHTTP(w, r)
}

// maxEndpointPolicies limits the cache of compiled policies, which is emptied when it is full.
const maxEndpointPolicies = 1024

type endpointPolicies struct {
	mu     sync.Mutex
	byText map[string]*policy.Policy
}

// compile returns the policy of a document. One that cannot be read allows nothing.
func (c *endpointPolicies) compile(text string) *policy.Policy {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.byText[text]; p != nil {
		return p
	}
	p, err := policy.Load(text)
	if err != nil {
		p = new(policy.Policy)
	}
	if c.byText == nil || len(c.byText) >= maxEndpointPolicies {
		c.byText = map[string]*policy.Policy{}
	}
	c.byText[text] = p
	return p
}

// find returns the endpoint of a connection and, for an interface endpoint, the network interface.
// If there is none it returns the zero Endpoint, which allows nothing.
func (e *Server) find(ctx context.Context, c *guestConn) (by cloud.Endpoint, n cloud.Interface, err error) {
	err = e.db.Read(ctx, func(rx store.Rx) (err error) {
		if c.to.IsValid() {
			by, n, err = ec2.EndpointAt(ctx, rx, c.vpc, c.to.Addr())
		} else {
			by, _, err = ec2.EndpointFor(ctx, rx, c.vpc, c.from)
		}
		return err
	})
	return by, n, err
}

// HandleConnection takes a connection of an instance that the caller has.
func (e *Server) HandleConnection(w http.ResponseWriter, r *http.Request) {
	from, err := netip.ParseAddr(r.FormValue("from"))
	if err != nil {
		peer.ServeError(w, r, peer.Errorf(http.StatusBadRequest, peer.BadRequest, "invalid source IP address"))
		return
	}
	c, err := peer.Upgrade(w, r, plan.S3Protocol)
	if err != nil {
		peer.ServeError(w, r, err)
		return
	}
	e.serveEndpoint(r.Context(), c, r.FormValue("vpc"), from, r.FormValue("to"))
}

// NetConn is for net/stale.
func (c *guestConn) NetConn() net.Conn { return c.Conn }
