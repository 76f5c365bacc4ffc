package model

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/roles/peer"
	"eucad/scripts/tier"
	"eucad/store/cloud/authority"
	"eucad/store/sql/postgres/pgtest"
)

// awaitCurrentCA waits until a host has a certificate of the front end's CA.
func (c *cloud) awaitCurrentCA(p *process) {
	c.t.Helper()
	ca, err := authority.Hosts.Load(c.front.dir)
	c.must(err)
	c.await(p.name+" has a certificate of the current CA", func() error {
		creds, err := peer.LoadCredentials(filepath.Join(p.dir, "peer"))
		if err != nil {
			return err
		}
		return creds.Certificate().CheckSignatureFrom(ca.Cert)
	})
}

// A head serves a volume through two replacements, which a node behind it misses. Then an older backup is restored.
func TestReplaceHostsCA(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	image, content := c.importImage("image", disk{gib: 1}.write(4096, randomBytes(1, 4096)))
	instance, volumes := c.admin.launch(image)
	wantService := func() {
		t.Helper()
		c.wantVolume(volumes[rootDevice], instance, content)
		id := c.admin.ec2("CreateSnapshot", "VolumeId="+volumes[rootDevice]).SnapshotID
		c.admin.awaitSnapshot(id, "completed")
		c.admin.wantSnapshot(id, content)
	}
	subnet := strings.TrimSuffix(strings.TrimPrefix(c.admin.Endpoint, "http://"), "1:18773/")
	node := &process{name: "node", dir: c.path("node"), run: c.path("node-run"), args: []string{"--role", "node",
		"--hypervisor", "sim", "--peer-listen", subnet + "3:18774", "--join", subnet + "2:18774",
		"--token", c.tokenFile("--zone", zone)}}
	c.must(errors.Join(os.MkdirAll(node.dir, 0o711), os.WriteFile(c.path("node/name"), []byte("sleeper\n"), 0o600)))
	defer node.stop(syscall.SIGKILL)
	c.start(node)
	c.await("the node has joined", func() error {
		_, err := c.try("node", "cordon", "sleeper")
		return err
	})
	node.stop(syscall.SIGKILL)
	out := c.eucad("backup")
	backup := out[strings.LastIndexByte(out, '\n')+1:]

	for range 2 {
		c.eucad("ca", "replace", "hosts")
		wantService()
		c.awaitCurrentCA(c.head)
		_, err := c.try("ca", "finish", "hosts")
		c.wantParts(fmt.Sprint(err), "yet: sleeper.")
		c.eucad("ca", "finish", "hosts", "--force")
		wantService()
	}
	c.start(node)
	c.awaitCurrentCA(node)

	current := c.eucad("ca", "list")
	c.front.stop(syscall.SIGTERM)
	c.restoreCloud("--rewind", backup)
	c.start(c.front)
	c.wantParts(c.eucad("ca", "list"), current)
	wantService()
}

// One of three front ends is down while both CAs are replaced through a standby. It returns, and leads.
func TestReplaceCAsOfThreeHosts(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	database := pgtest.URL(t)
	c := newThreeHosts(t)
	c.hosts[0].args = append(c.hosts[0].args, "--database", database)
	c.start(c.hosts[0])
	c.admin = c.account("admin")
	for _, p := range c.hosts[1:] {
		p.args = append(p.args, "--join", c.subnet+"1:18774", "--token", c.tokenFile("--role", "frontend"))
		c.start(p)
	}
	c.awaitAll()
	out := c.eucad("backup")
	backup := out[strings.LastIndexByte(out, '\n')+1:]
	c.hosts[2].stop(syscall.SIGTERM)
	c.front = c.hosts[1]
	old := c.eucad("ca", "export")
	bundle := filepath.Join(c.front.dir, authority.BundleFile)
	c.must(errors.Join(os.RemoveAll(bundle), os.Mkdir(bundle, 0o700))) // the standby cannot write it
	c.eucad("ca", "replace", "api")
	failed := func() bool { return strings.Contains(c.eucad("frontend", "list"), "failed") }
	tier.WaitUntil(t, "the standby fails", failed)
	c.wantError("ca finish api", "host2 has failed")
	c.must(os.Remove(bundle))
	tier.WaitUntil(t, "the standby recovers", func() bool { return !failed() })
	for _, step := range []string{"replace hosts", "finish api", "finish hosts --force"} {
		c.eucad(strings.Fields("ca " + step)...)
		c.through(1).ec2("DescribeVolumes")
	}
	current, cert := c.eucad("ca", "list"), c.eucad("ca", "export")
	wantCurrent := func() {
		t.Helper()
		c.awaitAll()
		c.wantParts(c.eucad("ca", "list"), current)
		for n, p := range c.hosts {
			c.awaitCurrentCA(p)
			c.await(p.name+" has the API's new CA", func() error {
				b, err := os.ReadFile(filepath.Join(p.dir, authority.BundleFile))
				if !bytes.Contains(b, []byte(cert)) || bytes.Contains(b, []byte(old)) {
					return fmt.Errorf("its bundle is outdated: %v", err)
				}
				return nil
			})
			c.through(n).ec2("DescribeVolumes")
		}
	}
	c.front = c.hosts[0]
	c.start(c.hosts[2])
	c.awaitAll()
	c.eucad("frontend", "handover", "host3")
	wantCurrent()

	for _, p := range c.hosts {
		p.stop(syscall.SIGTERM)
	}
	c.restoreCloud("--rewind", backup)
	for _, p := range c.hosts {
		c.start(p)
	}
	wantCurrent()
}
