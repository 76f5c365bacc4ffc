package replay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/roles/replay/trace"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler))
	os.Exit(m.Run())
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// A list is a trace in memory.
type list []trace.VM

func (l *list) Next() (v trace.VM, err error) {
	if len(*l) == 0 {
		return v, io.EOF
	}
	v, *l = (*l)[0], (*l)[1:]
	return v, nil
}

func generate(tb testing.TB, w trace.Workload) (all list) {
	tb.Helper()
	source, err := w.Generate()
	must(tb, err)
	for {
		v, err := source.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		must(tb, err)
		all = append(all, v)
	}
}

// hosts returns n nodes, n1 and so on, with 4 GiB for each CPU.
func hosts(n, cpus int) (all []trace.Node) {
	for k := range n {
		all = append(all, trace.Node{Name: fmt.Sprint("n", k+1), CPUs: cpus, MemoryMiB: cpus * 4096})
	}
	return all
}

var (
	oneSize = []trace.Size{{CPUs: 1, MemoryMiB: 1024, Weight: 1}}

	// mixed are the shapes of m5.large, c5.xlarge, r5.large and m5.2xlarge.
	mixed = []trace.Size{{CPUs: 2, MemoryMiB: 8192, Weight: 4}, {CPUs: 4, MemoryMiB: 8192, Weight: 2},
		{CPUs: 2, MemoryMiB: 16384, Weight: 2}, {CPUs: 8, MemoryMiB: 32768, Weight: 1}}
)

// replay runs vms, and returns the result and all events.
func replay(t *testing.T, vms list, o Options) (Result, []Event) {
	t.Helper()
	var events []Event
	if o.Log = func(e Event) { events = append(events, e) }; o.Policy == nil {
		o.Policy = place.DefaultPolicy
	}
	var source trace.Source
	if vms != nil {
		source = &vms
	}
	result, err := Run(t.Context(), source, o)
	must(t, err)
	return result, events
}

func script(t *testing.T, source string) place.Policy {
	t.Helper()
	file := filepath.Join(t.TempDir(), "test.star")
	must(t, os.WriteFile(file, []byte(source), 0o600))
	p, err := place.Find(file, place.Deterministic())
	must(t, err)
	return p
}

// named returns the VMs that have an event of a kind.
func named(events []Event, kind string) (vms []string) {
	for _, e := range events {
		if e.Kind == kind {
			vms = append(vms, e.VM)
		}
	}
	return vms
}

func erlangB(slots int, erlangs float64) float64 {
	loss := 1.0
	for n := 1; n <= slots; n++ {
		loss = erlangs * loss / (float64(n) + erlangs*loss)
	}
	return loss
}

// lost returns the VMs that an ideal loss system with so many slots rejects.
func lost(vms list, slots int) (ids []string) {
	var ends []time.Duration
	for _, v := range vms {
		if ends = slices.DeleteFunc(ends, func(end time.Duration) bool { return end <= v.Arrival }); len(ends) < slots {
			ends = append(ends, v.Arrival+v.Lifetime)
		} else {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

// The tolerances are about two standard errors of a run of that length.
func TestErlangB(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		nodes, cpus, vms         int
		erlangs, loss, tolerance float64
		slow                     bool
	}{
		{2, 5, 1500, 7, 0.0787, 0.025, false},
		{2, 5, 60_000, 7, 0.0787, 0.004, true},
		{10, 10, 60_000, 90, 0.0270, 0.005, true},
	} {
		slots := tt.nodes * tt.cpus
		t.Run(fmt.Sprintf("%d slots, %d VMs", slots, tt.vms), func(t *testing.T) {
			t.Parallel()
			if tt.slow {
				tier.Require(t, tier.Long)
			}
			if formula := erlangB(slots, tt.erlangs); math.Abs(formula-tt.loss) > 0.00005 {
				t.Fatalf("Erlang B gives %.4f, not %.4f", formula, tt.loss)
			}
			vms := generate(t, trace.Workload{Seed: 1, VMs: tt.vms, PerHour: tt.erlangs, Lifetime: time.Hour,
				Sizes: oneSize, Accounts: 1})
			r, events := replay(t, vms, Options{Nodes: hosts(tt.nodes, tt.cpus)})
			loss := float64(r.Rejected) / float64(r.Requests)
			if t.Logf("loss %.4f", loss); math.Abs(loss-tt.loss) > tt.tolerance {
				t.Errorf("loss = %.4f, want %.4f ± %g", loss, tt.loss, tt.tolerance)
			}
			if got, want := named(events, "rejected"), lost(vms, slots); !slices.Equal(got, want) {
				t.Errorf("rejected %v; an ideal loss system rejects %v", got, want)
			}
		})
	}
}

// Boot and shutdown times occupy nodes, but are not billed.
func TestAccountingTotal(t *testing.T) {
	t.Parallel()
	vms := generate(t, trace.Workload{Seed: 2, VMs: 200, PerHour: 20, Lifetime: time.Hour, Sizes: mixed, SpotShare: 0.3,
		Accounts: 5})
	var all, spot float64
	for _, v := range vms {
		hours := float64(v.CPUs) * v.Lifetime.Hours()
		if all += hours; v.Spot {
			spot += hours
		}
	}
	r, _ := replay(t, vms, Options{Nodes: hosts(8, 64), BootTime: 30 * time.Second, ShutdownTime: time.Minute})
	if math.Abs(r.VCPUHours-all) > 1e-4 || math.Abs(r.SpotVCPUHours-spot) > 1e-4 || r.Rejected+r.Preempted > 0 {
		t.Errorf("%f vCPU-hours, %f of Spot, %d rejected, %d preempted; want %f, %f and none", r.VCPUHours,
			r.SpotVCPUHours, r.Rejected, r.Preempted, all, spot)
	}
	if want := (Wait{30, 30, 30, 30, 30}); r.Wait != want {
		t.Errorf("wait = %+v, want %+v", r.Wait, want)
	}
	var occupied float64
	requests := 0
	for _, v := range vms {
		occupied += float64(v.CPUs) * (v.Lifetime + 90*time.Second).Seconds()
	}
	var plotted float64
	for _, s := range r.Series {
		plotted += s.Utilisation * float64(r.VCPUs) * min(r.StepSeconds, r.Seconds-s.Seconds)
		requests += s.Requests
	}
	if math.Abs(plotted/occupied-1) > 1e-3 || requests != len(vms) || len(r.Series) > MaxSamples {
		t.Errorf("%d samples add up to %.0f vCPU-seconds and %d requests, want %.0f and %d", len(r.Series), plotted,
			requests, occupied, len(vms))
	}
}

func TestSpotWithoutNoticeLeavesOnDemandAlone(t *testing.T) {
	t.Parallel()
	both := generate(t, trace.Workload{Seed: 3, VMs: 500, PerHour: 16, Lifetime: time.Hour, Sizes: oneSize,
		SpotShare: 0.5, Accounts: 2})
	onDemand := slices.DeleteFunc(slices.Clone(both), func(v trace.VM) bool { return v.Spot })
	_, alone := replay(t, onDemand, Options{Nodes: hosts(2, 5)})
	r, events := replay(t, both, Options{Nodes: hosts(2, 5)})
	got := slices.DeleteFunc(named(events, "rejected"), func(id string) bool {
		return !slices.ContainsFunc(onDemand, func(v trace.VM) bool { return v.ID == id })
	})
	if want := named(alone, "rejected"); !slices.Equal(got, want) || len(want) == 0 {
		t.Errorf("with Spot load the on-demand VMs %v are rejected, without it %v", got, want)
	}
	if r.Preempted == 0 || r.SpotRejected == 0 || r.Rejected-r.SpotRejected != len(got) || r.Wait.Max != 0 {
		t.Errorf("%d preempted, %d rejected, %d of them Spot, longest wait %gs", r.Preempted, r.Rejected, r.SpotRejected,
			r.Wait.Max)
	}
}

func TestTimelines(t *testing.T) {
	t.Parallel()
	const s = time.Second
	vm := func(id string, arrival, lifetime time.Duration, cpus int) trace.VM {
		return trace.VM{ID: id, Account: id, Arrival: arrival, Lifetime: lifetime, CPUs: cpus, MemoryMiB: 1024,
			Spot: strings.HasPrefix(id, "spot")}
	}
	for _, tt := range []struct {
		name, policy string
		vms          list
		o            Options
		want         string
		check        func(r Result) bool
	}{
		{
			name: "a launch waits for the notice and the shutdown",
			vms:  list{vm("spot", 0, time.Hour, 4), vm("a", 100*s, 50*s, 2)},
			o:    Options{Nodes: hosts(1, 4), BootTime: 10 * s, ShutdownTime: 20 * s, SpotNotice: cloud.SpotNotice},
			want: "0 spot placed n1, 10 spot running n1, 100 a placed n1, 100 spot preempted n1, 240 spot terminated n1, " +
				"250 a running n1, 320 a terminated n1",
			check: func(r Result) bool { return r.Preempted == 1 && r.Wait.Max == 150 && r.PeakVCPUs == 4 },
		},
		{
			name: "a Spot instance is preempted while it boots",
			vms:  list{vm("spot", 0, time.Hour, 4), vm("a", 5*s, 50*s, 2)},
			o:    Options{Nodes: hosts(1, 4), BootTime: 60 * s, SpotNotice: 10 * s},
			want: "0 spot placed n1, 5 a placed n1, 5 spot preempted n1, 15 spot terminated n1, 75 a running n1, " +
				"125 a terminated n1",
			check: func(r Result) bool { return r.SpotVCPUHours == 0 },
		},
		{
			name: "rejected requests are repeated",
			vms:  list{vm("a", 0, 100*s, 4), vm("b", 10*s, time.Hour, 4), vm("c", 20*s, s, 4)},
			o:    Options{Nodes: hosts(1, 4), RetryFor: 3 * time.Minute, Duration: 300 * s},
			want: "0 a placed n1, 0 a running n1, 100 a terminated n1, 130 b placed n1, 130 b running n1, " +
				"200 c rejected InsufficientInstanceCapacity",
			check: func(r Result) bool { return r.Requests == 3 && r.Rejected == 1 && r.Seconds == 300 },
		},
		{
			name:  "a request that is still being repeated at the end is rejected",
			vms:   list{vm("a", 0, time.Hour, 4), vm("b", 10*s, s, 4)},
			o:     Options{Nodes: hosts(1, 4), RetryFor: time.Hour, Duration: 100 * s},
			want:  "0 a placed n1, 0 a running n1, 100 b rejected InsufficientInstanceCapacity",
			check: func(r Result) bool { return r.Rejected == 1 },
		},
		{
			name: "a late VM has its whole lifetime",
			vms:  list{vm("a", 0, 0, 1), vm("b", 2e9*s, 3e9*s, 1)},
			o:    Options{Nodes: hosts(1, 4)},
			want: "0 a placed n1, 0 a running n1, 0 a terminated n1, 2e+09 b placed n1, 2e+09 b running n1, " +
				"5e+09 b terminated n1",
			check: func(r Result) bool { return r.Seconds == 5e9 && r.Utilisation == 0.15 },
		},
		{
			name:  "free CPUs on two nodes are of no use to a large VM",
			vms:   list{vm("a", 0, trace.Forever, 2), vm("b", 0, trace.Forever, 2), vm("c", s, s, 4)},
			o:     Options{Nodes: hosts(2, 4)},
			want:  "0 a placed n1, 0 a running n1, 0 b placed n2, 0 b running n2, 1 c rejected InsufficientInstanceCapacity",
			check: func(r Result) bool { return r.Fragmentation == 0.333333 && r.Utilisation == 0.5 && r.NodesInUse == 2 },
		},
		{
			name: "a VM fails over once there is capacity",
			vms:  list{vm("a", 0, 100*s, 4), vm("b", 0, 202*s, 4)},
			o:    Options{Nodes: hosts(2, 4), Failures: []Failure{{"n1", 60 * s}}},
			want: "0 a placed n1, 0 a running n1, 0 b placed n2, 0 b running n2, 202 b terminated n2, 205 a running n2, " +
				"245 a terminated n2",
			check: func(r Result) bool { return r.FailedOver == 1 && r.Stranded == 0 },
		},
		{
			name: "a policy admits and consolidates",
			policy: `
def admit(need, account):
    return "not you" if account.name == "c" else None
def consolidate(nodes):
    return [(g.id, "n1") for g in nodes[1].guests]
`,
			vms: list{vm("a", 0, 200*s, 1), vm("b", 0, 300*s, 1), vm("c", 0, s, 1)},
			o:   Options{Nodes: hosts(2, 4), MigrationTime: 30 * s},
			want: "0 a placed n1, 0 a running n1, 0 b placed n2, 0 b running n2, 0 c rejected OperationNotPermitted, " +
				"90 b migrated n1, 200 a terminated n1, 300 b terminated n1",
			check: func(r Result) bool { return r.Migrations == 1 && r.PolicyFailures == 0 && r.NodesInUse == 1.3 },
		},
		{
			name:   "a rising price interrupts and rejects Spot VMs",
			policy: "def price(zone, type, usage):\n    return 0.9 if usage.utilization > 0.5 else 0.2\n",
			vms:    list{vm("spot", 0, time.Hour, 1), vm("a", 70*s, 200*s, 2), vm("spot2", 80*s, s, 1)},
			o:      Options{Nodes: hosts(1, 4), SpotMaxPrice: 0.5, SpotNotice: 10 * s},
			want: "0 spot placed n1, 0 spot running n1, 70 a placed n1, 70 a running n1, " +
				"80 spot2 rejected SpotMaxPriceTooLow, 120 spot preempted n1, 130 spot terminated n1, 270 a terminated n1",
			check: func(r Result) bool { return r.SpotPrice == 0.2 && r.PolicyFailures == 0 },
		},
		{
			name:   "a policy that does not end falls back at the step limit",
			policy: "def place(need, nodes):\n    for n in range(1 << 30):\n        pass\n",
			vms:    list{vm("a", 0, s, 1)},
			o:      Options{Nodes: hosts(2, 4)},
			want:   "0 a placed n1, 0 a running n1, 1 a terminated n1",
			check:  func(r Result) bool { return r.PolicyFailures == 1 },
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if tt.policy != "" {
				tt.o.Policy = script(t, tt.policy)
			}
			r, events := replay(t, tt.vms, tt.o)
			var lines []string
			for _, e := range events {
				lines = append(lines, fmt.Sprint(e.At.Seconds(), " ", e.VM, " ", e.Kind, " ", e.Detail))
			}
			if got := strings.Join(lines, ", "); got != tt.want {
				t.Errorf("events:\n%s\nwant:\n%s", got, tt.want)
			}
			if r.Series = nil; !tt.check(r) {
				t.Errorf("unexpected result: %+v", r)
			}
		})
	}
}

// The policy decides by IDs, which are random in a live cloud.
func TestDeterminism(t *testing.T) {
	t.Parallel()
	vms := generate(t, trace.Workload{Seed: 4, VMs: 100, PerHour: 30, Lifetime: time.Hour, Sizes: mixed, Accounts: 7})
	nodes := hosts(6, 16)
	for n := range nodes {
		nodes[n].Zone = fmt.Sprint("zone-", n%2)
	}
	run := func(seed uint64) (string, []Event, Result) {
		r, events := replay(t, vms, Options{Seed: seed, Nodes: nodes, SpotShare: 0.4, Jitter: 0.5, BootTime: time.Minute,
			ShutdownTime: time.Minute, MigrationTime: time.Minute, SpotNotice: cloud.SpotNotice,
			Failures: []Failure{{"n2", time.Hour}}, Policy: script(t, `
def place(need, nodes):
    return nodes[hash(need.account) % len(nodes)].name
def consolidate(nodes):
    return [(g.id, nodes[hash(g.id) % len(nodes)].name) for g in nodes[0].guests]
`)})
		r.Seed = 0
		text, err := json.Marshal(r)
		must(t, err)
		return string(text), events, r
	}
	first, firstEvents, r := run(1)
	if r.Preempted == 0 || r.Migrations == 0 || r.FailedOver == 0 || r.PolicyFailures > 0 {
		r.Series = nil
		t.Errorf("the run does not cover all decisions: %+v", r)
	}
	if again, events, _ := run(1); again != first || !reflect.DeepEqual(events, firstEvents) {
		t.Errorf("two runs differ:\n%s\n%s", first, again)
	}
	if other, _, _ := run(2); other == first {
		t.Error("the seed has no effect")
	}
}

func TestNothingAccumulates(t *testing.T) {
	t.Parallel()
	vms := generate(t, trace.Workload{Seed: 5, VMs: 100, PerHour: 20, Lifetime: time.Hour,
		Sizes: oneSize, SpotShare: 0.5, Accounts: 1})
	for n := range vms {
		vms[n].Account, vms[n].MemoryMiB = fmt.Sprint(n), 1000+n
	}
	ctx := t.Context()
	r := newRun(Options{Policy: place.DefaultPolicy, Nodes: hosts(1, 4)})
	r.maxIdle, r.maxIdleTypes = 10, 10
	must(t, r.openStore(ctx))
	defer r.db.Close()
	_, err := r.play(ctx, &vms)
	must(t, err)
	must(t, r.db.Read(ctx, func(rx store.Rx) error {
		instances, err1 := ec2.Instances.All(ctx, rx)
		volumes, err2 := ec2.Volumes.All(ctx, rx)
		interfaces, err3 := ec2.Interfaces.All(ctx, rx)
		requests, err4 := ec2.SpotRequests.All(ctx, rx)
		vpcs, err5 := ec2.Vpcs.All(ctx, rx)
		changes, err6 := rx.Changes(ctx, 0, 10)
		usage, err7 := rx.UsageWaiting(ctx)
		prices, err8 := ec2.SpotPrices(ctx, rx, "trace.1x1000", r.zones[0], rx.Now(), 1)
		if types := len(r.env.Cfg.Types.Names()); types > 30 || len(prices) > 0 {
			t.Errorf("%d instance types are left, and the first has the prices %v", types, prices)
		}
		left := []int{len(instances), len(volumes), len(interfaces), len(requests), len(changes), int(usage),
			len(vpcs) - len(r.accounts)}
		if slices.Max(left) > 0 {
			t.Errorf("instances, volumes, interfaces, Spot requests, changes, usage and VPCs left: %v", left)
		}
		return errors.Join(err1, err2, err3, err4, err5, err6, err7, err8)
	}))
	if len(r.vms) > 0 || len(r.queue.events) > 0 || len(r.accounts) > r.maxIdle+1 {
		t.Errorf("%d VMs, %d events and %d accounts are left", len(r.vms), len(r.queue.events), len(r.accounts))
	}
}

// It sets TMPDIR, and so cannot run in parallel.
func TestNoTemporaryFiles(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	vms := generate(t, trace.Workload{Seed: 6, VMs: 100, PerHour: 10, Lifetime: time.Hour, Sizes: oneSize, Accounts: 1})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := Run(ctx, &vms, Options{Policy: place.DefaultPolicy, Nodes: hosts(1, 8),
		Progress: func(requests int, _ time.Duration) {
			if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
				t.Errorf("files during the run: %v, error %v", left, err)
			}
			if requests == 10 {
				cancel()
			}
		}})
	if !errors.Is(err, context.Canceled) || len(vms) < 80 {
		t.Errorf("error %v with %d VMs left, want a prompt cancellation", err, len(vms))
	}
}

// The passes that set prices and consolidate read all nodes after most VMs.
func TestPassesDecodeNoNodes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	r := newRun(Options{Policy: place.DefaultPolicy, Nodes: hosts(2, 4)})
	must(t, r.openStore(ctx))
	defer r.db.Close()
	must(t, r.setUp(ctx))
	read := func() (f place.Fleet) {
		must(t, r.db.Read(ctx, func(rx store.Rx) (err error) {
			f, err = ec2.ReadFleet(ctx, rx)
			return err
		}))
		return f
	}
	before := read()
	must(t, r.request(ctx, trace.VM{CPUs: 3}))
	if after := read(); after[0].Node != before[0].Node || before[0].Use.CPUs != 0 || after[0].Use.CPUs != 3 {
		t.Errorf("the first node was %+v, and is %+v after a launch", before[0], after[0])
	}
}
