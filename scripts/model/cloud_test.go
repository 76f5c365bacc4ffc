package model

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/scripts/tier"
)

const (
	region = "eucad-1"
	zone   = "eucad-1a"

	waitMax = 2 * time.Minute // for anything, on a busy machine
)

var buildDir string

func TestMain(m *testing.M) {
	var err error
	if buildDir, err = os.MkdirTemp("", "eucad-build"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(buildDir)
	m.Run()
}

// testBinary returns the eucad under test.
var testBinary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("EUCAD_BINARY"); path != "" {
		return path, nil
	}
	return build("../..", "eucad")
})

// crashBinary returns an eucad that obeys EUCAD_CRASH; see store/base/crash.
func crashBinary() (string, error) {
	return build("../..", "eucad-crash", "-X eucad/store/base/crash.enabled=1")
}

var buildMu sync.Mutex

// build builds a binary, unless another test has built one of that name.
func build(source, name string, ldflags ...string) (string, error) {
	buildMu.Lock()
	defer buildMu.Unlock()
	path := filepath.Join(buildDir, name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	cmd := exec.Command("go", "build", "-ldflags", "-s -w "+strings.Join(ldflags, " "), "-o", path, ".")
	cmd.Dir, cmd.Env = source, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", name, err, out)
	}
	return path, nil
}

// A cloud is a front end and the head of one zone, which is also its only node.
type cloud struct {
	t           testing.TB
	dir         string
	binary      string
	front, head *process
	admin, bob  *account
	guestRun    string // the /run of the node whose guests the test plays, if that is not the head
}

// A process is one eucad.
type process struct {
	name, dir string
	run       string // what a further node sees as /run
	args, env []string
	cmd       *exec.Cmd
	exited    chan struct{}
	rewound   bool // see restoreCloud
}

var (
	firstSubnet = rand.Int32N(254 * 256) // so that other processes are unlikely to use the same ones
	usedSubnets atomic.Int32
)

// nextSubnet returns the first three octets of a loopback subnet that this process has not used.
func nextSubnet() string {
	n := (firstSubnet + usedSubnets.Add(1)) % (254 * 256)
	return fmt.Sprintf("127.%d.%d.", 1+n/256, n%256)
}

// newCloud prepares a cloud that the binary under test runs, once it is started.
func newCloud(t testing.TB) *cloud {
	if _, err := exec.LookPath("qemu-img"); err != nil {
		tier.Missing(t, "importing an image needs qemu-img: install qemu-utils")
	}
	if out, err := withRun(t.TempDir(), "true").CombinedOutput(); err != nil {
		t.Skipf("the head needs a mount namespace: %v: %s", err, out)
	}
	c := &cloud{t: t}
	var err error
	c.binary, err = testBinary()
	c.must(err)
	c.dir, err = os.MkdirTemp("", "eucad-model") // short, for the paths of sockets
	c.must(err)
	c.must(os.Chmod(c.dir, 0o711))
	// Addresses of its own keep the ports the same across restarts, and apart from other tests'.
	subnet := nextSubnet()
	c.front = &process{name: "front", dir: c.path("front"), args: []string{"--role", "frontend", "--region", region,
		"--listen", subnet + "1:18773", "--peer-listen", subnet + "1:18774"}}
	c.head = &process{name: "head", dir: c.path("head"), args: []string{"--role", "cluster,node", "--hypervisor", "sim",
		"--peer-listen", subnet + "2:18774", "--join", subnet + "1:18774", "--token", c.path("token")}}
	t.Cleanup(func() {
		for _, p := range []*process{c.head, c.front} {
			p.stop(syscall.SIGKILL)
			if log, _ := os.ReadFile(c.path(p.name + ".log")); t.Failed() {
				t.Logf("end of the log of %s:\n%s", p.name, log[max(0, len(log)-6000):])
			}
		}
		os.RemoveAll(c.dir)
	})
	return c
}

// boot starts a new cloud, with the accounts admin and bob.
func (c *cloud) boot() *cloud {
	c.t.Helper()
	c.start(c.front)
	c.must(os.WriteFile(c.path("token"), []byte(c.eucad("token", "create", "--role", "cluster", "--zone", zone)), 0o600))
	c.must(os.MkdirAll(c.head.dir, 0o711))
	c.must(os.WriteFile(c.path("head/name"), []byte("head\n"), 0o600)) // the front end has this host's name
	c.start(c.head)
	c.await("the node has joined", func() error {
		if out := c.eucad("node", "list"); !strings.Contains(out, zone) {
			return errors.New(out)
		}
		return nil
	})
	c.eucad("account", "create", "bob")
	c.admin, c.bob = c.account("admin"), c.account("bob")
	return c
}

func (c *cloud) path(name ...string) string { return filepath.Join(c.dir, filepath.Join(name...)) }

// withRun returns a command that sees the directory run as /run, where a node puts its sockets.
func withRun(run string, args ...string) *exec.Cmd {
	cmd := exec.Command("sh", append([]string{"-c", `mount --bind "$0" /run && exec "$@"`, run}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	return cmd
}

// start starts a process and waits until it answers.
func (c *cloud) start(p *process) {
	c.t.Helper()
	log, err := os.OpenFile(c.path(p.name+".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	c.must(err)
	defer log.Close()
	args := tier.LastOptions([]string{"--dir", p.dir}, p.args)
	cmd := exec.Command(c.binary, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if p == c.head || p.run != "" {
		run := cmp.Or(p.run, c.path("run"))
		c.must(os.MkdirAll(run, 0o711))
		cmd = withRun(run, append([]string{c.binary}, args...)...)
	}
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, os.Environ()
	if slices.Contains(p.args, "frontend") || slices.Contains(p.args, "all") { // old releases lack these options
		cmd.Env = append(cmd.Env, "EUCAD_REGION="+region, "EUCAD_ZONES=1", "EUCAD_AWS_NAMES=off")
	}
	cmd.Env = append(cmd.Env, p.env...)
	c.must(cmd.Start())
	exited := make(chan struct{})
	p.cmd, p.exited = cmd, exited
	go func() {
		cmd.Wait()
		close(exited)
	}()
	c.await(p.name+" answers", func() error {
		select {
		case <-exited:
			c.t.Fatalf("%s has exited: %v", p.name, cmd.ProcessState)
		default:
		}
		return p.ready(c.t.Context())
	})
	if p.rewound {
		c.awaitLead()
		c.eucad("restore", "--confirm", "--yes")
		p.rewound = false
	}
}

// ready returns an error until p answers, and while an election is open. A front end on PostgreSQL answers before it
// has migrated the store, which can take longer than a command waits for a leader.
func (p *process) ready(ctx context.Context) error {
	client := admin.NewClient(p.dir)
	if err := client.Call(ctx, "GET", "/orphans", new(any)); err != nil {
		return err
	}
	var all []admin.FrontEnd
	decided := func(f admin.FrontEnd) bool { return f.Leader || f.Problem != "" }
	if client.Call(ctx, "GET", "/front-ends", &all) == nil && !slices.ContainsFunc(all, decided) {
		return fmt.Errorf("no front end leads yet: %+v", all)
	}
	return nil // it may be no front end, or lack its database
}

func (p *process) stop(signal syscall.Signal) {
	if p.cmd != nil {
		p.cmd.Process.Signal(signal)
		<-p.exited
		p.cmd = nil
	}
}

// crash kills a process and starts it again.
func (c *cloud) crash(p *process) {
	c.t.Helper()
	p.stop(syscall.SIGKILL)
	c.start(p)
}

// try runs a command of eucad on the front end, and returns its standard output.
func (c *cloud) try(args ...string) (string, error) {
	cmd := exec.Command(c.binary, tier.LastOptions([]string{"--dir", c.front.dir}, args)...)
	var stderr bytes.Buffer
	cmd.Stderr, cmd.Env = &stderr, append(os.Environ(), c.front.env...)
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("eucad %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func (c *cloud) eucad(args ...string) string {
	c.t.Helper()
	out, err := c.try(args...)
	c.must(err)
	return out
}

// tokenFile creates a join token, and returns the name of its file.
func (c *cloud) tokenFile(options ...string) string {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "token")
	c.must(os.WriteFile(path, []byte(c.eucad(append([]string{"token", "create"}, options...)...)), 0o600))
	return path
}

func (c *cloud) account(name string) *account {
	c.t.Helper()
	a := &account{c: c}
	c.must(json.Unmarshal([]byte(c.eucad("credentials", "--account", name, "--json")), &a.Credentials))
	return a
}

// importImage imports a raw disk of 4 MiB that has content, and a boot signature, which it adds.
func (c *cloud) importImage(name string, content disk) (id string, _ disk) {
	c.t.Helper()
	content = content.write(510, []byte{0x55, 0xaa})
	raw := make([]byte, 8*blockSize)
	for n, b := range content.blocks {
		copy(raw[n*blockSize:], b)
	}
	c.must(os.WriteFile(c.path("disk.raw"), raw, 0o600))
	return c.eucad("image", "import", "--name", name, c.path("disk.raw")), content
}

// files returns the files of the cloud that match a pattern.
func (c *cloud) files(pattern string) []string {
	c.t.Helper()
	all, err := filepath.Glob(c.path(pattern))
	c.must(err)
	return all
}

// await waits until f returns nil.
func (c *cloud) await(what string, f func() error) {
	c.t.Helper()
	tier.Wait(c.t, waitMax, what, f)
}

func (c *cloud) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
