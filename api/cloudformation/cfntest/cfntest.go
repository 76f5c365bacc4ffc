// Package cfntest drives stacks on a simulated cloud through CloudFormation's API, and lists what an account owns.
package cfntest

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

// A Cloud has the zones test-1a and test-1b, with one node each.
type Cloud struct {
	*servicetest.Site
	T     testing.TB
	Image string // a public image of the root account

	hasBucket bool
}

// New starts a Cloud, which ends with the test. Each of change may adjust its options first.
func New(t testing.TB, change ...func(*sim.Options)) *Cloud {
	t.Helper()
	zones := []string{"test-1a", "test-1b"}
	change = append([]func(*sim.Options){func(o *sim.Options) { o.Zones = zones }}, change...)
	c := &Cloud{Site: servicetest.New(t, change...), T: t}
	for _, zone := range zones {
		c.AddNode("node-"+zone, zone)
	}
	image, _, err := c.AddImage(t.Context(), c.Root.Account, "image", 1)
	c.Must(err)
	c.Image = image.ID
	return c
}

// Simulate runs a parallel test on a new Cloud, in virtual time.
func Simulate(t *testing.T, test func(*Cloud), change ...func(*sim.Options)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(New(t, change...)) })
}

// AddNode adds a large node.
func (c *Cloud) AddNode(name, zone string) {
	c.T.Helper()
	_, err := c.AddHosts(c.T.Context(), sim.HostOptions{Node: sim.Node(name, zone,
		cloud.Capacity{CPUs: 128, MemoryMiB: 1 << 19, DiskGiB: 1 << 16}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
	c.Must(err)
}

// Upload stores a template in the root account's bucket "templates", and returns its URL.
func (c *Cloud) Upload(template string) string {
	c.T.Helper()
	if !c.hasBucket {
		c.hasBucket = true
		c.Root.REST("s3", http.MethodPut, "/templates", "").OK()
	}
	path := fmt.Sprintf("/templates/%x", sha256.Sum224([]byte(template)))
	c.Root.REST("s3", http.MethodPut, path, template).OK()
	return "http://localhost" + path
}

// Stack returns a stack of the root user, which need not exist yet.
func (c *Cloud) Stack(name string) *Stack { return c.StackOf(c.Root, name) }

// StackOf is Stack for another caller. The name may be a stack's ID.
func (c *Cloud) StackOf(caller *servicetest.Client, name string) *Stack {
	return &Stack{Caller: caller, Name: name, Limit: defaultLimit, c: c}
}
