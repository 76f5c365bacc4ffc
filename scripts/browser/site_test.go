package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

// A site is a simulated cloud of two zones whose console listens on loopback, and a browser.
type site struct {
	*consoletest.Site
	*Browser
	t     testing.TB
	image string
}

func newSite(t testing.TB, change ...func(*sim.Options)) *site {
	t.Helper()
	prices := filepath.Join(t.TempDir(), "prices.json")
	s := &site{t: t, Site: consoletest.New(t, append(change, func(o *sim.Options) {
		o.Listen, o.Zones = true, []string{"test-1a", "test-1b"}
		o.Config.Manual = os.DirFS("../..")
		o.Config.Listen, o.Config.Console, o.Config.Prices = "127.0.0.1:0", "127.0.0.1:0", prices
		if err := os.WriteFile(prices, []byte(`{"Currency": "EUR", "Prices": [{"What": "instance", "Price": 0.02},
			{"What": "volume", "Price": 0.0001}]}`), 0o600); err != nil {
			t.Fatal(err)
		}
	})...)}
	s.Browser = Start(t) // after the cloud, so that it ends first
	for i, zone := range []string{"test-1a", "test-1a", "test-1b"} {
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node(fmt.Sprint("node", i+1), zone,
			cloud.Capacity{CPUs: 8, MemoryMiB: 32 << 10, DiskGiB: 500}, config.Default().Overcommit)})
		s.Must(err)
	}
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "debian-12", 8)
	s.Must(err)
	s.image = image.ID
	return s
}

// login logs in with a link: as the root user of an account, or as an operator for "". It goes on from the home page
// to the list of instances.
func (s *site) login(account string) {
	s.t.Helper()
	s.Open("about:blank")
	s.Open(s.Link("account=" + account).String())
	s.Follow("Log in")
	s.Open("/instances")
}

// launch returns a running instance. Further parameters are pairs of name and value.
func (s *site) launch(c *servicetest.Client, name, instanceType string, more ...string) string {
	s.t.Helper()
	id := c.Query("ec2:RunInstances", append([]string{"ImageId", s.image, "InstanceType", instanceType,
		"MinCount", "1", "MaxCount", "1", "TagSpecification.1.ResourceType", "instance",
		"TagSpecification.1.Tag.1.Key", "Name", "TagSpecification.1.Tag.1.Value", name}, more...)...).OK().Field("instanceId")
	s.await(c, "<name>running<", "ec2:DescribeInstances", "InstanceId.1", id)
	return id
}

// await waits until the answer of an action has a text.
func (s *site) await(c *servicetest.Client, text, action string, parameters ...string) {
	s.t.Helper()
	for start := time.Now(); !strings.Contains(c.Query(action, parameters...).Body, text); {
		if time.Since(start) > stepTimeout {
			c.Query(action, parameters...).OK(text)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
