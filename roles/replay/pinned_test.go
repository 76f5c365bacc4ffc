package replay

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"eucad/roles/replay/trace"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// People compare results across releases, so a change that is only meant to be faster must not alter any decision.
// Times are left out of the digest, because their last digits depend on the processor.
func TestPinnedResults(t *testing.T) {
	t.Parallel()
	vms := generate(t, trace.Workload{Seed: 7, VMs: 120, PerHour: 35, Lifetime: time.Hour, Sizes: mixed, Accounts: 4})
	limited := script(t, `
def admit(need, account):
    if account.guaranteed_cpus > 16:
        return "too many"
def consolidate(nodes):
    return [(g.id, nodes[-1].name) for g in nodes[0].guests]
`)
	for _, tt := range []struct {
		policy   place.Policy
		failures []Failure
		want     string
	}{
		{place.DefaultPolicy, nil,
			"12 rejected, 10 preempted, 0 migrations, 0 failed over, 234.86 vCPU-hours, events 53b635e7028bb9ba"},
		{limited, []Failure{{"n2", time.Hour}},
			"32 rejected, 5 preempted, 24 migrations, 5 failed over, 203.20 vCPU-hours, events 3a8f4f8f93449c6a"},
	} {
		r, events := replay(t, vms, Options{Policy: tt.policy, Seed: 1, Nodes: hosts(5, 16), SpotShare: 0.3,
			SpotNotice: cloud.SpotNotice, BootTime: time.Minute, ShutdownTime: time.Minute, MigrationTime: time.Minute,
			Failures: tt.failures})
		digest := sha256.New()
		for _, e := range events {
			fmt.Fprintln(digest, e.VM, e.Kind, e.Detail)
		}
		got := fmt.Sprintf("%d rejected, %d preempted, %d migrations, %d failed over, %.2f vCPU-hours, events %x",
			r.Rejected, r.Preempted, r.Migrations, r.FailedOver, r.VCPUHours, digest.Sum(nil)[:8])
		if got != tt.want || r.PolicyFailures > 0 {
			t.Errorf("%s, with %d failures:\n got %s\nwant %s", r.Policy, r.PolicyFailures, got, tt.want)
		}
	}
}

// trim.Schema replaces the trigger that frees an interface's rows.
func TestAddressesAreReleased(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	r := newRun(Options{Policy: place.DefaultPolicy, Nodes: hosts(1, 4)})
	must(t, r.openStore(ctx))
	defer r.db.Close()
	_, err := r.play(ctx, &list{{ID: "ends", Lifetime: time.Hour}, {ID: "stays", Lifetime: trace.Forever}})
	must(t, err)
	must(t, r.db.Read(ctx, func(rx store.Rx) error {
		interfaces, err := ec2.Interfaces.All(ctx, rx)
		if err != nil || len(interfaces) != 1 {
			t.Fatalf("interfaces: %v, error %v", interfaces, err)
		}
		rows, err := rx.Column(ctx, `SELECT interface_id FROM private_address
			UNION ALL SELECT interface_id FROM interface_group`)
		if id := interfaces[0].ID; !slices.Equal(rows, []string{id, id}) {
			t.Errorf("addresses and groups belong to %v, want one of each for %s", rows, id)
		}
		return err
	}))
}
