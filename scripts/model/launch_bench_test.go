package model

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"eucad/api/sigv4/sigv4test"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

const (
	launchClients = 8
	launchZones   = 4 // a default subnet has 4,091 addresses, so the clients' accounts hold 130,000 instances
)

// BenchmarkLaunchRate compares this build with 0.7.0. Each iteration starts a simulator of each, and launches 8,000
// instances in it, one per call. The time ends when all of them are running.
func BenchmarkLaunchRate(b *testing.B) {
	const launches = 8000
	released := releasedBinary(b, releases[1])
	var old, current launchCost
	for b.Loop() {
		for binary, sum := range map[string]*launchCost{released: &old, "": &current} {
			s := newSimulator(b, binary)
			sum.add(s.launch(launches, 1))
			s.front.stop(syscall.SIGKILL)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(current.perSecond(), "launches/s")
	b.ReportMetric(old.perSecond(), "0.7.0-launches/s")
	b.ReportMetric(current.perSecond()/old.perSecond(), "x-0.7.0")
	b.ReportMetric(current.cpuEach(), "µs-cpu/launch")
	b.ReportMetric(current.cpuEach()/old.cpuEach(), "x-0.7.0-cpu")
}

// BenchmarkLaunchGrowth compares the CPU time of a launch in a simulator that has 100,000 instances with that in one
// that has 1,000.
func BenchmarkLaunchGrowth(b *testing.B) {
	const launches = 2000
	large := newSimulator(b, "")
	large.fill(100_000)
	var inSmall, inLarge launchCost
	for b.Loop() {
		small := newSimulator(b, "")
		small.fill(1000)
		inSmall.add(small.launch(launches, 1))
		small.front.stop(syscall.SIGKILL)
		inLarge.add(large.launch(launches, 1))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(inLarge.cpuEach(), "µs-cpu/launch")
	b.ReportMetric(inLarge.cpuEach()/inSmall.cpuEach(), "x-small")
}

// BenchmarkIdle reports the memory of a simulator that has nothing to do, and the size of the binary.
func BenchmarkIdle(b *testing.B) {
	c := newCloud(b)
	c.startSimulator()
	for b.Loop() {
		time.Sleep(10 * time.Second)
	}
	b.ReportMetric(c.memory(c.front.cmd, "RssAnon:"), "MiB-anonymous")
	b.ReportMetric(c.memory(c.front.cmd, "RssFile:"), "MiB-mapped")
	info, err := os.Stat(c.binary)
	c.must(err)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(info.Size())/(1<<20), "MiB-binary")
}

type launchCost struct {
	instances int
	wall, cpu time.Duration
}

func (c *launchCost) add(o launchCost) {
	c.instances, c.wall, c.cpu = c.instances+o.instances, c.wall+o.wall, c.cpu+o.cpu
}

func (c launchCost) perSecond() float64 { return float64(c.instances) / c.wall.Seconds() }

func (c launchCost) cpuEach() float64 { return float64(c.cpu.Microseconds()) / float64(c.instances) }

// A simulator is one process that runs a whole cloud, with an account and an image for each client.
type simulator struct {
	*cloud
	accounts []*account
	images   []string
	launched int
	turns    [launchClients]int // calls of each client, which go to the zones in turn
}

// startSimulator starts the simulator in place of the front end.
func (c *cloud) startSimulator(args ...string) {
	c.front.args = append(args, "--role", "all", "--hypervisor", "sim", "--region", region, "--listen", c.front.args[5])
	c.start(c.front)
}

// newSimulator starts a simulator of a binary; "" is the binary under test.
func newSimulator(b *testing.B, binary string, args ...string) *simulator {
	s := &simulator{cloud: newCloud(b)}
	if binary != "" {
		s.binary = binary
	}
	s.startSimulator(append(args, "--sim-zones", strconv.Itoa(launchZones), "--sim-nodes", "8", "--public-range",
		"100.64.0.0/12")...)
	raw := make([]byte, 1<<20)
	raw[510], raw[511] = 0x55, 0xaa
	s.must(os.WriteFile(s.path("disk.raw"), raw, 0o600))
	for n := range launchClients {
		name := fmt.Sprint("client", n)
		s.eucad("account", "create", name)
		s.eucad("account", "limit", name, "unlimited")
		s.accounts = append(s.accounts, s.account(name))
		s.images = append(s.images, s.eucad("image", "import", "--account", name, "--name", name, s.path("disk.raw")))
	}
	return s
}

// launch launches instances, perCall at a time, and waits until they are running.
func (s *simulator) launch(instances, perCall int) launchCost {
	return s.launchBy(launchClients, instances, perCall)
}

func (s *simulator) launchBy(clientCount, instances, perCall int) launchCost {
	s.launched += instances
	pooled := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: launchClients}}
	defer pooled.CloseIdleConnections()
	var calls atomic.Int64
	var clients errgroup.Group
	start, cpu := time.Now(), s.cpuTime()
	for n, a := range s.accounts[:clientCount] {
		clients.Go(func() error {
			for ; calls.Add(1) <= int64(instances/perCall); s.turns[n]++ {
				form := fmt.Sprintf("Action=RunInstances&Version=2016-11-15&InstanceType=t2.nano&ImageId=%s&MinCount=%d"+
					"&MaxCount=%[2]d&Placement.AvailabilityZone=%s%c", s.images[n], perCall, region,
					'a'+s.turns[n]%launchZones)
				if err := runInstances(pooled, a, form); err != nil {
					return err
				}
			}
			return nil
		})
	}
	s.must(clients.Wait())
	s.awaitRunning()
	return launchCost{instances, time.Since(start), s.cpuTime() - cpu}
}

// fill launches instances in large batches, and waits until the simulator is nearly idle, so that no work that remains
// from them counts in the next measurement.
func (s *simulator) fill(instances int) {
	const perCall = 100
	const step = 2 * launchClients * perCall // a longer backlog would add events to the histories
	for ; instances > 0; instances -= step {
		s.launch(min(step, instances), perCall)
	}
	const window = 500 * time.Millisecond
	for start := time.Now(); time.Since(start) < waitMax; {
		before := s.cpuTime()
		if time.Sleep(window); s.cpuTime()-before < window/10 {
			return
		}
	}
	s.must(fmt.Errorf("the simulator is still busy %s after its last launch", waitMax))
}

// awaitRunning waits until no instance is pending. It reads the store, because DescribeInstances would add the cost of
// reading every instance to that of the launches.
func (s *simulator) awaitRunning() {
	db := s.openStore()
	defer db.Close()
	const query = `SELECT EXISTS (SELECT 1 FROM instance
		WHERE state = 'pending' OR state = 'stopping' OR state = 'shutting-down')`
	for pending := true; pending; time.Sleep(10 * time.Millisecond) {
		s.must(db.Row(query).Scan(&pending))
	}
}

func (s *simulator) openStore() sqldb.Conn {
	at := slices.Index(s.front.args, "--database")
	if at < 0 {
		db, err := sqlite.Open(s.path("front/eucad.db"), waitMax)
		s.must(err)
		return &sqlite.Engine{Conn: db}
	}
	server, err := postgres.Parse(s.front.args[at+1], "")
	s.must(err)
	db, err := server.Connect(s.t.Context(), postgres.Store)
	s.must(err)
	return db
}

func runInstances(client *http.Client, a *account, form string) error {
	r, err := sigv4test.Post(a.Endpoint, form, a.AccessKeyID, a.SecretAccessKey)
	if err != nil {
		return err
	}
	resp, err := client.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && !bytes.Contains(body, []byte("<instanceId>i-")) {
		err = fmt.Errorf("RunInstances: %s: %s", resp.Status, body)
	}
	return err
}

// cpuTime returns the CPU time that the simulator has used.
func (s *simulator) cpuTime() time.Duration { return s.cpuTimeOf(s.front) }

func (c *cloud) cpuTimeOf(p *process) time.Duration {
	var t unix.Timespec
	c.must(unix.ClockGettime(int32(^p.cmd.Process.Pid<<3|2), &t)) // as clock_getcpuclockid(3) computes it
	return time.Duration(t.Nano())
}

// memory returns a field of a process's status, in MiB.
func (c *cloud) memory(cmd *exec.Cmd, field string) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
	c.must(err)
	_, rest, _ := strings.Cut(string(status), field)
	var kib float64
	_, err = fmt.Sscan(rest, &kib)
	c.must(err)
	return kib / 1024
}
