package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/api/admin"
)

// A Target is a host that is to be in the cloud.
type Target struct {
	Host     string            // as ssh knows it
	Zone     string            // "": the only one
	Settings map[string]string // flags of its eucad; role is one
}

func (t Target) has(role string) bool {
	return t.Settings["role"] == "all" || slices.Contains(strings.Split(t.Settings["role"], ","), role)
}

// IsFrontEnd reports whether the target is to be a further front end.
func (t Target) IsFrontEnd() bool {
	return t.Settings["role"] == "all" || t.Settings["role"] == "frontend"
}

// An installation is an Install under way.
type installation struct {
	*Deployment
	packages []Package
	targets  []Target
	conf     Conf     // of this host's service, if a target is a front end
	names    sync.Map // who has each, of the targets
}

// Install has the targets be in service: front ends and heads, then nodes. One that fails stops no other.
func (d *Deployment) Install(ctx context.Context, targets []Target) error {
	c, end, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	in := installation{Deployment: d, targets: targets}
	if in.packages, err = ReadPackages(ctx, d.Packages); err != nil {
		return err
	}
	if err := neighbours(in.packages[0].Version, c.Version); err != nil {
		return err
	}
	if slices.ContainsFunc(targets, Target.IsFrontEnd) {
		if in.conf, err = ReadConf(); err != nil {
			return fmt.Errorf("read the settings for the new front ends: %w", err)
		}
	}
	var all []*job
	for _, heads := range []bool{true, false} {
		if c, err = d.cloud(ctx); err != nil {
			return err
		}
		of, from := map[*job]Target{}, len(all)
		for _, t := range targets {
			if (t.has("cluster") || t.IsFrontEnd()) == heads {
				all = append(all, d.newJob(t.Host, shell{d.SSH, t.Host}))
				of[all[len(all)-1]] = t
			}
		}
		each(all[from:], func(j *job) error { return in.install(ctx, c, j, of[j]) })
	}
	return failures(all, "fix the problems and run the command again")
}

func (in *installation) install(ctx context.Context, c admin.Cloud, j *job, t Target) error {
	if err := in.check(ctx, c, j, &t); err != nil {
		return err
	}
	f, version := j.facts, in.packages[0].Version
	h, front := member(c, f["name"]), frontEnd(in.frontEnds, f["name"])
	serves := f["active"] != "" && f["version"] != "" && (!t.IsFrontEnd() || front.Alive) &&
		(t.Settings["role"] == "frontend" || h.Name != "" && !h.Lost)
	switch {
	case serves:
		j.warnOfFirewalls(ctx)
		j.step("already in service, with eucad %s", cmp.Or(h.Version, front.Version))
	case in.DryRun:
		j.step("would join %s as %s, with eucad %s", cmp.Or(t.Zone, "the cloud"), t.Settings["role"], version)
	}
	if in.DryRun {
		return nil
	}
	if err := in.remember(f["name"], t.Host); err != nil || serves {
		return err
	}
	if f["version"] != version {
		j.step("installing eucad %s", version)
		if err := j.send(ctx, "install", in.packages); err != nil {
			return err
		}
	}
	if t.IsFrontEnd() {
		j.step("copying the settings")
		if err := in.copyTemplate(ctx, j, &t); err != nil {
			return err
		}
	}
	j.step("joining %s", f["join"])
	token, err := NewToken(ctx, in.api, f["name"], t, serviceTime+time.Minute)
	if err == nil {
		_, err = j.run(ctx, strings.NewReader(token), append([]string{"join"}, t.Flags(c, f["join"])...)...)
	}
	if err == nil {
		j.warnOfFirewalls(ctx) // they may be why the wait fails
		h, err = in.await(ctx, f["name"], version, roles{frontEnd: t.IsFrontEnd(), host: t.Settings["role"] != "frontend"})
	}
	if err == nil && h.Name == "" {
		j.step("in service: %s (front end)", f["name"])
	} else if err == nil {
		j.joined(h)
	}
	return err
}

// joined tells as what the host is in service.
func (j *job) joined(h admin.Host) {
	if h.Node && h.MemoryMiB == 0 {
		j.Findings = append(j.Findings, admin.Finding{OK: true, What: "it has no memory available for instances",
			Fix: "add memory; on Xen, boot with dom0_mem=2G,max:2G"})
	}
	j.step("in service: %s in %s (%s)", h.Name, h.Zone, cmp.Or(h.Kind, "head"))
}

// NewToken returns one by which the host of that name joins as t says, also if it was removed once.
func NewToken(ctx context.Context, api *admin.Client, name string, t Target, life time.Duration) (string, error) {
	q := url.Values{"role": {"node"}, "zone": {t.Zone}, "name": {name}, "life": {life.String()}}
	if t.has("cluster") {
		q.Set("role", "cluster")
	}
	if t.IsFrontEnd() {
		q.Set("role", "frontend")
		q.Del("zone")
	}
	var token admin.Token
	err := api.Call(ctx, "POST", "/tokens?"+q.Encode(), &token)
	return token.Token, err
}

// Flags returns those of eucad setup for a target that joins c at an address.
func (t Target) Flags(c admin.Cloud, join string) []string {
	all := map[string]string{"join": join, "mesh": c.Mesh}
	maps.Copy(all, t.Settings)
	var flags []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		flags = append(flags, "--"+name+"="+all[name])
	}
	return flags
}

// check returns all that keeps a target from joining. It fills in the zone.
func (in *installation) check(ctx context.Context, c admin.Cloud, j *job, t *Target) error {
	if t.IsFrontEnd() {
		if err := in.checkFrontEnd(c, *t); err != nil {
			return err
		}
		if t.has("node") {
			t.Zone = in.ownZone()
		}
	}
	if leader := frontEnd(in.frontEnds, c.FrontEnd); leader.Address != "" {
		c.Address = leader.Address // the login may come from a standby
	}
	addresses, err := t.Ways(c, caller)
	headComes := in.DryRun && !t.has("cluster") &&
		slices.ContainsFunc(in.targets, func(o Target) bool { return o.has("cluster") && o.Zone == t.Zone })
	if err != nil && !headComes {
		return err
	}
	if err := j.look(ctx, addresses...); err != nil {
		return err
	}
	f := j.facts
	if err := cmp.Or(f.checkSystem(), f.checkOwner(c)); err != nil {
		return err
	}
	if front := frontEnd(in.frontEnds, f["name"]); c.Shared && front.Name != "" && (f["ca"] == "" || !t.IsFrontEnd()) {
		return problemf("rename the host, or run eucad frontend remove "+front.Name+" first",
			"the cloud has a front end named %s", front.Name)
	}
	_, err = packageFor(f, in.packages)
	errs := []error{err, f.checkCPU(*t), f.checkClock(), f.checkDisk(), f.checkName(c, *t), f.checkRoutes(c, *t),
		f.checkSELinux(*t)}
	if addresses != nil {
		errs = append(errs, f.checkWay(addresses))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if other, taken := in.names.LoadOrStore(f["name"], t.Host); taken {
		return problemf("hostnamectl set-hostname NAME", "its host name %s is also used by %s", f["name"], other)
	}
	if t.has("node") && f["hypervisor"] == "" {
		j.Findings = append(j.Findings, admin.Finding{OK: true,
			What: "it has neither KVM nor Xen: its guests are emulated, and slow", Fix: "enable VT-x or AMD-V in its firmware " +
				"settings"})
	}
	return nil
}

// headOf returns a head of a zone: its gateway if the front end names one, because that one is up.
func headOf(c admin.Cloud, zone string) (head admin.Host) {
	for _, h := range c.Hosts {
		if h.Head && h.Zone == zone && !head.Gateway {
			head = h
		}
	}
	return head
}

// Ways fills in the target's zone, and returns where it may reach the host that it has to join,
// the best first. near is an address in the target's own network that may be that host's.
func (t *Target) Ways(c admin.Cloud, near string) ([]string, error) {
	heads := slices.DeleteFunc(slices.Clone(c.Hosts), func(h admin.Host) bool { return !h.Head })
	heads = slices.CompactFunc(heads, func(a, b admin.Host) bool { return a.Zone == b.Zone })
	if t.Zone == "" && !t.IsFrontEnd() && (len(heads) != 1 || t.has("cluster")) {
		return nil, problemf("choose a zone with --zone", "cannot tell which zone it should join")
	}
	if t.Zone == "" && !t.IsFrontEnd() {
		t.Zone = heads[0].Zone
	}
	address := c.Address
	if !t.has("cluster") && !t.IsFrontEnd() {
		address = headOf(c, t.Zone).Address
	}
	host, port, err := net.SplitHostPort(address)
	switch {
	case err != nil:
		return nil, problemf("eucad install --role cluster --zone "+t.Zone+" HOST", "the zone %s has no head", t.Zone)
	case t.Settings["join"] != "":
		return []string{t.Settings["join"]}, nil
	case c.Shared && net.ParseIP(host).IsLoopback():
		return nil, problemf("eucad setup --peer-listen ADDRESS:8774", "the cloud accepts hosts only on loopback")
	case host == "" || net.ParseIP(host).IsUnspecified():
		return []string{near + ":" + port}, nil
	case address == c.Address:
		return []string{address}, nil
	}
	return []string{address, near + ":" + port}, nil
}
