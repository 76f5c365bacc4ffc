package model

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// inOwnNetwork reports whether this process has a network namespace for the test. If not, it runs the test in one.
func inOwnNetwork(t *testing.T) bool {
	const variable = "EUCAD_TEST_OWN_NETWORK"
	if os.Getenv(variable) == t.Name() {
		return true
	}
	if _, err := exec.LookPath("nft"); err != nil || os.Geteuid() != 0 {
		tier.Missing(t, "dropping packets needs root and nftables")
	}
	t.Parallel()
	binary, err := testBinary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", `ip link set lo up && exec "$0" -test.v -test.run "^$1\$"`, os.Args[0], t.Name())
	cmd.Env = append(os.Environ(), variable+"="+t.Name(), "EUCAD_BINARY="+binary)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil || !bytes.Contains(out, []byte("--- PASS")) {
		t.Errorf("the test did not pass in its namespace: %v", err)
	}
	return false
}

// dropPackets drops the packets to and from some TCP ports of an address. It needs inOwnNetwork.
func dropPackets(t testing.TB, address, ports string) (heal func()) {
	nft := func(script string) {
		if out, err := exec.Command("nft", script).CombinedOutput(); err != nil {
			t.Fatalf("nft: %v\n%s", err, out)
		}
	}
	nft(fmt.Sprintf(`table ip outage { chain input { type filter hook input priority 0;
		ip daddr %s tcp dport { %s } drop; ip saddr %[1]s tcp sport { %[2]s } drop; }; }`, address, ports))
	return func() { nft("delete table ip outage") }
}

// freeze returns when all threads of a process have stopped.
func (c *cloud) freeze(p *process) (thaw func()) {
	c.must(p.cmd.Process.Signal(syscall.SIGSTOP))
	c.await(p.name+" is frozen", func() error {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.cmd.Process.Pid))
		for _, name := range threads {
			if stat, _ := os.ReadFile(name); !bytes.Contains(stat, []byte(") T ")) {
				return fmt.Errorf("%s is %s", name, stat)
			}
		}
		return err
	})
	return func() { c.must(p.cmd.Process.Signal(syscall.SIGCONT)) }
}

// A frontEndPair is a leader and a standby without nodes. Each reaches the database at its own address, and the
// external S3 backend through its own gateway.
type frontEndPair struct {
	*threeHosts
	database *postgres.Database
	election *postgres.Election
	gateways []*httptest.Server
}

func newFrontEndPair(t *testing.T) *frontEndPair {
	c := &frontEndPair{threeHosts: newThreeHosts(t)}
	c.hosts = c.hosts[:2]
	urls := pgtest.TCPURLs(t, c.address(0), c.address(1), c.address(2))
	db, err := postgres.Parse(urls[2], "")
	c.must(err)
	c.database, c.election = db, db.Election()
	t.Cleanup(c.election.Close)
	for n, p := range c.hosts {
		backend, err := url.Parse(strings.TrimPrefix(p.env[0], "AWS_ENDPOINT_URL_S3="))
		c.must(err)
		proxy := httputil.NewSingleHostReverseProxy(backend)
		proxy.ErrorLog = log.New(io.Discard, "", 0) // it would log each abandoned call
		gateway := httptest.NewServer(proxy)
		t.Cleanup(gateway.Close)
		c.gateways = append(c.gateways, gateway)
		p.env = append(slices.Clone(p.env), "AWS_ENDPOINT_URL_S3="+gateway.URL)
		p.args = []string{"--role", "frontend", "--objects", "s3://far/cloud", "--database", urls[n],
			"--listen", c.address(n) + ":18773", "--peer-listen", c.address(n) + ":18774"}
		if n > 0 {
			c.must(os.WriteFile(c.path("token"), []byte(c.eucad("token", "create", "--role", "frontend")), 0o600))
			p.args = append(p.args, "--join", c.address(0)+":18774", "--token", c.path("token"))
		}
		c.start(p)
		c.await("a front end leads", func() error { _, err := c.try("account", "list"); return err })
	}
	c.admin = c.account("admin")
	c.admin.call("s3", "PUT", "/bucket", nil)
	return c
}

func (c *frontEndPair) address(n int) string { return fmt.Sprint(c.subnet, n+1) }

// leader returns the index of the host that the database names, and its term.
func (c *frontEndPair) leader() (n int, term int64) {
	c.await("the database names a leader", func() error {
		l, err := c.election.Leader(c.t.Context())
		if n, term = slices.IndexFunc(c.hosts, func(p *process) bool { return p.name == l.Holder }), l.Term; n < 0 {
			return fmt.Errorf("%+v, %v", l, err)
		}
		return nil
	})
	return n, term
}

func TestLeaderLosesExternalBackend(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newFrontEndPair(t)
	content := pattern(1, 1<<20)
	c.admin.call("s3", "PUT", "/bucket/large", content)
	leader, _ := c.leader()
	c.gateways[leader].Close()
	c.await("large objects work again", func() error {
		_, err := c.through(leader).rest("s3", "PUT", "/bucket/new", pattern(2, 1<<20))
		return err
	})
	for n := range c.hosts {
		c.through(n).wantObjectData("/bucket/large", content)
	}
	c.await("the list has the cause", func() error {
		if list := c.eucad("frontend", "list"); !strings.Contains(list, "cannot reach the external S3 backend") {
			return fmt.Errorf("it is:\n%s", list)
		}
		return nil
	})
}

// The server must end these sessions by itself, because it never gets the client's goodbye.
func TestOutageLeavesNoDatabaseSessions(t *testing.T) {
	tier.Require(t, tier.Postgres)
	if !inOwnNetwork(t) {
		return
	}
	c := newCloud(t)
	urls := pgtest.TCPURLs(t, "127.0.0.2", "127.0.0.3")
	c.front.args = append(c.front.args, "--database", urls[0])
	c.start(c.front)
	answers := func() error { _, err := c.try("account", "list"); return err }
	c.await("the front end leads", answers)
	db, err := postgres.Parse(urls[1], "")
	c.must(err)
	conn, err := db.Connect(t.Context(), postgres.Control)
	c.must(err)
	defer conn.Close()
	sessions := func() (n int) {
		c.must(conn.Row(`SELECT count(*) - 1 FROM pg_stat_activity WHERE datname = current_database()`).Scan(&n))
		return n
	}
	if n := sessions(); n == 0 || n > 26 {
		t.Errorf("the leader has %d sessions; the manual says up to 26", n)
	}
	heal := dropPackets(t, "127.0.0.2", "5432")
	c.await("the server has ended all sessions", func() error {
		if n := sessions(); n > 0 {
			return fmt.Errorf("%d are left", n)
		}
		return nil
	})
	heal()
	c.await("the front end leads again", answers)
}
