package e2e

import (
	"encoding/json"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// A campusLab has a head between a campus and a cluster, whose machines have routes through it.
type campusLab struct {
	*lab
	head *machine
}

// newCampusLab returns a lab whose head runs libvirt, and has never run eucad.
func newCampusLab(t *testing.T) campusLab {
	l := newLab(t, `host outside -
host desk  - campus=10.1.0.2/24
host batch - lan=10.2.0.2/24
host head  - campus=10.1.0.1/24 lan=10.2.0.1/24
`)
	for i, side := range [][2]string{{"desk", "campus"}, {"batch", "lan"}} {
		l.host(side[0]).ok("sh", "-ec", `ip addr add fd00:$0::2/64 dev $1 nodad
			ip route add default via 10.$0.0.1; ip route add default via fd00:$0::1`, fmt.Sprint(i+1), side[1])
	}
	c := campusLab{l, l.host("head")}
	c.reboot()
	return c
}

// reboot does not start eucad.
func (l campusLab) reboot() {
	l.replaceFlags("head", "--role node --version") // a node gets libvirt, and this eucad exits at once
	l.do("crash", "head")
	l.do("boot", "head")
	l.head.ok("sh", "-ec", `sysctl -qw net.ipv4.ip_forward=0
		ip addr add fd00:1::1/64 dev campus; ip addr add fd00:2::1/64 dev lan
		while ip addr | grep -q tentative; do sleep 0.2; done
		until virsh capabilities; do sleep 0.5; done`)
}

func (l *lab) replaceFlags(host, flags string) {
	inDir(l.t, l.dir, `sed -i "/^host $1 /{s/ -- .*//; s|\$| -- $2|}" $0/lab/layout`, host, flags)
}

func (l *lab) restartWith(host, flags string) {
	l.t.Helper()
	l.do("kill", host, "TERM")
	l.replaceFlags(host, flags)
	l.do("start", host)
}

func (l campusLab) start(flags string) {
	l.t.Helper()
	l.restartWith("head", "--role all --peer-listen 10.2.0.1:8774 --public-interface campus "+flags)
	l.head.credentials()
	l.head.eventually("the head is in service", inService(l.head, "head"))
}

// routes checks in which IP versions the campus reaches the cluster: "4", "6", "46" or "".
func (l campusLab) routes(want, when string) {
	l.t.Helper()
	got := l.host("desk").ok("sh", "-c", `ping -c 1 -w 3 10.2.0.2 >/dev/null && printf 4
		ping -c 1 -w 3 fd00:2::2 >/dev/null && printf 6; true`)
	if got != want {
		l.t.Errorf("%s, the head routes the IP versions %q, want %q", when, got, want)
	}
}

// launchBlank starts a dual-stack instance of 512 MiB whose firmware finds nothing to boot, which takes little time.
func (m *machine) launchBlank(image string) string {
	m.t.Helper()
	vpc := strings.Fields(m.ec2("create-vpc", "--cidr-block", "10.50.0.0/16", "--amazon-provided-ipv6-cidr-block",
		"--query", "Vpc.[VpcId,Ipv6CidrBlockAssociationSet[0].Ipv6CidrBlock]"))
	gateway := m.ec2("create-internet-gateway", "--query", "InternetGateway.InternetGatewayId")
	m.ec2("attach-internet-gateway", "--vpc-id", vpc[0], "--internet-gateway-id", gateway)
	subnet := m.ec2("create-subnet", "--vpc-id", vpc[0], "--cidr-block", "10.50.0.0/24", "--ipv6-cidr-block",
		strings.Replace(vpc[1], "/56", "/64", 1), "--query", "Subnet.SubnetId")
	id := m.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--subnet-id", subnet,
		"--ipv6-address-count", "1", "--associate-public-ip-address", "--hibernation-options", "Configured=true",
		"--query", "Instances[0].InstanceId")
	m.await("running", id)
	return id
}

type nodeOffer struct {
	CPUs      int `json:"cpus"`
	MemoryMiB int `json:"memory_mib"`
}

func (m *machine) offerOf(node string) nodeOffer {
	m.t.Helper()
	var all []struct {
		Name     string
		Capacity nodeOffer
	}
	err := json.Unmarshal([]byte(m.ok("eucad", "node", "list", "--json")), &all)
	for _, n := range all {
		if n.Name == node {
			return n.Capacity
		}
	}
	m.t.Fatalf("no node %s: %v", node, err)
	return nodeOffer{}
}

func (m *machine) awaitOffer(node string, want nodeOffer) {
	m.t.Helper()
	m.eventually(fmt.Sprintf("%s offers %+v", node, want), func() error {
		if got := m.offerOf(node); got != want {
			return fmt.Errorf("%+v", got)
		}
		return nil
	})
}

// awaitOutput waits until a command prints exactly this.
func (m *machine) awaitOutput(want, name string, args ...string) {
	m.t.Helper()
	m.eventually("the output is "+want, func() error {
		if got, err := m.try(name, args...); got != want {
			return fmt.Errorf("%s (%v)", got, err)
		}
		return nil
	})
}

// allowedCPUs is a command that prints the distinct CPU lists of the threads of an instance's QEMU.
func allowedCPUs(id string) string {
	return "grep -h ^Cpus_allowed_list /proc/$(cat /run/libvirt/qemu/" + id + ".pid)/task/*/status | cut -f2 | sort -u"
}

// startForeignDomain is a command that gives libvirt a paused domain of 256 MiB.
func startForeignDomain(name, moreXML string) string {
	return `echo "<domain type='qemu'><name>` + name + `</name><memory unit='MiB'>256</memory>` + moreXML +
		`<os><type arch='x86_64'>hvm</type></os></domain>" | virsh create --paused /dev/fd/0`
}

// compareHostStates reports the lines that only one output of host-state.sh has, unless they match ignore.
func compareHostStates(t *testing.T, before, after, ignore string) {
	t.Helper()
	count, ignored := map[string]int{}, regexp.MustCompile(ignore)
	for line := range strings.SplitSeq(before, "\n") {
		count[line]--
	}
	for line := range strings.SplitSeq(after, "\n") {
		count[line]++
	}
	var changes []string
	for line, n := range count {
		if n != 0 && !ignored.MatchString(line) {
			changes = append(changes, fmt.Sprintf("%+d %s", n, line))
		}
	}
	if slices.Sort(changes); len(changes) > 0 {
		t.Errorf("the host differs after the purge:\n%s", strings.Join(changes, "\n"))
	}
}

// sharedRuntimeFiles are those that libvirt creates for its first domain, and iproute2's directory of namespaces.
const sharedRuntimeFiles = `^/run/netns$|^/run/libvirt/(common|hostdevmgr)|^/var/cache/libvirt/`

func TestPurgeRestoresTheHost(t *testing.T) {
	tier.Require(t, tier.Site)
	l := newCampusLab(t)
	l.head.ok("sh", "-ec", "iptables-nft-restore ../../net/firewall/testdata/docker.rules; "+
		"ip neigh add proxy 10.1.0.77 dev campus; ip rule add from 10.2.0.1 table 7; "+startForeignDomain("theirs", ""))
	state := func() string {
		return l.head.ok("sh", "testdata/host-state.sh", "/run", "/run/eucad", "/run/netns", "/run/libvirt",
			"/var/lib/libvirt", "/var/log/libvirt", "/etc/libvirt")
	}
	before := state()
	l.start("")
	id := l.head.launchBlank(simImage(l.head))
	l.head.ok("rm", "/run/image")
	l.head.hibernate(id)
	l.head.ec2("start-instances", "--instance-ids", id)
	l.head.await("running", id)
	l.head.awaitOutput("1", "sysctl", "-n", "net.ipv6.conf.campus.proxy_ndp")
	l.do("kill", "head")
	l.head.ok("eucad", "purge", "--yes")
	compareHostStates(t, before, state(), sharedRuntimeFiles)
}

func TestHeadIsNoRouter(t *testing.T) {
	tier.Require(t, tier.Site)
	l := newCampusLab(t)
	head := l.head
	head.ok("ip", "tuntap", "add", "ib0", "mode", "tun")
	if out, _ := head.try("eucad", "--role", "all", "--public-interface", "ib0"); !strings.Contains(out, "not Ethernet") {
		t.Errorf("with a tun device as the public interface: %s", out)
	}
	l.start("--host-routing on")
	l.routes("46", "with --host-routing on, before any guest has IPv6")
	l.start("")
	head.launchBlank(simImage(head))
	l.routes("", "after the start")
	head.tells("ok    routing: eucad adds none", "doctor")
	const hungLibvirt = "p=" + libvirtPID + "; kill -STOP $p; eucad doctor; kill -CONT $p"
	if out := head.ok("sh", "-c", hungLibvirt); !strings.Contains(out, "ok    eucad runs") {
		t.Errorf("doctor blames eucad for a hung libvirt:\n%s", out)
	}
	l.do("kill", "head")
	l.routes("", "with eucad killed")
	head.ok("nft", "flush", "ruleset")
	head.tells("BAD   routing:", "doctor")
	l.start("")
	l.routes("", "after a restart")
	l.start("--host-routing on")
	l.routes("46", "with --host-routing on")
	l.start("")
	l.routes("", "without that option again")

	l.reboot()
	l.start("")
	head.awaitOutput("1", "sysctl", "-n", "net.ipv6.conf.campus.proxy_ndp")
	l.routes("", "after a reboot")

	head.ok("sh", "-ec", "mkdir /run/saved; eucad backup --to /run/saved; cp /run/eucad/backup.key /run/saved")
	l.do("kill", "head", "TERM")
	head.ok("eucad", "purge", "--yes")
	l.routes("", "after a purge")
	head.ok("sh", "-ec", "cp /run/saved/backup.key /run/eucad; eucad restore --take-over /run/saved/*.backup")
	l.start("")
	l.routes("", "after a restore")
}

func TestUpgradedHostIsNoRouter(t *testing.T) {
	tier.Require(t, tier.Site)
	l := newCampusLab(t)
	head, current := l.head, l.env
	l.env = append(slices.Clone(current), "EUCAD_BINARY="+releasedBinary(t, "9ad16c91"))
	head.ok("sh", "-c", startForeignDomain("theirs", ""))
	l.start("")
	head.launchBlank(simImage(head))
	l.routes("46", "with 0.11.0")
	whole := head.offerOf("head")

	l.env = current
	l.start("")
	l.routes("", "after the upgrade")
	head.tells("has stopped routing between its own networks", "doctor")
	head.awaitOffer("head", nodeOffer{whole.CPUs, whole.MemoryMiB - 256})
	head.ok("sh", "-c", findGuests+"i-")
	l.start("--host-routing on --node-memory all")
	l.routes("46", "with --host-routing on")
	head.awaitOffer("head", whole)
	l.start("")
	l.routes("", "without that option again")

	l.reboot()
	l.start("")
	head.awaitOutput("1", "sysctl", "-n", "net.ipv6.conf.campus.proxy_ndp")
	l.routes("", "after a reboot")
	head.tells("ok    routing: eucad adds none", "doctor")
}

func TestNodeLimits(t *testing.T) {
	tier.Require(t, tier.Site)
	if runtime.NumCPU() < 2 {
		t.Skip("needs two CPUs")
	}
	const asFirst = "--role all --peer-listen 10.77.0.1:8774 --public-routing head --memory-overcommit 2 "
	const asSecond = "--role node --join 10.77.0.1:8774 "
	l := newLab(t, "host outside -\n"+
		"host first eucad-1a lan=10.77.0.1/24 -- "+asFirst+"--node-cpus 0 --node-memory 600M\n"+
		"host second eucad-1a lan=10.77.0.2/24 -- "+asSecond+"--node-cpus 1 --node-memory 300M\n")
	first, second := l.front("first"), l.host("second")
	first.awaitOffer("first", nodeOffer{4, 600})
	first.awaitOffer("second", nodeOffer{4, 300})
	image := simImage(first)
	id := first.launchBlank(image)
	first.awaitOutput("0", "sh", "-c", allowedCPUs(id))
	first.ec2Fails("InsufficientInstanceCapacity", "run-instances", "--image-id", image, "--instance-type", "t2.nano")
	if out, err := first.try("eucad", "instance", "migrate", id, "--to", "second"); err == nil {
		t.Fatalf("a migration exceeds the limit: %s", out)
	}

	l.restartWith("second", asSecond+"--node-cpus 1 --node-memory 1G")
	first.awaitOffer("second", nodeOffer{4, 1024})
	first.ok("eucad", "instance", "migrate", id, "--to", "second")
	second.awaitOutput("1", "sh", "-c", allowedCPUs(id))

	t.Log("lower limits stop no guest")
	pidFile := "/run/libvirt/qemu/" + id + ".pid"
	pid := second.ok("cat", pidFile)
	l.restartWith("second", asSecond+"--node-cpus 0 --node-memory 300M")
	l.restartWith("first", asFirst+"--node-memory 300M --node-cpus 1")
	first.awaitOffer("second", nodeOffer{4, 300})
	first.awaitOffer("first", nodeOffer{4, 300})
	second.awaitOutput("0", "sh", "-c", allowedCPUs(id))
	second.awaitOutput(pid, "cat", pidFile)

	first.hibernate(id)
	first.ec2Fails("InsufficientInstanceCapacity", "start-instances", "--instance-ids", id)
	l.restartWith("first", asFirst+"--node-memory 600M --node-cpus 1")
	first.awaitOffer("first", nodeOffer{4, 600})
	first.ec2("start-instances", "--instance-ids", id)
	first.await("running", id)
	first.ok("sh", "-c", "grep -qa -e -incoming /proc/$(cat "+pidFile+")/cmdline")
	first.awaitOutput("1", "sh", "-c", allowedCPUs(id))
}
