package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"eucad/api/rds/rdstest"
	"eucad/roles/config"
)

const masterPassword = "the-m4ster's-password"

var enginePacks = map[string]string{"postgres": "postgres17", "mysql": "mysql8.0"}

// A databaseCloud has the packs of an engine, and clients outside its VPCs.
type databaseCloud struct {
	*machine
	dir        []string // the option with which commands find the state directory
	dial       func(ctx context.Context, network, address string) (net.Conn, error)
	nameServer string
	engine     string
	group      string // lets anybody connect
}

// newDatabaseHost returns a cloud of one host with the defaults of scripts/up.
func newDatabaseHost(t testing.TB, engine string, flags ...string) (*databaseCloud, *host) {
	t.Helper()
	h := newHost(t, append([]string{"--aws-names", config.DefaultAWSNames, "--region", config.DefaultRegion,
		"--zones", strconv.Itoa(config.DefaultZones)}, flags...)...)
	c := databaseCloudOn(h, engine)
	c.prepare()
	return c, h
}

func databaseCloudOn(h *host, engine string) *databaseCloud {
	return &databaseCloud{machine: &h.machine, dir: []string{"--dir", h.dir}, nameServer: "127.0.0.153:53", engine: engine,
		dial: h.httpClient().Transport.(*http.Transport).DialContext}
}

func (c *databaseCloud) prepare() {
	c.t.Helper()
	c.operate("pack", "import", packFile(c.t, "base"), packFile(c.t, enginePacks[c.engine]))
	c.group = c.text("ec2 create-security-group --group-name db --description db --query GroupId")
	c.text("ec2 authorize-security-group-ingress --protocol tcp --port 1150-65535 --cidr 0.0.0.0/0 --group-id", c.group)
}

// operate runs a command of eucad.
func (c *databaseCloud) operate(args ...string) string {
	c.t.Helper()
	return c.ok(c.eucad, slices.Concat(args, c.dir)...)
}

// A database is a DB instance, or one endpoint of a cluster.
type database struct {
	*databaseCloud
	name, host string
	port       uint16
	login      rdstest.Login
}

func (c *databaseCloud) reachable() string {
	return " --db-instance-class db.t3.micro --publicly-accessible --vpc-security-group-ids " + c.group
}

// begin creates an instance, and does not wait for it.
func (c *databaseCloud) begin(name string, flags ...string) {
	c.t.Helper()
	c.text("rds create-db-instance --db-instance-identifier "+name+" --engine "+c.engine+" --allocated-storage 20 "+
		"--db-name shop --master-username owner --master-user-password "+masterPassword+c.reachable(), flags...)
}

func (c *databaseCloud) create(name string, flags ...string) *database {
	c.t.Helper()
	c.begin(name, flags...)
	return c.available(name)
}

func (c *databaseCloud) describe(name, query string) string {
	c.t.Helper()
	return c.text("rds describe-db-instances --db-instance-identifier "+name+" --query", "DBInstances[0]."+query)
}

// becomes waits for a status, and gives up at one that means a failure.
func (c *databaseCloud) becomes(name, want string) {
	c.t.Helper()
	start := time.Now()
	c.eventually(name+" is "+want, func() error {
		got := c.describe(name, "DBInstanceStatus")
		if got != want && (got == "failed" || strings.HasPrefix(got, "incompatible") || strings.HasPrefix(got, "insuff")) {
			c.t.Fatalf("%s is %s:\n%s", name, got, c.events(name))
		}
		if got != want {
			return fmt.Errorf("it is %s:\n%s", got, c.events(name))
		}
		return nil
	})
	c.t.Logf("%s is %s after %s", name, want, time.Since(start).Round(time.Second/10))
}

func (c *databaseCloud) available(name string) *database {
	c.t.Helper()
	c.becomes(name, "available")
	host, port, _ := strings.Cut(c.describe(name, "Endpoint.[Address,Port]"), "\t")
	n, _ := strconv.Atoi(port)
	return c.at(name, host, uint16(n))
}

// at returns a client that verifies the server's certificate and name.
func (c *databaseCloud) at(name, host string, port uint16) *database {
	c.t.Helper()
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(c.operate("ca", "export", "guests"))) {
		c.t.Fatal("the guests' CA has no certificate")
	}
	return &database{c, name, host, port, rdstest.Login{Engine: c.engine, User: "owner", Password: masterPassword,
		Database: "shop", Dial: c.dial, TLS: &tls.Config{RootCAs: roots, ServerName: host}}}
}

// events returns the messages about an instance, one on each line.
func (c *databaseCloud) events(name string) string {
	c.t.Helper()
	return c.text("rds describe-events --source-type db-instance --source-identifier "+name+" --query",
		"Events[].[Date,Message]")
}

func (d *database) awaitEvent(words string) {
	d.t.Helper()
	d.eventually("an event says "+words, func() error {
		if events := d.events(d.name); !strings.Contains(events, words) {
			return errors.New(events)
		}
		return nil
	})
}

// resolve asks the cloud's public name server.
func (d *database) resolve(ctx context.Context) (to netip.AddrPort, _ error) {
	conn, err := d.dial(ctx, "udp", d.nameServer)
	if err != nil {
		return to, err
	}
	defer conn.Close()
	answer, _, err := new(dns.Client).ExchangeWithConnContext(ctx, new(dns.Msg).SetQuestion(d.host+".", dns.TypeA),
		&dns.Conn{Conn: conn})
	if err != nil {
		return to, err
	}
	for _, rr := range answer.Answer {
		if a, ok := rr.(*dns.A); ok {
			return netip.AddrPortFrom(netip.MustParseAddr(a.A.String()), d.port), nil
		}
	}
	return to, fmt.Errorf("%s has no address: %s", d.host, dns.RcodeToString[answer.Rcode])
}

func (d *database) tryConnect(limit time.Duration) (*rdstest.Conn, error) {
	ctx, cancel := context.WithTimeout(d.t.Context(), limit)
	defer cancel()
	to, err := d.resolve(ctx)
	if err != nil {
		return nil, err
	}
	return d.login.Connect(ctx, to)
}

// connect returns a session that the caller closes.
func (d *database) connect() (c *rdstest.Conn) {
	d.t.Helper()
	d.eventually(d.name+" admits a client", func() (err error) {
		c, err = d.tryConnect(20 * time.Second)
		return err
	})
	return c
}

// sql runs statements in one session, and returns the last one's first column, separated by spaces.
func (d *database) sql(statements ...string) string {
	d.t.Helper()
	c := d.connect()
	defer c.Close()
	var column []string
	for _, statement := range statements {
		ctx, cancel := context.WithTimeout(d.t.Context(), patience)
		var err error
		column, err = c.Query(ctx, statement)
		if cancel(); err != nil {
			d.t.Fatalf("%s: %.200s: %v", d.name, statement, err)
		}
	}
	return strings.Join(column, " ")
}

func (d *database) is(statement, want string) {
	d.t.Helper()
	if got := d.sql(statement); got != want {
		d.t.Errorf("%s: %s = %q, want %q", d.name, statement, got, want)
	}
}

// either returns the text for the cloud's engine.
func (c *databaseCloud) either(postgres, mysql string) string {
	if c.engine == "mysql" {
		return mysql
	}
	return postgres
}

// record starts clients that commit until the test checks their history.
func (d *database) record() *rdstest.History {
	d.t.Helper()
	d.sql(rdstest.Tables...)
	h := rdstest.Record(d.t.Context(), d.login, d.resolve)
	d.t.Cleanup(h.Stop)
	d.commitsAfter(h, time.Now())
	return h
}

// commitsAfter returns how long after a time the clients could commit again.
func (d *database) commitsAfter(h *rdstest.History, t time.Time) (outage time.Duration) {
	d.t.Helper()
	d.eventually("a client commits", func() error {
		c, ok := h.FirstAfter(t)
		if !ok {
			return errors.New("none has")
		}
		outage = c.End.Sub(t).Round(time.Second / 10)
		return nil
	})
	return outage
}

func (d *database) verify(h *rdstest.History) {
	d.t.Helper()
	if err := h.Check(d.t.Context()); err != nil {
		d.t.Errorf("%v\n%s", err, d.events(d.name))
	}
	d.t.Logf("%d commits were acknowledged", len(h.Commits()))
}

// inSync waits until the standby has caught up after all that has happened.
func (d *database) inSync() {
	d.t.Helper()
	d.eventually("the standby has every commit", func() error {
		events := d.events(d.name)
		if at := strings.LastIndex(events, "has every commit"); at < 0 || strings.Contains(events[at:], "Failover") ||
			strings.Contains(events[at:], "does not answer") {
			return errors.New(events)
		}
		return nil
	})
}

// primaryInterface returns a field of the interface to which the name leads.
func (d *database) primaryInterface(field string) string {
	d.t.Helper()
	to, err := d.resolve(d.t.Context())
	if err != nil {
		d.t.Fatal(err)
	}
	return d.text("ec2 describe-network-interfaces --query NetworkInterfaces[0]."+field+" --filters",
		"Name=association.public-ip,Values="+to.Addr().String())
}

func forEachEngine(t *testing.T, test func(t *testing.T, engine string)) {
	for _, engine := range []string{"postgres", "mysql"} {
		t.Run(engine, func(t *testing.T) { test(t, engine) })
	}
}
