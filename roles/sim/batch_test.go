package sim_test

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/roles/node/lend"
	"eucad/roles/sim"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// inBatchFarm makes f.ws a closed batch node. The farm's own workstation is outside its window.
func inBatchFarm(t *testing.T, test func(*testing.T, *farm, *lend.Gate)) {
	inFarm(t, "Wed", 0, func(t *testing.T, f *farm) {
		g := &lend.Gate{Dir: t.TempDir(), Proc: t.TempDir(), Clock: clock.System}
		f.check(os.MkdirAll(filepath.Join(g.Proc, "sys/kernel/random"), 0o700))
		f.check(os.WriteFile(filepath.Join(g.Proc, "sys/kernel/random/boot_id"), []byte("boot"), 0o600))
		f.ws = f.add(sim.HostOptions{Node: cloud.Node{Name: "batch"},
			Lend: &lend.Options{Rule: lend.Rule{Batch: g}, Dir: t.TempDir()}})
		test(t, f, g)
	})
}

func (f *farm) grant(g *lend.Gate, until time.Time) {
	f.check(g.Grant(f.t.Context(), "7", until))
	f.sleep(time.Second)
}

func (f *farm) get(path string, v any) {
	f.check(admin.NewLocalClient(f.cloud.FrontEnd().Admin()).Call(f.t.Context(), "GET", path, v))
}

func TestPlaceholderEnds(t *testing.T) {
	inBatchFarm(t, func(t *testing.T, f *farm, g *lend.Gate) {
		f.refuses(spotMarket)
		f.grant(g, time.Now().Add(11*time.Minute))
		f.refuses("")
		i := f.launch(spotMarket)
		f.sleep(time.Minute)
		if told := f.told(f.ws, i); told.Rebalance.IsZero() || !told.Deadline.IsZero() {
			t.Errorf("ten minutes before the time limit, the guest is told %+v", told)
		}
		f.check(g.Revoke())
		f.sleep(time.Minute)
		f.expectGuest(f.ws, i, true)
		f.sleep(untilShutdown)
		f.expectEnd(i, cloud.Terminated, "Server.SpotInstanceTermination")
	})
}

// A reclaim sees no simulated guest, just as it would miss one that a frozen libvirt starts much later.
func TestGuestOnReturnedNodeLosesPower(t *testing.T) {
	inBatchFarm(t, func(t *testing.T, f *farm, g *lend.Gate) {
		f.grant(g, time.Time{})
		i := f.launch(spotMarket)
		_, err := g.Reclaim(t.Context())
		f.check(err)
		f.sleep(2 * time.Second)
		f.expectGuest(f.ws, i, false)
	})
}

func TestBorrowedHours(t *testing.T) {
	inBatchFarm(t, func(t *testing.T, f *farm, g *lend.Gate) {
		f.sleep(time.Minute)
		f.grant(g, time.Time{})
		f.sleep(time.Minute)
		f.check(f.cloud.FrontEnd().DB().RollUpUsage(t.Context(), time.Hour))
		f.check(f.cloud.Stop())
		f.check(f.cloud.Start(t.Context()))
		f.restartWorkstation()
		f.sleep(2 * time.Minute)
		f.check(g.Revoke())
		f.sleep(time.Minute)
		var r usage.Report
		f.get("/usage?from=2000-01&by=account", &r)
		minutes := map[string]float64{}
		for _, row := range r.Rows {
			minutes[row.What] += math.Round(row.Amount * 60)
		}
		if minutes[usage.BorrowedNode] != 3 || minutes[usage.BorrowedCPU] != 12 {
			t.Errorf("minutes: %v, want 3 of a node with 4 CPUs", minutes)
		}
	})
}

func TestOnlyClosedBatchNodeMayBeOff(t *testing.T) {
	inBatchFarm(t, func(t *testing.T, f *farm, g *lend.Gate) {
		for _, want := range []string{"off, batch node: closed (no placeholder holds it)", "lost, batch node: open (job 7)"} {
			f.check(f.ws.Kill())
			f.sleep(time.Minute)
			var nodes []admin.Node
			if f.get("/nodes", &nodes); nodes[0].Status() != want {
				t.Errorf("the node is %q, want %q", nodes[0].Status(), want)
			}
			f.ws.Boot()
			f.grant(g, time.Time{})
			f.sleep(10 * time.Second)
		}
	})
}

func TestSpotDemand(t *testing.T) {
	inBatchFarm(t, func(t *testing.T, f *farm, g *lend.Gate) {
		request := "Action=RequestSpotInstances&LaunchSpecification.ImageId=" + f.image + "&LaunchSpecification.InstanceType="
		const fleet = "Action=CreateFleet&LaunchTemplateConfigs.1.LaunchTemplateSpecification.LaunchTemplateName=nano" +
			"&LaunchTemplateConfigs.1.LaunchTemplateSpecification.Version=1&TargetCapacitySpecification.TotalTargetCapacity=1" +
			"&TargetCapacitySpecification.DefaultTargetCapacityType="
		for _, step := range []struct {
			form            string // "" opens the node
			waiting, wanted int
		}{
			{"Action=CreateLaunchTemplate&LaunchTemplateName=nano&LaunchTemplateData.InstanceType=t2.nano" +
				"&LaunchTemplateData.ImageId=" + f.image, 0, 0},
			{fleet + "on-demand", 0, 0},
			{request + "t2.2xlarge", 0, 0}, // no batch node is large enough
			{fleet + "spot", 1, 1},
			{request + "t2.nano", 2, 1},
			{"", 0, 0},
			{request + "t2.nano&InstanceCount=7", 5, 2},
		} {
			if step.form == "" {
				f.grant(g, time.Time{})
			} else if code, body := f.call(step.form); code != 200 {
				t.Fatal(body)
			}
			f.sleep(40 * time.Second)
			var b admin.Borrowing
			if f.get("/borrowing", &b); b.Waiting != step.waiting || b.Wanted != step.wanted {
				t.Errorf("after %+v, %d wait for %d nodes", step, b.Waiting, b.Wanted)
			}
		}
	})
}

func TestWorkstationConfirmsThatItIsEmpty(t *testing.T) {
	inFarm(t, "Mon-Sun", 0, func(t *testing.T, f *farm) {
		f.launch(spotMarket)
		f.reclaim(true)
		for _, want := range []bool{false, true} {
			f.sleep(90 * time.Second)
			if _, empty := lend.ReclaimedAndEmpty(f.dir); empty != want {
				t.Errorf("empty = %t, want %t", empty, want)
			}
		}
	})
}

// A misspelled setting or an older release must not put guests beside jobs.
func TestFormerBatchNodeIsCordoned(t *testing.T) {
	inBatchFarm(t, func(t *testing.T, f *farm, _ *lend.Gate) {
		f.check(f.cloud.FrontEnd().Hosts.AddRemoteNode(t.Context(), sim.Node("batch", "eucad-1a",
			cloud.Capacity{CPUs: 4, MemoryMiB: 8192, DiskGiB: 100}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})))
		f.refuses("")
	})
}
