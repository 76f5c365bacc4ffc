package e2e

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/rds/rdstest"
	"eucad/scripts/tier"
)

// beyondLease is how long a fault must last for the other server to act.
const beyondLease = 8 * time.Second

// A pair is the guests of a Multi-AZ instance on one host.
type pair struct {
	*database
	h                *host
	primary, standby string
	random           *rand.Rand
}

func (p *pair) findGuests() {
	mac := p.primaryInterface("MacAddress")
	for id := range strings.FieldsSeq(p.h.ok("virsh", "-q", "list", "--name")) {
		if strings.Contains(p.h.ok("virsh", "domiflist", id), mac) {
			p.primary = id
		} else {
			p.standby = id
		}
	}
}

func (p *pair) process(guest string) string {
	return p.h.ok("cat", "/run/libvirt/qemu/"+guest+".pid")
}

func (p *pair) kill(guest string) { p.h.ok("kill", "-KILL", p.process(guest)) }

func (p *pair) freeze(guest string) {
	pid := p.process(guest)
	p.h.ok("kill", "-STOP", pid)
	time.Sleep(beyondLease)
	p.h.try("kill", "-CONT", pid) // eucad may have ended it
}

// cut takes a guest's link to its peer away, calls during, and gives it back.
func (p *pair) cut(guest string, during func()) {
	links := strings.Fields(p.h.ok("virsh", "-q", "domiflist", guest))
	mac := links[len(links)-1]
	p.h.ok("virsh", "domif-setlink", guest, mac, "down")
	during()
	time.Sleep(beyondLease)
	p.h.try("virsh", "domif-setlink", guest, mac, "up") // eucad may have ended it
}

// restartFrontEnd kills eucad at some moment of a failover.
func (p *pair) restartFrontEnd() {
	time.Sleep(time.Duration(p.random.Int64N(int64(beyondLease))))
	p.h.stop(syscall.SIGKILL)
	p.h.start()
}

// fillPool leaves the volumes' file system without space for a while.
func (p *pair) fillPool() {
	pool := filepath.Join(p.h.dir, "volumes")
	p.eventually("the pool is as large as its content", func() error {
		_, err := p.h.try("sh", "-c", `mount -o remount,size=$(($(df --output=used "$1" | tail -1) + 64))k "$1"`, "sh", pool)
		return err
	})
	p.sqlInBackground("CREATE TABLE large" + strconv.Itoa(p.random.IntN(1e6)) + " AS SELECT * FROM history")
	time.Sleep(2 * beyondLease)
	p.h.ok("mount", "-o", "remount,size=6g", pool)
}

func (d *database) sqlInBackground(statement string) {
	c := d.connect()
	go func() {
		defer c.Close()
		c.Query(d.t.Context(), statement) // a fault may fail it
	}()
}

type databaseFault struct {
	name string
	do   func(*pair)
}

var databaseFaults = []databaseFault{
	{"kill-primary", func(p *pair) { p.kill(p.primary) }},
	{"kill-standby", func(p *pair) { p.kill(p.standby); time.Sleep(beyondLease) }},
	{"freeze-primary", func(p *pair) { p.freeze(p.primary) }},
	{"freeze-standby", func(p *pair) { p.freeze(p.standby) }},
	{"cut-primary", func(p *pair) { p.cut(p.primary, func() {}) }},
	{"cut-standby-without-front-end", func(p *pair) {
		p.h.stop(syscall.SIGKILL)
		p.cut(p.standby, func() { time.Sleep(beyondLease); p.h.start() })
	}},
	{"takeover-during-failover", func(p *pair) { p.kill(p.primary); p.restartFrontEnd() }},
	{"full-pool", (*pair).fillPool},
}

// Clients commit through faults in a seeded order. EUCAD_SEED gives another, and EUCAD_FAULTS selects some by name.
func TestDatabaseFaults(t *testing.T) {
	tier.Require(t, tier.Databases)
	forEachEngine(t, func(t *testing.T, engine string) {
		h := newMachine(t, "--role", "all", "--zones", "2")
		h.ok("sh", "-ec", `mkdir -p -m 0711 "$1" "$1/volumes"; mount -t tmpfs -o size=6g,mode=700 pool "$1/volumes"`,
			"sh", h.dir)
		h.start()
		h.credentials("--dir", h.dir)
		h.tells("in service", "node", "list", "--dir", h.dir)
		c := databaseCloudOn(h, engine)
		c.prepare()
		seed, _ := strconv.ParseUint(cmp.Or(os.Getenv("EUCAD_SEED"), "1"), 10, 64)
		p := &pair{database: c.create("shop", "--multi-az"), h: h, random: rand.New(rand.NewPCG(seed, uint64(len(engine))))}
		p.awaitEvent("It runs on the primary's host")
		history := p.record()
		for _, n := range p.random.Perm(len(databaseFaults)) {
			fault := databaseFaults[n]
			if only := strings.Fields(os.Getenv("EUCAD_FAULTS")); len(only) > 0 && !slices.Contains(only, fault.name) {
				continue
			}
			p.findGuests()
			time.Sleep(time.Duration(p.random.Int64N(int64(time.Second))))
			start := time.Now()
			fault.do(p)
			p.commitsAfter(history, time.Now())
			p.inSync()
			t.Logf("%s: the longest wait for a commit was %s, and all was well after %s", fault.name,
				longestGap(history, start), time.Since(start).Round(time.Second))
		}
		p.verify(history)
		t.Log(p.events("shop"))
	})
}

func longestGap(h *rdstest.History, since time.Time) (longest time.Duration) {
	for _, c := range h.Commits() {
		if c.End.After(since) {
			longest, since = max(longest, c.End.Sub(since)), c.End
		}
	}
	return longest.Round(time.Second / 10)
}

// databaseLayout has two zones, each with its volumes on the host that runs its guests, and a spare node in the second.
const databaseLayout = `
host outside -   pub=198.18.0.1/16
host front   -   lan=10.9.0.1/24                     -- --role frontend --peer-listen 10.9.0.1:8774 --mesh off
host h1      az1 lan=10.9.0.11/24 pub=198.18.0.11/16 -- --role cluster,node --join 10.9.0.1:8774 --mesh off --public-interface pub
host h2      az2 lan=10.9.0.12/24 pub=198.18.0.12/16 -- --role cluster,node --join 10.9.0.1:8774 --mesh off --public-interface pub
host n1      az1 lan=10.9.0.21/24 pub=198.18.0.21/16 -- --role node --join 10.9.0.11:8774 --mesh off --public-interface pub
host n2      az2 lan=10.9.0.22/24 pub=198.18.0.22/16 -- --role node --join 10.9.0.12:8774 --mesh off --public-interface pub
`

// The primary is drained to the host with its volume, which then loses power under load.
func TestDatabaseLosesItsHost(t *testing.T) {
	tier.Require(t, tier.Databases)
	forEachEngine(t, func(t *testing.T, engine string) {
		l := newLab(t, databaseLayout)
		c := &databaseCloud{machine: l.front("front"), engine: engine, nameServer: "198.18.0.12:53",
			dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				return fromOutside(l, func() (net.Conn, error) { return new(net.Dialer).DialContext(ctx, network, address) })
			}}
		c.eventually("all nodes are in service", inService(c.machine, "h1", "h2", "n1", "n2"))
		c.prepare()
		c.operate("node", "cordon", "h1")
		c.begin("shop", "--availability-zone", "az1")
		d := c.available("shop")
		c.text("rds modify-db-instance --db-instance-identifier shop --multi-az --apply-immediately")
		c.becomes("shop", "available")
		history := d.record()

		session := d.connect()
		defer session.Close()
		c.operate("node", "uncordon", "h1")
		start := time.Now()
		c.operate("node", "drain", "n1")
		if _, err := session.Query(t.Context(), "SELECT 1"); err != nil {
			t.Errorf("the drain has ended a session: %v\n%s", err, d.events("shop"))
		}
		t.Logf("drain: the longest wait for a commit was %s", longestGap(history, start))
		d.inSync()

		start = time.Now()
		l.do("crash", "h1")
		d.commitsAfter(history, time.Now())
		t.Logf("power loss: the longest wait for a commit was %s", longestGap(history, start))
		if zone := d.describe("shop", "AvailabilityZone"); zone != "az2" {
			t.Errorf("the primary is in %s", zone)
		}
		l.do("boot", "h1")
		d.inSync()
		d.verify(history)
		t.Log(d.events("shop"))
	})
}

// A full backup, taken under load, restores a Multi-AZ database on a new host.
func TestDatabaseOnANewHost(t *testing.T) {
	tier.Require(t, tier.Databases)
	forEachEngine(t, func(t *testing.T, engine string) {
		c, old := newDatabaseHost(t, engine)
		d := c.create("shop", "--multi-az", "--storage-encrypted")
		history, target := d.record(), t.TempDir()
		time.Sleep(2 * time.Second)
		started := time.Now()
		out := c.operate("backup", "--quiet", "--to", target)
		key := filepath.Join(target, "key")
		c.ok("sh", "-c", `"$1" backup key --dir "$2" >"$3"`, "sh", c.eucad, old.dir, key)
		history.Stop()
		old.stop(syscall.SIGKILL)
		for id := range strings.FieldsSeq(old.ok("virsh", "-q", "list", "--name")) {
			old.ok("virsh", "destroy", id)
		}

		h := newMachine(t, old.flags...)
		h.ok(h.eucad, "restore", "--dir", h.dir, "--take-over", "--key", key, out[strings.LastIndex(out, "\n")+1:])
		h.start()
		h.env = old.env
		group := c.group
		c = databaseCloudOn(h, engine)
		c.group = group
		c.operate("restore", "--confirm", "--yes")
		d = c.available("shop")
		d.awaitEvent("recreated from the cloud's backup")
		conn := d.connect()
		defer conn.Close()
		rows, err := rdstest.Rows(t.Context(), conn)
		if err != nil {
			t.Fatal(err)
		}
		// It must be the database of one moment: no commit is missing that ended before one began that is there.
		for _, commit := range history.Commits() {
			if rows[commit.N] && commit.Start.After(started) {
				started = commit.Start
			}
		}
		for _, commit := range history.Commits() {
			if !rows[commit.N] && commit.End.Before(started) {
				t.Fatalf("the commit %d is missing, but later ones are there", commit.N)
			}
		}
		t.Logf("%d of %d rows are back", len(rows), len(history.Commits()))
		d.is("INSERT INTO history VALUES (0)", "")
		c.eventually("there is a new standby", func() error {
			if events := d.events("shop"); strings.LastIndex(events, "every commit") < strings.Index(events, "recreated") {
				return errors.New(events)
			}
			return nil
		})
		t.Log(d.events("shop"))
	})
}
