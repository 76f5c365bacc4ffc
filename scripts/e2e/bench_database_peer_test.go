package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/api/rds/rdstest"
	"eucad/hyper/control"
)

const (
	// Debian 12's Patroni and pgBackRest know no later PostgreSQL.
	benchPostgres = "15"

	peerPassword = "the-peers-password"
)

// A databaseBench is a cloud with databases, and with instances of the same size in which their peers run.
type databaseBench struct {
	*databaseCloud
	h          *host
	image, key string
	script     string // defines the functions of database-peer.sh
}

func newDatabaseBench(b *testing.B, engine string) *databaseBench {
	postgres, mysql := packFile(b, "postgres"+benchPostgres), packFile(b, enginePacks["mysql"])
	c, h := newDatabaseHost(b, engine, "--cpu-overcommit", "8") // five guests must fit on two cores
	c.operate("pack", "import", postgres)
	d := &databaseBench{databaseCloud: c, h: h}
	d.key, _ = c.access(h.Dir)
	c.text("ec2 authorize-security-group-ingress --protocol tcp --port 22 --cidr 0.0.0.0/0 --group-id", c.group)

	// Emulated service guests are faster for lacking two features of the CPU, so the peers do without them too.
	cmdline, tunables := control.Cmdline, ""
	if strings.Contains(h.ok("virsh", "domcapabilities"), "<domain>qemu</domain>") {
		cmdline, tunables = cmdline+" no5lvl clearcpuid=erms", "glibc.cpu.hwcaps=-ERMS"
	}
	file := filepath.Join(h.Dir, "peers.qcow2")
	out, err := exec.Command("../image/database-peers", "--append", cmdline, postgres, mysql, file).CombinedOutput()
	if err != nil {
		b.Fatalf("build the peers' guest: %v\n%s", err, out)
	}
	d.image = c.operate("image", "import", "--name", "peers", file)
	d.script = fileText(b, "testdata/database-peer.sh") + "password=" + peerPassword + " tunables=" + tunables + "\n"
	return d
}

// A benchClient is how a benchmark reaches either side.
type benchClient struct {
	t       testing.TB
	login   rdstest.Login
	resolve rdstest.Resolver
}

// poll is tier.Wait for what is being timed: it is late by at most a fiftieth, and a tenth of a second.
func poll(t testing.TB, what string, try func() error) {
	t.Helper()
	for start := time.Now(); ; time.Sleep(100*time.Millisecond + time.Since(start)/50) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(start) > patience {
			t.Fatalf("%s: not within %s: %v", what, patience, err)
		}
	}
}

// sql runs statements as soon as the server admits a client, and returns the last one's first column.
func (c benchClient) sql(statements ...string) string {
	c.t.Helper()
	login := c.login
	login.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond) // or TCP would back off while the guest boots
		defer cancel()
		return c.login.Dial(ctx, network, address)
	}
	var conn *rdstest.Conn
	poll(c.t, "the server admits a client", func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
		defer cancel()
		to, err := c.resolve(ctx)
		if err == nil {
			conn, err = login.Connect(ctx, to)
		}
		return err
	})
	defer conn.Close()
	var column []string
	for _, statement := range statements {
		var err error
		if column, err = conn.Query(c.t.Context(), statement); err != nil {
			c.t.Fatalf("%.200s: %v", statement, err)
		}
	}
	return strings.Join(column, " ")
}

func clientOf(d *database) benchClient { return benchClient{d.t, d.login, d.resolve} }

// endpoint returns a client of an instance as soon as the API names its address.
func (d *databaseBench) endpoint(name string) benchClient {
	var host string
	var port uint16
	poll(d.t, name+" has an endpoint", func() error {
		_, err := fmt.Sscan(d.describe(name, "Endpoint.[Address,Port]"), &host, &port)
		return err
	})
	return clientOf(d.at(name, host, port))
}

func (d *databaseBench) createPostgres(name string, flags ...string) *database {
	return d.create(name, append(flags, "--engine-version", benchPostgres)...)
}

// remove deletes an instance, and waits until that takes no more CPU time.
func (d *databaseBench) remove(name string) {
	d.becomes(name, "available")
	d.text("rds delete-db-instance --skip-final-snapshot --db-instance-identifier", name)
	d.eventually(name+" is gone", func() error {
		if d.text("rds describe-db-instances --query", "DBInstances[?DBInstanceIdentifier=='"+name+"'].Engine") != "" {
			return errors.New("it is listed")
		}
		return nil
	})
}

// A databasePeer is an instance like a db.t3.micro, with two volumes like a database's.
type databasePeer struct {
	guest
	benchClient
	script string
}

// launchPeer has the guest make a call of database-peer.sh when it boots. It does not wait for that.
func (d *databaseBench) launchPeer(call string) *databasePeer {
	const volume = ",Ebs={VolumeType=gp3,VolumeSize=20,DeleteOnTermination=true}"
	id := d.text("ec2 run-instances --instance-type t3.micro --key-name mine --query Instances[0].InstanceId --image-id "+
		d.image+" --security-group-ids "+d.group+" --block-device-mappings DeviceName=/dev/sdf"+volume+
		" DeviceName=/dev/sdg"+volume, "--user-data", d.script+call)
	p := &databasePeer{script: d.script}
	var address netip.Addr
	poll(d.t, id+" has a public address", func() (err error) {
		p.guest = d.guest(id, d.key)
		address, err = netip.ParseAddr(p.public)
		return err
	})
	port := map[string]uint16{"postgres": 5432, "mysql": 3306}[d.engine]
	p.benchClient = benchClient{d.t, rdstest.Login{Engine: d.engine, User: "owner", Password: peerPassword,
		Database: "shop", Dial: d.dial, TLS: &tls.Config{InsecureSkipVerify: true}},
		func(context.Context) (netip.AddrPort, error) { return netip.AddrPortFrom(address, port), nil }}
	return p
}

// bootPeer returns a guest that runs nothing yet.
func (d *databaseBench) bootPeer() *databasePeer {
	p := d.launchPeer("")
	p.up()
	return p
}

// call runs a function of database-peer.sh.
func (p *databasePeer) call(line string) string {
	p.t.Helper()
	out, err := p.ssh(p.public, p.script+line)
	if err != nil {
		p.t.Fatalf("%s: %s: %v\n%s", p.id, line, err, out)
	}
	return out
}

// sameAnswer checks that both sides are alike in what a statement shows.
func sameAnswer(ours, peer benchClient, statement string) {
	ours.t.Helper()
	if a, b := ours.sql(statement), peer.sql(statement); a != b {
		ours.t.Fatalf("%s = %q on eucad, and %q on its peer", statement, a, b)
	}
}

const postgresSetup = `SELECT concat_ws(' ', version(), current_setting('data_checksums'), current_setting('fsync'),
	current_setting('synchronous_commit'), current_setting('shared_buffers'), version, cipher)
	FROM pg_stat_ssl WHERE pid = pg_backend_pid()`
