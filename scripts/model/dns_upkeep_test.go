package model

import (
	"strings"
	"syscall"
	"testing"
)

const digHead = "dig -r +short @127.0.0.153 "

// elbv2 returns the first element of that name in the response.
func (a *account) elbv2(action, name string) string {
	return firstElement(a.call("elasticloadbalancing", "POST", "/", []byte("Version=2015-12-01&Action="+action),
		"Content-Type=application/x-www-form-urlencoded"), name)
}

func (a *account) createBalancer(name string) (dnsName string) {
	return a.elbv2("CreateLoadBalancer&Type=network&Name="+name+"&Subnets.member.1="+
		a.field("DescribeSubnets", "subnetId"), "DNSName")
}

func TestNamesSurviveDomainChange(t *testing.T) {
	if t.Parallel(); !isolated(t) {
		return
	}
	c := isolatedCloud(t)
	c.head.args = append(c.head.args, "--dns-listen", "127.0.0.153:53")
	c.boot()
	z, names, args := c.admin.createZone("app"), []string{c.admin.createBalancer("web")}, c.front.args
	for _, domain := range []string{"cloud.example.edu", "eucad.internal"} {
		c.front.args = append(args, "--domain", domain)
		c.crash(c.front)
		current := c.admin.elbv2("DescribeLoadBalancers", "DNSName")
		if !strings.HasSuffix(current, domain) {
			t.Fatalf("%s is not in %s", current, domain)
		}
		c.awaitOutput(digHead+"NS "+z.name, "ns1."+domain)
		names = append(names, current)
		for _, name := range names {
			c.awaitOutput(digHead+name, "198.18.")
		}
	}
	if list := c.eucad("account", "domain", "list"); strings.Count(list, c.admin.Account) != 1 {
		t.Errorf("the change back has left an assignment:\n%s", list)
	}
}

func TestRestartWithFullDiskKeepsAnswers(t *testing.T) {
	if t.Parallel(); !isolated(t) {
		return
	}
	c := isolatedCloud(t)
	c.head.args = append(c.head.args, "--dns-listen", "127.0.0.153:53")
	c.boot()
	z := c.admin.createZone("app")
	z.change(z.upsert("www", "192.0.2.1", ""))
	c.head.stop(syscall.SIGTERM)
	c.shell(`cd $0/head; mv node old; mkdir node; mount -t tmpfs -o size=1m none node; cp -a old/. node
		! cat /dev/zero >node/fill`)
	t.Cleanup(func() { c.shell("umount -l $0/head/node") })
	c.start(c.head)
	z.change(z.upsert("www", "192.0.2.2", ""))
	c.awaitOutput(digHead+"www."+z.name, "192.0.2.2")
	c.front.stop(syscall.SIGKILL)
	c.head.stop(syscall.SIGTERM)
	c.start(c.head)
	c.awaitOutput(digHead+"www."+z.name, "192.0.2.2")
}
