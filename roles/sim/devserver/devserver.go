// Package devserver is eucad sim: a simulated cloud for developing and testing AWS clients.
//
// It runs the production front end on the hosts of package sim, and adds what a test suite needs: well-known keys,
// placeholder images, and a control API that injects failures. The Server owns the sockets, so a reset replaces the
// whole cloud behind them while clients keep their connections.
package devserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/roles/sim"
)

const (
	// Key is the well-known access key ID, and its secret.
	Key = "test"

	accountID = "123456789012" // as in AWS's examples and in moto
)

// Options describe a simulator.
type Options struct {
	// Config has the addresses, the policy and Sim. Dir may be "" for a temporary directory, and Region for that of Dir.
	config.Config

	NodeCPUs, NodeMemoryGiB int
	AllowRemote             bool // permits addresses other than loopback
	CDK                     bool // bootstraps the account for the AWS CDK, also after a reset
	RunFunctions            bool // runs the handlers of Lambda functions as local processes
}

// Info is what clients need to know.
type Info struct {
	admin.Credentials
	Dir       string `json:"dir"`
	Temporary bool   `json:"temporary"` // Dir is deleted when the simulator exits
}

// A Server is a running simulator.
type Server struct {
	opt       Options
	temporary bool
	zones     []string
	listeners *listen.Listeners
	fail      context.CancelCauseFunc

	control sync.Mutex   // held by each call of the control API
	mu      sync.RWMutex // read by each request, and written, under control, to replace current
	current *generation  // nil after a failed reset
}

// Run starts a simulator, calls use, and stops the simulator when use returns. The end of ctx does not stop it, so
// that an interrupted client can still clean up. The context of use also ends if the simulator fails.
func Run(ctx context.Context, o Options, use func(context.Context, *Server) error) (err error) {
	if err := o.resolveAddresses(); err != nil {
		return err
	}
	temporary := o.Dir == ""
	release, err := o.claimDir(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	s := &Server{opt: o, temporary: temporary}
	if s.zones, err = sim.Zones(o.Region, o.Sim.Zones); err != nil {
		return err
	}
	if err := s.checkStore(); err != nil {
		return err
	}
	if err := s.listen(ctx); err != nil {
		return err
	}
	defer s.listeners.Close()

	serving, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	s.fail = stop
	if s.current, err = s.start(serving); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var served sync.WaitGroup
	served.Go(func() {
		defer cancel()
		stop(s.listeners.Serve(serving, s.withControl(s.route(func(g *generation) http.Handler { return g.api })),
			s.route(func(g *generation) http.Handler { return g.console }),
			s.route(func(g *generation) http.Handler { return g.admin })))
	})
	err = errors.Join(use(ctx, s), context.Cause(serving))
	s.control.Lock()
	err = errors.Join(err, s.replace(func() (*generation, error) { return nil, nil }))
	s.control.Unlock()
	stop(nil)
	served.Wait()
	return err
}

// resolveAddresses replaces host names with addresses, so that what is checked is what is listened on.
func (o *Options) resolveAddresses() error {
	resolve := func(flag string, address *string) error {
		a, err := net.ResolveTCPAddr("tcp", *address)
		if err != nil {
			return fmt.Errorf("%s must be HOST:PORT, such as 127.0.0.1:8773: %w", flag, err)
		}
		if !a.IP.IsLoopback() && !o.AllowRemote {
			return fmt.Errorf("%s %s is not a loopback address, and anyone who reaches the simulator controls it with "+
				"the keys test/test; use 127.0.0.1, or add --allow-remote", flag, *address)
		}
		*address = a.String()
		return nil
	}
	if err := resolve("--listen", &o.Listen); err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(o.Listen)
	consolePort := "0" // so that several simulators can run side by side
	if port == "8773" {
		consolePort = "8780"
	}
	o.Console = cmp.Or(o.Console, net.JoinHostPort(host, consolePort))
	return resolve("--console", &o.Console)
}

func (s *Server) listen(ctx context.Context) (err error) {
	s.opt.InsecureHTTP = true // TLS would protect nothing: the keys are public
	if s.listeners, err = listen.Listen(ctx, s.opt.Config, listen.Sources{}); err != nil {
		return fmt.Errorf("%w; if another program has the port, try --listen 127.0.0.1:0", err)
	}
	api, console := s.listeners.Ports()
	s.opt.Endpoint = cmp.Or(s.opt.Endpoint, localURL(s.opt.Listen, api)+"/")
	s.opt.ConsoleURL = localURL(s.opt.Console, console)
	return nil
}

// localURL prefers loopback to the host's name, which in a container means nothing to clients.
func localURL(address string, port int) string {
	host, _, _ := net.SplitHostPort(address)
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return "http://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// Info returns the settings for clients.
func (s *Server) Info() Info {
	return Info{Dir: s.opt.Dir, Temporary: s.temporary, Credentials: admin.Credentials{Account: accountID, Name: "admin",
		AccessKeyID: Key, SecretAccessKey: Key, Region: s.opt.Region, Endpoint: s.opt.Endpoint}}
}

// LoginLink returns a one-time link that logs an operator in to the console.
func (s *Server) LoginLink(ctx context.Context) (link admin.LoginLink, err error) {
	err = admin.NewClient(s.opt.Dir).Call(ctx, "POST", "/login-links", &link)
	return link, err
}

// checkRegion refuses requests for other regions, which would otherwise see this one's resources. Clients sign for
// the global services in a region of their own choice, and S3's buckets are global too.
func (s *Server) checkRegion(region, service string) (problem string) {
	if region == s.opt.Region || service == "iam" || service == "sts" || service == "ce" || service == "route53" {
		return ""
	}
	return fmt.Sprintf("This simulator serves only %s; start another with: eucad sim --region %s", s.opt.Region, region)
}
