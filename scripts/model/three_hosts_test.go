package model

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/api/admin"
	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

// threeHosts is the reference cloud: three hosts with --role all. cloud.front is the one on which commands run.
type threeHosts struct {
	*cloud
	subnet string
	hosts  []*process
}

func newThreeHosts(t *testing.T) *threeHosts {
	c := &threeHosts{cloud: newCloud(t), subnet: nextSubnet()}
	c.useExternalBackend()
	for n := 1; n <= 3; n++ {
		name, addr := fmt.Sprint("host", n), fmt.Sprint(c.subnet, n)
		p := &process{name: name, dir: c.path(name), run: c.path(name + "-run"), env: c.front.env,
			args: []string{"--role", "all", "--hypervisor", "sim", "--objects", "s3://far/cloud",
				"--listen", addr + ":18773", "--peer-listen", addr + ":18774"}}
		c.must(os.MkdirAll(p.dir, 0o711))
		c.must(os.WriteFile(filepath.Join(p.dir, "name"), []byte(name+"\n"), 0o600))
		c.hosts = append(c.hosts, p)
		t.Cleanup(func() {
			p.stop(syscall.SIGKILL)
			if log, _ := os.ReadFile(c.path(name + ".log")); t.Failed() {
				t.Logf("end of the log of %s:\n%s", name, log[max(0, len(log)-6000):])
			}
		})
	}
	unused := c.front
	t.Cleanup(func() { c.front = unused }) // or its log would be printed twice
	c.front = c.hosts[0]
	return c
}

// refused starts a host with further arguments, and wants it to exit with a message.
func (c *threeHosts) refused(p *process, message string, args ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waitMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.binary, tier.LastOptions([]string{"--dir", p.dir}, p.args, args)...)
	cmd.Env = append(os.Environ(), p.env...)
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), message) {
		c.t.Fatalf("%s %v: %v, want %q:\n%s", p.name, args, err, message, out)
	}
}

// awaitAll waits until all three are front ends, heads and nodes.
func (c *threeHosts) awaitAll() {
	c.t.Helper()
	api := admin.NewClient(c.front.dir)
	c.await("all hosts are in service", func() error {
		var cloud admin.Cloud
		fronts, err := api.FrontEnds(c.t.Context())
		err = errors.Join(err, api.Call(c.t.Context(), "GET", "/cloud", &cloud))
		if len(fronts) != 3 || len(cloud.Hosts) != 3 ||
			slices.ContainsFunc(fronts, func(f admin.FrontEnd) bool { return !f.Alive || f.Problem != "" }) ||
			slices.ContainsFunc(cloud.Hosts, func(h admin.Host) bool { return !h.Head || !h.Node || h.Lost }) {
			return fmt.Errorf("front ends %+v, hosts %+v, %v", fronts, cloud.Hosts, err)
		}
		return err
	})
}

// through returns the account admin, which calls the API of host n.
func (c *threeHosts) through(n int) *account {
	a := *c.admin
	a.Endpoint = fmt.Sprintf("http://%s%d:18773/", c.subnet, n+1)
	return &a
}

// TestThreeHosts joins three hosts, and stops each in turn while it leads. With EUCAD_SLOW=1 it kills them.
func TestThreeHosts(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("needs root: in a user namespace, a host cannot run qemu-img as another user")
	}
	signal := syscall.SIGTERM
	if tier.Full() {
		signal = syscall.SIGKILL
	}
	database := pgtest.URL(t) // first, so that it outlives the hosts
	c := newThreeHosts(t)
	c.hosts[0].args = append(c.hosts[0].args, "--database", database)
	c.start(c.hosts[0])
	c.admin = c.account("admin")
	image, _ := c.importImage("before the others", disk{})
	content := bytes.Repeat([]byte("large object"), 10_000)
	c.admin.call("s3", "PUT", "/bucket", nil)
	c.admin.call("s3", "PUT", "/bucket/key", content)

	join := []string{"--join", c.subnet + "1:18774", "--token", c.path("token")}
	c.refused(c.hosts[1], "eucad token create --role frontend", "--database", database)
	c.must(os.WriteFile(c.path("token"), []byte(c.eucad("token", "create", "--zone", zone)), 0o600))
	c.refused(c.hosts[1], "the token is for a node", join...)
	for _, p := range c.hosts[1:] {
		c.must(os.WriteFile(c.path("token"), []byte(c.eucad("token", "create", "--role", "frontend")), 0o600))
		c.refused(p, "--domain is other.example here", append(join, "--domain", "other.example")...)
		c.start(p)
		for _, name := range []string{"eucad.db.key", "backup.key", "ca/ca.pem", "api/ca.pem"} {
			first, _ := os.ReadFile(filepath.Join(c.hosts[0].dir, name))
			if own, err := os.ReadFile(filepath.Join(p.dir, name)); err != nil || !bytes.Equal(own, first) {
				t.Fatalf("%s of %s differs: %v", name, p.name, err)
			}
		}
	}
	c.awaitAll()

	var launched []string
	for n, p := range c.hosts {
		c.eucad("frontend", "handover", p.name)
		c.eucad("node", "cordon", p.name)
		p.stop(signal)
		c.front = c.hosts[(n+1)%3]
		c.await("another front end leads", func() error {
			_, err := c.through((n+1)%3).rest("s3", "GET", "/bucket/key", nil)
			return err
		})
		for _, other := range []int{(n + 1) % 3, (n + 2) % 3} {
			a := c.through(other)
			if got := a.call("s3", "GET", "/bucket/key", nil); !bytes.Equal(got, content) {
				t.Fatalf("without %s, the object has %d other bytes", p.name, len(got))
			}
			id := a.ec2("RunInstances", "ImageId="+image, "InstanceType=t2.nano", "MinCount=1", "MaxCount=1").InstanceID
			if launched = append(launched, id); n > 0 { // the first host has the directory with all volumes
				a.awaitInstance(id, "running")
			}
		}
		c.start(p)
		c.eucad("node", "uncordon", p.name)
		c.awaitAll()
		for _, id := range launched {
			c.through(n).awaitInstance(id, "running")
		}
	}
	if metrics := c.eucad("metrics"); !strings.Contains(metrics, "build_info") {
		t.Errorf("metrics = %.300s", metrics)
	}

	// A head and node starts without any leader.
	for _, p := range c.hosts {
		p.stop(syscall.SIGTERM)
	}
	alone := *c.hosts[2]
	alone.args = append(slices.Clone(alone.args), "--database", "postgres:///eucad?host="+c.path("nowhere"))
	c.start(&alone)
	alone.stop(syscall.SIGKILL)

	c.start(c.hosts[0])
	c.await("host3 is removed", func() error {
		_, err := c.try("frontend", "remove", "host3")
		return err
	})
	c.refused(c.hosts[2], "has been removed")
}
