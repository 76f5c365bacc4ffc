package sim_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/hyper"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
)

const (
	gpuTypes = `[
	{"Name": "g.one", "CPUs": 1, "MemoryMiB": 512, "Devices": {"Model": "t4", "Count": 1},
	 "GPU": {"Manufacturer": "NVIDIA", "Name": "T4", "MemoryMiB": 16384}},
	{"Name": "g.two", "CPUs": 1, "MemoryMiB": 512, "Devices": {"Model": "t4", "Count": 2},
	 "GPU": {"Manufacturer": "NVIDIA", "Name": "T4", "MemoryMiB": 16384}},
	{"Name": "g6.2xlarge", "CPUs": 1, "MemoryMiB": 32768, "Devices": {"Model": "tesla", "Count": 1}},
	{"Name": "f.one", "CPUs": 1, "MemoryMiB": 512, "Devices": {"Model": "fpga", "Count": 1}}]`

	firstGPU, secondGPU = "0000:01:00.0", "0000:02:00.0"

	noCapacity = "InsufficientInstanceCapacity"
	asSpot     = " InstanceMarketOptions.MarketType spot"
	reserveGPU = "CreateCapacityReservation InstanceType g.one InstancePlatform Linux/UNIX AvailabilityZone test-1a " +
		"InstanceCount 1 InstanceMatchCriteria targeted"
	intoReservation = " CapacityReservationSpecification.CapacityReservationTarget.CapacityReservationId "
)

// A gpuSite starts with the nodes "gpu", which has two GPUs, and "plain".
type gpuSite struct {
	*consoletest.Site
	t     *testing.T
	image string
}

func withGPUs(t *testing.T, policy string, test func(*gpuSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		write := func(name, text string) string {
			path := filepath.Join(t.TempDir(), name)
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return path
		}
		s := &gpuSite{t: t, Site: consoletest.New(t, func(o *sim.Options) {
			if o.Lossy, o.Config.TypesFile = true, write("types.json", gpuTypes); policy != "" {
				o.Config.Policy = write("site.star", policy)
			}
		})}
		image, _, err := s.AddImage(t.Context(), s.Root.Account, "image", 1)
		s.Must(err)
		s.image = image.ID
		s.addNode("gpu", firstGPU, secondGPU)
		s.addNode("plain")
		test(s)
	})
}

func gpuNode(name string, addresses ...string) cloud.Node {
	var devices []cloud.NodeDevice
	for _, a := range addresses {
		devices = append(devices, cloud.NodeDevice{Model: "t4", Address: a})
	}
	return sim.Node(name, "test-1a", cloud.Capacity{CPUs: 8, MemoryMiB: 8192, DiskGiB: 100},
		cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1}, devices...)
}

func (s *gpuSite) addNode(name string, addresses ...string) {
	_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: gpuNode(name, addresses...)})
	s.Must(err)
	time.Sleep(time.Second)
}

// ec2 sends an action and its parameters, separated by spaces, and lets the cloud react.
func (s *gpuSite) ec2(request string) *servicetest.Response {
	defer time.Sleep(5 * time.Second)
	words := strings.Fields(request)
	return s.Root.Query("ec2:"+words[0], words[1:]...)
}

func (s *gpuSite) run(typeAndMore string) *servicetest.Response {
	return s.ec2("RunInstances MinCount 1 MaxCount 1 ImageId " + s.image + " InstanceType " + typeAndMore)
}

func (s *gpuSite) launch(typeAndMore string) string {
	s.t.Helper()
	return s.run(typeAndMore).OK().Field("instanceId")
}

func (s *gpuSite) instance(id string) (i cloud.Instance) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, id)
		return err
	}))
	return i
}

// runsWith checks both the record and the guest.
func (s *gpuSite) runsWith(id, node string, addresses ...string) {
	s.t.Helper()
	i, d := s.instance(id), s.Host(node).Driver
	if i.State != cloud.Running || running(d, id) == nil || !slices.Equal(i.PCI, addresses) ||
		!slices.Equal(d.PCI(id), addresses) {
		s.t.Fatalf("%s on %s with %q (%v), and its guest has %q; want %q on %s", i.State, i.Node, i.PCI, i.Why(),
			d.PCI(id), addresses, node)
	}
}

func (s *gpuSite) limit(limits ...string) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if err == nil {
			err = a.Limits.Change(limits...)
		}
		if err != nil {
			return err
		}
		return store.Accounts.Put(ctx, tx, a)
	}))
}

func TestDeviceLifeCycle(t *testing.T) {
	withGPUs(t, "", func(s *gpuSite) {
		s.ec2("DescribeInstanceTypes InstanceType.1 g.two").OK("<count>2<", "<manufacturer>NVIDIA<",
			"<totalGpuMemoryInMiB>32768<")
		if strings.Contains(s.ec2("DescribeInstanceTypeOfferings").OK("g.two").Body, "f.one") {
			s.t.Error("a type is offered whose devices no node has")
		}
		s.run("f.one").Fails(noCapacity)
		s.ec2("RunInstances MinCount 3 MaxCount 3 InstanceType g.one ImageId " + s.image).Fails(noCapacity)
		a, b := s.launch("g.one"), s.launch("g.one")
		s.run("g.one").Fails(noCapacity)
		s.Operator().Get("/operator/nodes/gpu").Has("2 of 2", secondGPU, "in-use")

		s.ec2("StopInstances InstanceId.1 " + a).OK()
		c := s.launch("g.one")
		s.Must(s.Stop())
		s.Must(s.Start(s.t.Context()))
		s.Must(s.Host("gpu").Driver.RebootHost())
		s.ec2("StartInstances InstanceId.1 " + a).Fails(noCapacity)
		s.runsWith(b, "gpu", secondGPU)
		s.runsWith(c, "gpu", firstGPU)

		s.ec2("TerminateInstances InstanceId.1 " + b + " InstanceId.2 " + c).OK()
		s.ec2("ModifyInstanceAttribute InstanceType.Value g.two InstanceId " + a).OK()
		s.ec2("StartInstances InstanceId.1 " + a).OK()
		s.runsWith(a, "gpu", firstGPU, secondGPU)

		time.Sleep(2 * time.Minute)
		hours := map[string]float64{}
		s.Must(s.FrontEnd().DB().Usage(s.t.Context(), s.Root.Account, time.Now().Add(-time.Hour), time.Now().Add(time.Hour),
			func(u usage.Use) { hours[u.Type+" "+u.What] += u.Amount }))
		if got := hours["g.two device"]; got == 0 || got != 2*hours["g.two vcpu"] {
			s.t.Errorf("usage is %v, want two device-hours for each hour of g.two", hours)
		}
	})
}

func TestDeviceQuotasReservationsAndPreemption(t *testing.T) {
	withGPUs(t, "", func(s *gpuSite) {
		bystander := s.launch("t2.medium" + asSpot)
		s.limit("devices=default", "spot-devices=default")
		s.run("g.one").Fails("VcpuLimitExceeded", "PCI devices")
		s.run("g.one" + asSpot).Fails("MaxSpotInstanceCountExceeded")
		s.ec2(reserveGPU).Fails("VcpuLimitExceeded")

		s.limit("devices=1", "spot-devices=9")
		reservation := s.ec2(reserveGPU).OK().Field("capacityReservationId")
		s.run("g.one").Fails("VcpuLimitExceeded")
		s.limit("devices=9")
		s.run("g.two").Fails(noCapacity)
		older, newer := s.launch("g.one"+asSpot), s.launch("g.one"+asSpot) // one borrows the reserved GPU
		s.run("g.one" + asSpot).Fails(noCapacity)

		s.limit("devices=1")
		owner := s.launch("g.one" + intoReservation + reservation)
		time.Sleep(cloud.SpotNotice - 10*time.Second)
		s.runsWith(newer, "gpu", secondGPU)
		time.Sleep(30 * time.Second)
		s.runsWith(owner, "gpu", secondGPU)
		s.runsWith(older, "gpu", firstGPU)
		s.runsWith(bystander, "gpu")

		s.limit("devices=9")
		s.ec2("TerminateInstances InstanceId.1 " + owner).OK()
		s.run("g.two").Fails(noCapacity)

		// The slot leaves a node that has withdrawn its devices.
		s.addNode("spare", firstGPU)
		s.Must(s.FrontEnd().Hosts.AddRemoteNode(s.t.Context(), gpuNode("gpu")))
		s.run("g.one").Fails(noCapacity)
		s.runsWith(s.launch("g.one"+intoReservation+reservation), "spare", firstGPU)
	})
}

func TestDevicesDrainAndFailOver(t *testing.T) {
	withGPUs(t, "", func(s *gpuSite) {
		a, b := s.launch("g.one"), s.launch("g.one")
		const spare = "0000:09:00.0"
		s.addNode("spare", spare)
		var refusal string
		s.Admin("POST", "/nodes/gpu/cordon")
		i := s.instance(a)
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) (err error) {
			if refusal, err = ec2.MigrateInstance(ctx, tx, &i, "spare", place.DefaultPolicy); err != nil {
				return err
			}
			return ec2.Drain(ctx, tx, "gpu", cloud.DrainAll)
		}))
		if !strings.Contains(refusal, "PCI devices") {
			s.t.Errorf("a live migration is refused with %q", refusal)
		}
		s.FrontEnd().Rescuer.Wake()
		time.Sleep(time.Minute)
		s.runsWith(a, "spare", spare)
		s.runsWith(b, "gpu", secondGPU) // it has nowhere to go

		s.Admin("POST", "/nodes/gpu/uncordon")
		s.Host("spare").CutFrontEnd(true)
		s.Host("spare").CutHead(true)
		time.Sleep(3 * time.Minute)
		s.runsWith(a, "gpu", firstGPU)
	})
}

func TestMissingAndBusyDevices(t *testing.T) {
	withGPUs(t, "", func(s *gpuSite) {
		driver := s.Host("gpu").Driver
		driver.SetMissingPCI(firstGPU)
		s.ec2("DescribeInstances InstanceId.1 "+s.launch("g.one")).OK("<name>terminated<", firstGPU+" is missing")

		row := gpuNode("gpu", firstGPU, secondGPU)
		row.Devices[0].Problem = "is missing"
		s.Must(s.FrontEnd().Hosts.AddRemoteNode(s.t.Context(), row))
		s.run("g.two").Fails(noCapacity)
		s.Operator().Get("/operator/nodes/gpu").Has("It is missing.")

		const orphan = "i-0123456789abcdef0" // as after a restore
		s.Must(driver.Apply(s.t.Context(), hyper.Machine{ID: orphan, UUID: cloud.UUIDOf(orphan), Power: hyper.On, Boot: 1,
			CPUs: 1, MemoryMiB: 1, PCI: []string{secondGPU}}))
		id := s.launch("g.one")
		time.Sleep(time.Minute)
		if i := s.instance(id); !strings.Contains(fmt.Sprint(i.Why()), secondGPU+" is still in use") {
			s.t.Errorf("beside an orphan it is %s: %v", i.State, i.Why())
		}
		s.Must(driver.Remove(s.t.Context(), orphan))
		time.Sleep(time.Minute)
		s.runsWith(id, "gpu", secondGPU)

		driver.SetMissingPCI(secondGPU)
		s.Must(driver.RebootHost())
		time.Sleep(10 * time.Second)
		s.ec2("DescribeInstanceStatus").OK("impaired")
		driver.SetMissingPCI()
		time.Sleep(time.Minute)
		if s.runsWith(id, "gpu", secondGPU); s.instance(id).Unstartable {
			s.t.Error("its status check still fails")
		}
	})
}

func TestDevicesInPoliciesFleetsAndHosts(t *testing.T) {
	example, err := os.ReadFile("../../docs/examples/policies/keep-gpus-free.star")
	if err != nil {
		t.Fatal(err)
	}
	withGPUs(t, string(example)+`
def admit(need, account):
    if need.devices and account.guaranteed_devices:
        return "you have %d of %s" % (account.guaranteed_devices, need.device_model)
`, func(s *gpuSite) {
		host := s.ec2("AllocateHosts InstanceType g.one Quantity 1 AvailabilityZone test-1a").OK().Field("item")
		s.ec2("DescribeHosts").OK("<totalCapacity>2<")
		s.ec2("AllocateHosts InstanceType g.one Quantity 1 AvailabilityZone test-1a").Fails("InsufficientHostCapacity")
		s.ec2("ReleaseHosts HostId.1 " + host).OK()

		s.ec2("CreateLaunchTemplate LaunchTemplateName any LaunchTemplateData.ImageId " + s.image).OK()
		fleet := func(requirements string) *servicetest.Response {
			return s.ec2(strings.NewReplacer("R.", "LaunchTemplateConfigs.1.Overrides.1.InstanceRequirements.",
				"T.", "LaunchTemplateConfigs.1.LaunchTemplateSpecification.", "C.", "TargetCapacitySpecification.").Replace(
				"CreateFleet Type instant C.TotalTargetCapacity 1 C.DefaultTargetCapacityType on-demand T.Version 1 " +
					"T.LaunchTemplateName any R.VCpuCount.Min 1 R.MemoryMiB.Min 1 " + requirements))
		}
		s.runsWith(s.launch("t2.nano"), "plain")
		fleet("").OK()
		fleet("R.AcceleratorManufacturer.1 amd").Fails("InvalidFleetConfig")
		fleet("R.AcceleratorType.1 gpu R.AcceleratorName.1 t4 R.AcceleratorManufacturer.1 nvidia "+
			"R.AcceleratorTotalMemoryMiB.Min 20000").OK("g.two", "<instanceIds>")
		s.addNode("spare", firstGPU)
		s.run("g.one").Fails("OperationNotPermitted", "you have 2 of t4")
	})
}
