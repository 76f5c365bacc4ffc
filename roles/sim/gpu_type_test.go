package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

// addServer adds a large node with T4 cards under a model name.
func (s *gpuSite) addServer(model string, count int) {
	var cards []cloud.NodeDevice
	for n := range count {
		cards = append(cards, cloud.NodeDevice{Model: model, Address: fmt.Sprintf("0000:%02x:00.0", n+1), ID: "10de:1eb8"})
	}
	_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: sim.Node("server", "test-1a",
		cloud.Capacity{CPUs: 512, MemoryMiB: 2 << 20, DiskGiB: 9000}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1},
		cards...)})
	s.Must(err)
	time.Sleep(time.Second)
}

func TestBuiltinGPUTypesFollowTheNodes(t *testing.T) {
	withGPUs(t, "", func(s *gpuSite) {
		expand := strings.NewReplacer("R.", "InstanceRequirements.", "O.", "LaunchTemplateConfigs.1.Overrides.1.",
			"T.", "LaunchTemplateConfigs.1.LaunchTemplateSpecification.", "C.", "TargetCapacitySpecification.").Replace
		matching := func(more string) string {
			return s.ec2(expand("GetInstanceTypesFromInstanceRequirements ArchitectureType.1 x86_64 " +
				"VirtualizationType.1 hvm R.VCpuCount.Min 4 R.MemoryMiB.Min 1 " + more)).OK().Body
		}
		s.ec2("CreateLaunchTemplate LaunchTemplateName any LaunchTemplateData.ImageId " + s.image).OK()
		fleet := func() *servicetest.Response {
			return s.ec2(expand("CreateFleet Type instant C.TotalTargetCapacity 1 C.DefaultTargetCapacityType spot " +
				"T.Version 1 T.LaunchTemplateName any O.R.VCpuCount.Min 4 O.R.MemoryMiB.Min 1 O.R.AcceleratorCount.Min 1"))
		}
		listed := func(want bool) {
			for name, list := range map[string]string{
				"offerings":      s.ec2("DescribeInstanceTypeOfferings").OK().Body,
				"prices":         s.ec2("DescribeSpotPriceHistory Filter.1.Name instance-type Filter.1.Value.1 g*").OK().Body,
				"by accelerator": matching("R.AcceleratorType.1 gpu"),
				"by family":      matching("R.AllowedInstanceType.1 g*"),
				"console":        s.Login(s.Root).Get("/instances/launch").HTML(),
			} {
				if strings.Contains(list, "g4dn.xlarge") != want || strings.Contains(list, "g5.xlarge") ||
					strings.Contains(list, "g4dn.12xlarge") {
					s.t.Errorf("%s: want only types that a node can run, with g4dn.xlarge: %v\n%.2000s", name, want, list)
				}
			}
		}
		s.ec2("DescribeInstanceTypes InstanceType.1 g4dn.12xlarge").OK("<count>4<", "<name>T4<", "<manufacturer>NVIDIA<",
			"<totalGpuMemoryInMiB>65536<", ">ml-ai<")
		s.run("g5.xlarge").Fails(noCapacity, "DescribeInstanceTypeOfferings")
		listed(false) // the node "gpu" has too little memory
		fleet().Fails("InvalidFleetConfig")

		s.addServer("tesla", 2)
		listed(true)
		fleet().OK("g4dn.xlarge", "<instanceIds>")
		if strings.Contains(matching("")+matching("R.AllowedInstanceType.1 *.xlarge"), "g4dn") {
			s.t.Error("requirements that ask for no GPU select one")
		}
	})
}

func TestBuiltinGPUTypesFindCardsByID(t *testing.T) {
	withGPUs(t, "", func(s *gpuSite) {
		s.addServer("tesla", 2)
		s.launch("g.two")
		s.run("g.one").Fails(noCapacity) // a site's own type matches only by name

		for _, family := range []string{"g4dn", "g6"} { // of g6, only the site's own type fits
			host := s.ec2("AllocateHosts Quantity 1 AvailabilityZone test-1a InstanceFamily " + family).OK().Field("item")
			s.ec2("DescribeHosts").OK(family+".2xlarge", "<totalCapacity>2<")
			s.ec2("ReleaseHosts HostId.1 " + host).OK()
		}

		reservation := s.ec2(strings.Replace(reserveGPU, "g.one", "g4dn.xlarge", 1)).OK().Field("capacityReservationId")
		s.limit("devices=3")
		s.run("g4dn.xlarge").Fails("VcpuLimitExceeded", "PCI devices")
		s.limit("devices=9")
		s.runsWith(s.launch("g4dn.2xlarge"), "server", firstGPU)
		s.run("g4dn.xlarge").Fails(noCapacity)
		s.runsWith(s.launch("g4dn.xlarge"+asSpot), "server", secondGPU)
		owner := s.launch("g4dn.xlarge" + intoReservation + reservation)
		time.Sleep(cloud.SpotNotice + time.Minute)
		s.runsWith(owner, "server", secondGPU)
	})
}

// More guests pin their 256 GiB than the node has workers, for longer than other launches may take.
func TestSlowStartsWithDevices(t *testing.T) {
	withGPUs(t, "", func(s *gpuSite) {
		s.addServer("t4", 6)
		driver := s.Host("server").Driver
		driver.SetDelays(15*time.Minute, 0)
		var ids []string
		for range 6 {
			ids = append(ids, s.launch("g4dn.16xlarge"))
		}
		driver.SetDelays(0, 0)
		s.runsWith(s.launch("m5.4xlarge"), "server")
		s.ec2("TerminateInstances InstanceId.1 " + ids[5]).OK()
		s.ec2("DescribeInstances InstanceId.1 " + ids[5]).OK("<name>terminated<")
		time.Sleep(15 * time.Minute)
		s.runsWith(ids[4], "server", "0000:05:00.0")
	})
}
