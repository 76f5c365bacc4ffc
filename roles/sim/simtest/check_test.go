package simtest

import (
	"context"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A table is what the store holds, of all accounts.
type table struct {
	instances  map[string]cloud.Instance
	interfaces []cloud.Interface
	addresses  []cloud.Address
	volumes    []cloud.Volume
	nodes      []cloud.Node
	strays     map[string]bool // keys
	use        map[string]cloud.Use
}

func (w *world) table() table {
	w.t.Helper()
	t := table{instances: map[string]cloud.Instance{}, strays: map[string]bool{}}
	w.front.read(func(ctx context.Context, rx store.Rx) (err error) {
		for _, account := range w.front.accounts {
			is, err := ec2.Instances.List(ctx, rx, account)
			if err != nil {
				return err
			}
			for _, i := range is {
				t.instances[i.ID] = i
			}
			ns, err := ec2.Interfaces.List(ctx, rx, account)
			if err != nil {
				return err
			}
			as, err := ec2.Addresses.List(ctx, rx, account)
			if err != nil {
				return err
			}
			t.interfaces, t.addresses = append(t.interfaces, ns...), append(t.addresses, as...)
		}
		if t.volumes, err = ec2.Volumes.All(ctx, rx); err != nil { // List leaves some out
			return err
		}
		if t.nodes, err = ec2.Nodes.All(ctx, rx); err != nil {
			return err
		}
		for _, n := range t.nodes {
			all, err := ec2.StraysOnNode(ctx, rx, n.Name)
			if err != nil {
				return err
			}
			for _, s := range all {
				t.strays[s.Key()] = true
			}
		}
		t.use, err = ec2.NodeUse(ctx, rx)
		return err
	})
	return t
}

// check looks for what must never be.
func (w *world) check() {
	t := &w.checked
	if rev := w.cloud.FrontEnd().DB().Rev(); t.instances == nil || rev != w.checkedRev {
		w.checked, w.checkedRev = w.table(), rev
		w.checkAddresses(t)
		w.checkUse(t)
		w.checkMarket(t)
		w.checkDeviceCounts()
		w.checkDescribed(t)
	}
	w.checkDeadlines(t)
	w.checkDevices(t)
	running := map[string]string{}
	for _, h := range w.hosts {
		for id, s := range h.machines() {
			if s.State != hyper.Running || s.Paused {
				continue
			}
			if on, twice := running[id]; twice {
				w.failf("%s runs on %s and on %s", id, on, h.Name)
			}
			running[id] = h.Name
		}
		h.guard.mu.Lock()
		for _, wrong := range h.guard.wrong {
			w.failf("%s: %s", h.Name, wrong)
		}
		for id, boot := range h.guard.removed {
			i, ok := t.instances[id]
			moved := w.network && (i.Node != h.Name || i.Boot > boot)
			if ok && !moved && i.State != cloud.ShuttingDown && i.State != cloud.Terminated {
				w.failf("%s is %s, and %s removed it", id, i.State, h.Name)
			}
		}
		h.guard.mu.Unlock()
	}
	for _, clash := range w.cloud.Volumes.Clashes() {
		w.failf("the volume server had to step in: %s", clash)
	}
	w.checkLosses(t)
	over := map[string]int{}
	for id, node := range running {
		i, ok := t.instances[id]
		if left := i.Fencing && t.strays[cloud.StrayKey(id, node)]; !ok || i.Node != node && i.Next() != node && !left {
			w.failf("%s runs on %s, its row says %q", id, node, i.Node)
		}
		if i.Node == node && (i.State == cloud.Stopped || i.State == cloud.Terminated) {
			w.failf("%s is %s, and runs on %s", id, i.State, node)
		}
		over[node] += i.CPUs
	}
	for _, n := range t.nodes {
		if over[n.Name] > n.CPUs {
			w.failf("%s runs guests with %d CPUs, and may have %d", n.Name, over[n.Name], n.CPUs)
		}
	}
}

// checkLosses looks whether a node that lives has paused guests that are
// started elsewhere before their volumes are taken from it.
func (w *world) checkLosses(t *table) {
	for _, l := range w.cloud.Volumes.Losses() {
		n := slices.IndexFunc(t.volumes, func(v cloud.Volume) bool { return v.ID == l.Volume })
		if n < 0 {
			continue // it was to end
		}
		i := t.instances[t.volumes[n].InstanceID]
		if w.client.rooted[i.ID] || i.State != cloud.Pending && i.State != cloud.Running {
			continue
		}
		for _, h := range w.hosts {
			if lived := l.At.Sub(h.booted); h.Name == l.Host && h.Agent() != nil && lived > plan.MoveAfter {
				w.failf("%s was taken from %s, which had lived for %v and had it open", l.Volume, l.Host, lived)
			}
		}
	}
}

func (h *host) machines() map[string]hyper.Status {
	all, err := h.Driver.List(context.Background())
	if err != nil {
		h.w.t.Fatal(err)
	}
	out := map[string]hyper.Status{}
	for _, s := range all {
		out[s.ID] = s
	}
	return out
}

func (w *world) checkAddresses(t *table) {
	type place struct {
		vpc string
		ip  netip.Addr
	}
	private, public := map[place]string{}, map[netip.Addr]string{}
	for _, n := range t.interfaces {
		for _, ip := range append([]netip.Addr{n.PrivateIP}, n.Secondary...) {
			if other := private[place{n.VpcID, ip}]; other != "" {
				w.failf("%s and %s both have %s", n.ID, other, ip)
			}
			private[place{n.VpcID, ip}] = n.ID
		}
	}
	zone := map[string]string{} // by interface
	for _, n := range t.interfaces {
		zone[n.ID] = n.Zone
	}
	for _, a := range t.addresses {
		if z := zone[a.InterfaceID]; z != "" && (own[z].IsValid() && a.Zone != z || !own[z].IsValid() && a.Zone != "") {
			w.failf("%s, of the range of %q, leads to %s in %s", a.ID, a.Zone, a.InterfaceID, z)
		}
		if p := own[a.Zone]; a.Zone != "" && !p.Contains(a.IP) || a.Zone == "" && !pool.Contains(a.IP) {
			w.failf("%s is %s, which is not in the range of %q", a.ID, a.IP, a.Zone)
		}
		if other := public[a.IP]; other != "" {
			w.failf("%s and %s are both %s", a.ID, other, a.IP)
		}
		public[a.IP] = a.ID
	}
}

// A stay is one of an instance in the state pending.
type stay struct {
	since time.Time // as stored
	seen  time.Time // by us, which may be later
}

// checkDeadlines looks whether launches are given up in time, and not before,
// whatever clocks say.
func (w *world) checkDeadlines(t *table) {
	const slack = time.Minute
	for id, i := range t.instances {
		was, waited := w.stays[id]
		switch {
		case i.State == cloud.Pending && (!waited || !was.since.Equal(i.Since)):
			w.stays[id] = stay{i.Since, time.Now()}
		case i.State == cloud.Pending:
			from := was.seen
			if w.front.start.After(from) { // waits begin anew with the front end
				from = w.front.start
			}
			if d := time.Since(from); d > launchTime+i.MemoryTime()+hyper.PinTime(i.MemoryMiB, i.Devices.Count)+slack {
				w.failf("%s is pending for %v", id, d)
			}
		case waited:
			if d := time.Since(was.seen); i.Reason != nil && strings.Contains(i.Reason.Detail, "not running after") &&
				d < launchTime-slack {
				w.failf("%s was given up after %v: %s", id, d, i.Reason.Detail)
			}
			delete(w.stays, id)
		}
	}
}

var described = regexp.MustCompile(
	`(?s)<instanceId>(i-[0-9a-f]{17})</instanceId>.*?<instanceState><code>\d+</code><name>([a-z-]+)</name>`,
)

// checkDescribed compares what users see with what is stored.
func (w *world) checkDescribed(t *table) {
	for _, account := range w.front.accounts {
		_, body := w.front.call(account, "DescribeInstances")
		seen := map[string]string{}
		for _, m := range described.FindAllStringSubmatch(body, -1) {
			seen[m[1]] = m[2]
		}
		for id, i := range t.instances {
			if i.AccountID == account && seen[id] != string(i.State) {
				w.failf("%s is %s, and described as %q", id, i.State, seen[id])
			}
			delete(seen, id)
		}
		if len(seen) > 0 {
			w.failf("described and not there: %v", seen)
		}
	}
}

func (w *world) checkUse(t *table) {
	sum := map[string]cloud.Use{}
	for _, i := range t.instances {
		if i.Holds() {
			u := sum[i.Node]
			u.Instances, u.CPUs, u.MemoryMiB = u.Instances+1, u.CPUs+i.CPUs, u.MemoryMiB+i.MemoryMiB
			sum[i.Node] = u
		}
		if next := i.Next(); next != "" {
			u := sum[next]
			u.CPUs, u.MemoryMiB = u.CPUs+i.CPUs, u.MemoryMiB+i.MemoryMiB
			sum[next] = u
		}
	}
	for _, v := range t.volumes {
		if v.Node != "" {
			u := sum[v.Node]
			u.DiskGiB += v.SizeGiB
			sum[v.Node] = u
		}
	}
	for _, n := range t.nodes {
		u, stored := sum[n.Name], t.use[n.Name]
		u.Spot, u.Leaving, u.Reserved = stored.Spot, stored.Leaving, stored.Reserved // checkStore sums these
		if t.use[n.Name] != u {
			w.failf("node_use of %s is %+v, the sum over rows %+v", n.Name, t.use[n.Name], u)
		}
		w.checkGuarantees(n, u)
	}
}
