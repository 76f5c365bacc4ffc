package deploy

import (
	"cmp"
	"context"
	"encoding/base64"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/admin"
)

// facts are what a host says of itself; see host.sh. "skew" is by how many seconds its clock is off at least.
type facts map[string]string

func (f facts) number(name string) int64 {
	whole, _, _ := strings.Cut(f[name], ".")
	n, _ := strconv.ParseInt(whole, 10, 64)
	return n
}

// look asks the host for its facts, and which of some addresses it reaches first.
func (j *job) look(ctx context.Context, addresses ...string) error {
	j.step("checking")
	before := time.Now().Unix()
	out, err := j.run(ctx, nil, append([]string{"facts"}, addresses...)...)
	j.facts = facts{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		j.facts[name] = value
	}
	its := j.facts.number("clock")
	j.facts["skew"] = strconv.FormatInt(max(before-its, its-time.Now().Unix(), 0), 10)
	return err
}

const (
	supported = "eucad is packaged for Debian 12, Ubuntu 24.04, EL 9 and later ones, with systemd"
	skewMost  = 60   // seconds: certificates are good from a few minutes before they are made
	freeLeast = 1024 // MiB, for eucad, libvirt and QEMU
	mtuLeast  = 1410 // leaves guests IPv6's 1280 inside VXLAN and WireGuard
)

// HostName is the form of the name of a host; see peer.Identity.
var HostName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9.-]{0,61}[A-Za-z0-9])?$`)

func (f facts) checkSystem() error {
	least := map[string]int64{"debian": 12, "ubuntu": 24, "rhel": 9, "fedora": 38}
	for family := range strings.FieldsSeq(f["system"] + " " + f["like"]) {
		if least[family] == 0 {
			continue
		}
		if f["systemd"] != "" && (f["release"] == "" || f.number("release") >= least[family]) { // Debian's next has none
			return nil
		}
		break
	}
	return problemf(supported, "it has %s %s", cmp.Or(f["system"], "an unknown system"), f["release"])
}

func (f facts) checkClock() error {
	if f.number("skew") > skewMost {
		return problemf("timedatectl set-ntp true, there and here", "its clock is %s off this host's",
			time.Duration(f.number("skew"))*time.Second)
	}
	return nil
}

func (f facts) checkDisk() error {
	if f.number("free") < freeLeast {
		return problemf("free some space there", "it has %s MiB free in /usr or /var, and needs %d", f["free"], freeLeast)
	}
	return nil
}

// checkOwner returns an error if the host has what belongs to another cloud than c.
func (f facts) checkOwner(c admin.Cloud) error {
	const fix = "if nobody needs what it has, there: systemctl stop eucad; eucad purge --yes"
	switch {
	case f["frontend"] != "" && f["name"] == c.FrontEnd:
		return problemf("eucad setup changes that one; eucad purge and the package manager remove it",
			"it is the front end itself")
	case f["frontend"] != "":
		return problemf(fix, "it is the front end of another cloud")
	case f["ca"] != "" && f["ca"] != base64.StdEncoding.EncodeToString(c.CA):
		return problemf(fix, "it belongs to another cloud")
	}
	return nil
}

// checkName returns an error unless the host can be in c as t says, by its name.
func (f facts) checkName(c admin.Cloud, t Target) error {
	const fix = "give it another one: hostnamectl set-hostname NAME"
	name := f["name"]
	switch h := member(c, name); {
	case !HostName.MatchString(name) || strings.HasPrefix(name, "localhost"):
		return problemf(fix, "%q is no name for a host of a cloud", name)
	case name == c.FrontEnd || h.Name != "" && f["ca"] == "":
		return problemf(fix+"; or if that one is gone: eucad node remove "+name, "another host has the name %s", name)
	case h.Name != "" && (h.Zone != t.Zone || h.Head != t.has("cluster") || h.Node != t.has("node")):
		return problemf("eucad uninstall it first", "it is in the cloud already, with another role or zone (%s)", h.Zone)
	}
	return nil
}

// checkWay returns an error unless the host has a good way to one of some addresses.
func (f facts) checkWay(addresses []string) error {
	switch {
	case f["join"] == "":
		return problemf("open that port in firewalls on the way, or name another address: --set join=HOST:PORT",
			"it does not reach %s", strings.ReplaceAll(strings.Join(addresses, " or "), caller, "where ssh comes from"))
	case f["narrow"] != "":
		return problemf("give all hosts, and the switches between them, the same MTU",
			"its MTU is %s, and packets so large do not reach %s", f["mtu"], f["join"])
	case f["mtu"] != "" && f.number("mtu") < mtuLeast:
		return problemf("raise it", "its MTU is %s, and guests' packets need %d", f["mtu"], mtuLeast)
	}
	if own := mtuAt(f["join"]); own != 0 && f["mtu"] != "" && int64(own) != f.number("mtu") {
		return problemf("give all hosts the same MTU", "its MTU is %s, and that of this host %d", f["mtu"], own)
	}
	return nil
}

// mtuAt returns the MTU of this host's device with the address of HOST:PORT, 0 if it has none.
func mtuAt(address string) int {
	host, _, _ := net.SplitHostPort(address)
	devices, _ := net.Interfaces()
	for _, d := range devices {
		has, _ := d.Addrs()
		if slices.ContainsFunc(has, func(a net.Addr) bool { return strings.HasPrefix(a.String(), host+"/") }) {
			return d.MTU
		}
	}
	return 0
}

// checkRoutes returns an error if a host that is new has use for addresses that eucad takes.
func (f facts) checkRoutes(c admin.Cloud, t Target) error {
	for route := range strings.FieldsSeq(f["routes"]) {
		if !strings.Contains(route, "/") {
			route += "/32"
		}
		switch p, _ := netip.ParsePrefix(route); {
		case f["ca"] != "" || p.Bits() < 8: // they are eucad's own, or stand for the default
		case slices.ContainsFunc(c.Reserved, p.Overlaps):
			return problemf("give that network other addresses", "it has a route to %s, and eucad takes %s", p, c.Reserved)
		case p.Overlaps(c.PublicRange) && p.Bits() >= c.PublicRange.Bits() && t.Settings["public-interface"] == "":
			return problemf("if that is the public network: --set public-interface=DEVICE",
				"it has a route to %s, where the cloud's public addresses are", p)
		}
	}
	return nil
}

func (f facts) checkCPU(t Target) error {
	if t.has("node") && f["arch"] != "x86_64" {
		return problemf("it can be a head: --role cluster", "its CPU is %s, and guests run on x86_64 only", f["arch"])
	}
	return nil
}
