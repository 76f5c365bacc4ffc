package model

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/hyper"
	"eucad/hyper/sim"
	"eucad/net/fabric"
	"eucad/roles/cluster"
	"eucad/roles/config"
	"eucad/roles/peer"
	peervolume "eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/roles/plan/measure"
	"eucad/store/base/clock"
	"eucad/store/block"
	resource "eucad/store/cloud"
)

// A fleet stands in for the hosts of a large cloud, which would not fit on one machine. Its hosts join with
// certificates of their own, and make the calls of real hosts at the same intervals, through the real relay of a head.
// They have no guests, networks or gossip.
type fleet struct {
	*cloud
	ctx      context.Context
	running  sync.WaitGroup
	operator *admin.Client
	hosts    []*fakeHost
	byName   sync.Map

	started  atomic.Int64 // guests whose start the front end has acknowledged
	measured atomic.Int64 // guests in all reports of minutes
}

// A fakeHost is a head or a node of a fleet.
type fakeHost struct {
	*fleet
	dialer net.Dialer
	creds  *peer.Credentials
	up     *peer.Client
	hello  plan.Hello
	pool   *fakePool

	mu     sync.Mutex
	guests map[string]string // root volume by instance ID
}

// A fakePool is a zone's volume server. It lists its volumes, because the front end compares them with its records.
type fakePool struct {
	*sim.Volumes
	id    string
	cloud peervolume.Snapshots
	infos sync.Map // block.Info by ID
}

func (p *fakePool) create(ctx context.Context, d hyper.Disk) error {
	p.infos.Store(d.ID, block.Info{ID: d.ID, Size: d.SizeBytes, Base: d.Base, InUse: true, Epoch: 1})
	return p.cloud.Created(ctx, d.ID)
}

func (p *fakePool) Space(context.Context) (used, total int64, _ error) { return 0, 1 << 50, nil }

func (p *fakePool) List(context.Context) (block.Listing, error) {
	l := block.Listing{ID: p.id, MaxSize: 16 << 40}
	for _, info := range p.infos.Range {
		l.Volumes = append(l.Volumes, info.(block.Info))
	}
	slices.SortFunc(l.Volumes, func(a, b block.Info) int { return strings.Compare(a.ID, b.ID) })
	return l, nil
}

func newFleet(c *cloud) *fleet {
	ctx, cancel := context.WithCancel(context.Background())
	f := &fleet{cloud: c, ctx: ctx, operator: admin.NewClient(c.front.dir)}
	c.t.Cleanup(func() {
		cancel()
		f.running.Wait()
	})
	return f
}

// join gets the credentials of a host, which connects from its own address.
func (f *fleet) join(role peer.Role, name, zone string, at netip.AddrPort) (*fakeHost, error) {
	var token admin.Token
	err := f.operator.Call(f.ctx, "POST", fmt.Sprintf("/tokens?role=%s&zone=%s", role, zone), &token)
	if err != nil {
		return nil, err
	}
	h := &fakeHost{fleet: f, guests: map[string]string{}, hello: plan.Hello{Version: config.Version,
		Net: resource.Net{Addr: at.String(), Tunnel: at.Addr()}, Volumes: plan.VolumesHello{}}}
	h.dialer.LocalAddr = &net.TCPAddr{IP: at.Addr().AsSlice()}
	f.byName.Store(name, h)
	h.creds, err = peer.Join(f.ctx, peer.JoinOptions{Token: token.Token, Address: f.front.args[7], Name: name,
		Dir: f.path("hosts", name), Version: config.Version, Transient: true, Dial: h.dialer.DialContext})
	return h, err
}

func (h *fakeHost) dial(address string, server peer.Identity) *peer.Client {
	return peer.NewClient(peer.ClientOptions{Address: address, Peer: server, Credentials: h.creds,
		Version: config.Version, Dial: h.dialer.DialContext})
}

// addZone adds a head and at most nodesPerZone nodes, each with capacity for guestsPerNode t2.nano instances.
func (f *fleet) addZone(zone string, count int) {
	subnet := nextSubnet()
	address := func(n int) netip.AddrPort { return netip.MustParseAddrPort(fmt.Sprintf("%s%d:18774", subnet, n)) }
	head := f.addHead(zone, address(1))
	nodes := make([]*fakeHost, count)
	var joining errgroup.Group
	joining.SetLimit(8)
	for n := range nodes {
		joining.Go(func() error {
			h, err := f.join(peer.Node, fmt.Sprintf("node-%s-%d", zone, n), zone, address(2+n))
			if err != nil {
				return err
			}
			nodes[n], h.pool = h, head.pool
			h.up = h.dial(address(1).String(), head.creds.Identity()).Under("/frontend")
			h.hello.Node = &plan.NodeHello{Arch: "x86_64", Kind: "sim", Features: resource.AllFeatures(), MemoryLimited: true,
				Host: resource.Capacity{CPUs: guestsPerNode, MemoryMiB: 512 * guestsPerNode, DiskGiB: 1 << 20}}
			return h.announce()
		})
	}
	f.must(joining.Wait())
	f.hosts = append(append(f.hosts, head), nodes...)
}

func (f *fleet) addHead(zone string, at netip.AddrPort) *fakeHost {
	head, err := f.join(peer.Cluster, "head-"+zone, zone, at)
	f.must(err)
	server, address := head.creds.Server()
	head.up, head.hello.Cluster = head.dial(address, server), &plan.ClusterHello{Regime: plan.Edge, Shares: true}
	head.pool = &fakePool{Volumes: sim.NewVolumes(nil), id: zone, cloud: peervolume.Snapshots{Client: head.up}}
	relay := cluster.New(cluster.Options{Self: head.creds.Identity(), Credentials: head.creds, Version: config.Version,
		FrontEnd: head.up, Hosts: func() plan.Hosts { return plan.Hosts{} }, Term: func() uint64 { return 0 },
		Volumes: head.pool})
	mux := http.NewServeMux()
	mux.Handle("/", relay.Handler(http.NotFoundHandler()))
	mux.HandleFunc("POST /node/{name}"+plan.MinutesPath, func(w http.ResponseWriter, r *http.Request) {
		h, _ := f.byName.Load(r.PathValue("name"))
		json.NewEncoder(w).Encode(h.(*fakeHost).minute())
	})
	l, err := net.Listen("tcp", at.String())
	f.must(err)
	f.running.Go(func() {
		peer.NewServer(peer.ServerOptions{Credentials: head.creds, Version: config.Version, Handler: mux}).Serve(f.ctx, l)
	})
	f.must(head.announce())
	return head
}

// every calls work periodically. Hosts start at different times, so each has a phase of its own.
func (f *fleet) every(period time.Duration, work func()) {
	f.running.Go(func() {
		for wait := rand.N(period); clock.Sleep(f.ctx, clock.System, wait); wait = period {
			work()
		}
	})
}

func (h *fakeHost) call(path string, in any) bool {
	err := h.up.Call(h.ctx, "POST", path, in, nil)
	if err != nil && h.ctx.Err() == nil {
		h.t.Log(err)
	}
	return err == nil
}

// announce registers the host, and keeps its lease.
func (h *fakeHost) announce() error {
	h.every(plan.LeaseEvery, func() { h.call(plan.LeasePath, struct{}{}) })
	return h.up.Call(h.ctx, "POST", plan.HelloPath, h.hello, nil)
}

// run starts the host's watches and the calls that it makes every minute. It returns when the host has its plan.
func (h *fakeHost) run() {
	planned, gotPlan := context.WithTimeout(h.ctx, waitMax)
	defer gotPlan()
	h.running.Go(func() {
		h.up.Watch(h.ctx, plan.PlanPath, "", func(_ string, data json.RawMessage) error {
			defer gotPlan()
			return h.takePlan(data)
		})
	})
	<-planned.Done()
	h.running.Go(func() { h.up.Watch(h.ctx, plan.WelcomePath, "", func(string, json.RawMessage) error { return nil }) })
	h.every(time.Minute, func() { h.call(plan.HelloPath, h.hello) })
	var number int64
	h.every(time.Minute, func() {
		number++
		t := plan.Traffic{Number: number, Bytes: map[string]map[string]uint64{}}
		h.mu.Lock()
		for id := range h.guests {
			t.Bytes[id] = map[string]uint64{fabric.TrafficKinds[0]: 1 + rand.Uint64N(1e7)}
		}
		h.mu.Unlock()
		if len(t.Bytes) > 0 {
			h.call(plan.TrafficPath, t)
		}
	})
}

// takePlan creates the volume of each new machine, and reports it as running.
func (h *fakeHost) takePlan(data json.RawMessage) error {
	if !bytes.Contains(data, []byte(`"Machines"`)) { // decoding the list of hosts would take a good part of the run
		return nil
	}
	var m struct{ Machines []plan.Machine }
	if err := json.Unmarshal(data, &m); err != nil {
		return err
	}
	var started []plan.Status
	var volumes errgroup.Group
	h.mu.Lock()
	for _, g := range m.Machines {
		if h.guests[g.ID] == "" {
			h.guests[g.ID] = g.Disks[0].ID
			volumes.Go(func() error { return h.pool.create(h.ctx, g.Disks[0]) })
			started = append(started, plan.Status{ID: g.ID, State: hyper.Running, Boot: g.Boot, Since: g.Since,
				Disks: []string{g.Disks[0].ID}})
		}
	}
	h.mu.Unlock()
	if started != nil {
		h.running.Go(func() {
			if err := volumes.Wait(); err != nil {
				h.t.Log(err)
			}
			for !h.call(plan.ReportPath, started) && clock.Sleep(h.ctx, clock.System, time.Second) {
			}
			h.started.Add(int64(len(started)))
		})
	}
	return nil
}

// minute makes up a report in which every value is noise, which is the most costly kind to store.
func (h *fakeHost) minute() measure.Report {
	io := func() hyper.IOCounters {
		ops := rand.Uint64N(5000)
		return hyper.IOCounters{Ops: ops, Bytes: (ops + rand.Uint64N(5000)) * 4096, Time: rand.N(5 * time.Second)}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	r := measure.Report{Guests: make(map[string]*measure.Guest, len(h.guests))}
	for id, volume := range h.guests {
		r.Guests[id] = &measure.Guest{Seconds: 60, CPU: 100 * rand.Float64(),
			Network: fabric.Stats{RxBytes: rand.Uint64N(1e7), RxPackets: rand.Uint64N(1e4), TxBytes: rand.Uint64N(1e7),
				TxPackets: rand.Uint64N(1e4)},
			Disks: []measure.Disk{{ID: volume, DiskCounters: hyper.DiskCounters{Read: io(), Write: io()}}}}
	}
	h.measured.Add(int64(len(r.Guests)))
	return r
}
