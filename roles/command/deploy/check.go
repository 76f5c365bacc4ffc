package deploy

import (
	"cmp"
	"context"
	"encoding/base64"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/store/base/distro"
	"eucad/store/base/lazy"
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
	skewMost  = 60   // seconds: certificates are good from a few minutes before they are made
	freeLeast = 1024 // MiB, for eucad, libvirt and QEMU
	mtuLeast  = 1410 // leaves guests IPv6's 1280 inside VXLAN and WireGuard
)

// HostName is the form of the name of a host; see peer.Identity.
var HostName = lazy.Regexp(`^[A-Za-z0-9]([A-Za-z0-9.-]{0,61}[A-Za-z0-9])?$`)

func (f facts) checkSystem() error {
	_, oldest, known := distro.Find(f["system"] + " " + f["like"])
	if known && f["systemd"] != "" && (f["release"] == "" || f.number("release") >= int64(oldest)) { // sid has none
		return nil
	}
	return problemf(supported(), "unsupported operating system: %s %s",
		cmp.Or(f["system"], "an unknown system"), f["release"])
}

func supported() string {
	var systems []string
	for _, family := range distro.Families() {
		_, oldest, _ := strings.Cut(strings.Fields(family.Get("systems"))[0], ":")
		systems = append(systems, family.Get("name")+" "+oldest)
	}
	return "eucad needs systemd and " + strings.Join(systems, ", ") + " or later"
}

func (f facts) checkClock() error {
	if f.number("skew") > skewMost {
		return problemf("run timedatectl set-ntp true on both hosts", "its clock differs from this host's by %s",
			time.Duration(f.number("skew"))*time.Second)
	}
	return nil
}

func (f facts) checkDisk() error {
	if f.number("free") < freeLeast {
		return problemf("free disk space on that host",
			"it has %s MiB free in /usr or /var, and needs %d", f["free"], freeLeast)
	}
	return nil
}

// checkOwner returns an error if the host has what belongs to another cloud than c.
func (f facts) checkOwner(c admin.Cloud) error {
	const fix = "if its data is no longer needed, run on it: systemctl stop eucad; eucad purge --yes"
	has := func(ca []byte) bool { return f["ca"] == base64.StdEncoding.EncodeToString(ca) }
	switch ours := has(c.CA) || slices.ContainsFunc(c.FormerCAs, has); {
	case c.Shared && ours:
	case f["frontend"] != "" && f["name"] == c.FrontEnd:
		return problemf("use eucad setup to reconfigure the front end, or eucad purge and the package manager to remove it",
			"it is the front end itself")
	case f["frontend"] != "":
		return problemf(fix, "it is the front end of another cloud")
	case f["ca"] != "" && !ours:
		return problemf(fix, "it belongs to another cloud")
	}
	return nil
}

// checkName returns an error unless the host can be in c as t says, by its name.
func (f facts) checkName(c admin.Cloud, t Target) error {
	const fix = "rename it: hostnamectl set-hostname NAME"
	name := f["name"]
	switch h := member(c, name); {
	case !HostName.MatchString(name) || strings.HasPrefix(name, "localhost"):
		return problemf(fix, "%q is not a valid host name", name)
	case name == c.FrontEnd && !c.Shared || h.Name != "" && f["ca"] == "":
		return problemf(fix+"; or, if the other host no longer exists: eucad node "+
			"remove "+name, "another host has the name %s", name)
	case h.Name != "" && (h.Zone != t.Zone || h.Head != t.has("cluster") || h.Node != t.has("node")):
		return problemf("run eucad uninstall for it first",
			"it has already joined with a different role or zone (%s)", h.Zone)
	}
	return nil
}

// checkWay returns an error unless the host has a good way to one of some addresses.
func (f facts) checkWay(addresses []string) error {
	switch {
	case f["join"] == "":
		return problemf("open that port in all firewalls on the path (eucad doctor --firewall on the target host prints "+
			"the commands), or use another address: --set join=HOST:PORT",
			"it cannot reach %s", strings.ReplaceAll(strings.Join(addresses, " or "), caller, "where ssh comes from"))
	case f["narrow"] != "":
		return problemf("set the same MTU on all hosts and the switches between them",
			"its MTU is %s, but packets of that size do not reach %s", f["mtu"], f["join"])
	case f["mtu"] != "" && f.number("mtu") < mtuLeast:
		return problemf("increase the MTU", "its MTU is %s, but instance traffic needs %d", f["mtu"], mtuLeast)
	}
	if own := mtuAt(f["join"]); own != 0 && f["mtu"] != "" && int64(own) != f.number("mtu") {
		return problemf("set the same MTU on all hosts", "its MTU is %s, but this host's is %d", f["mtu"], own)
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
			return problemf("move that network to another address range", "its route to %s overlaps %s, which eucad reserves",
				p, c.Reserved)
		case p.Overlaps(c.PublicRange) && p.Bits() >= c.PublicRange.Bits() && t.Settings["public-interface"] == "":
			return problemf("if that is the public network: --set public-interface=DEVICE",
				"its route to %s overlaps the cloud's public address range", p)
		}
	}
	return nil
}

func (f facts) checkCPU(t Target) error {
	if t.has("node") && f["arch"] != "x86_64" {
		return problemf("use it as a head instead: --role cluster", "its CPU is %s, and guests run on x86_64 only", f["arch"])
	}
	return nil
}
