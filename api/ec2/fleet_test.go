package ec2_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// In these tests each zone has room for four instances of 2 vCPUs, and t3.small is cheaper than t3.micro.

const createFleetTemplate = "Action=CreateLaunchTemplate&LaunchTemplateName=web&LaunchTemplateData.ImageId=ami-#1" +
	"&LaunchTemplateData.InstanceType=t3.micro"

func playFleets(t *testing.T, test func(*testing.T, *site)) {
	t.Helper()
	prices := filepath.Join(t.TempDir(), "prices.json")
	if err := os.WriteFile(prices, []byte(`{"Currency": "USD", "Prices": [
		{"What": "instance", "Type": "t3.small", "Price": 1}, {"What": "instance", "Price": 2}]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	play(t, func(t *testing.T, c *site) {
		c.cloud.Release()
		c.must(createFleetTemplate)
		time.Sleep(10 * time.Second)
		test(t, c)
	}, func(o *sim.Options) { o.Config.Prices = prices })
}

// fleetForm returns a CreateFleet request. In more, "O1." stands for the prefix of the first override.
func fleetForm(fleetType, market string, total int, more string) string {
	const config = "&LaunchTemplateConfigs.1."
	return fmt.Sprintf("Action=CreateFleet&Type=%s&TargetCapacitySpecification.DefaultTargetCapacityType=%s"+
		"&TargetCapacitySpecification.TotalTargetCapacity=%d%sLaunchTemplateSpecification.LaunchTemplateName=web%s",
		fleetType, market, total, config,
		strings.NewReplacer("&O1.", config+"Overrides.1.", "&O2.", config+"Overrides.2.").Replace(more))
}

// live returns the instances of an account that are not ending.
func (c *site) live(who string) (all []cloud.Instance) {
	c.t.Helper()
	err := c.db().Read(c.ctx(), func(rx store.Rx) (err error) {
		all, err = ec2.Instances.List(c.ctx(), rx, c.account[who])
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return slices.DeleteFunc(all, func(i cloud.Instance) bool { return i.Ending() })
}

// expectLive compares alice's instances with a text such as "2 t3.micro a, 1 t3.small b spot".
func (c *site) expectLive(want string) {
	c.t.Helper()
	counts := map[string]int{}
	for _, i := range c.live("alice") {
		kind := i.Type + " " + strings.TrimPrefix(i.Zone, "test-1")
		if i.IsSpot() {
			kind += " spot"
		}
		counts[kind]++
	}
	var got []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		got = append(got, fmt.Sprint(counts[kind], " ", kind))
	}
	if got := strings.Join(got, ", "); got != want {
		c.t.Fatalf("instances: got %q, want %q", got, want)
	}
	c.checkStore()
}

func TestFleetAllocation(t *testing.T) {
	t.Parallel()
	const (
		two = "&O1.InstanceType=t3.micro&O1.AvailabilityZone=test-1a&O1.Priority=1" +
			"&O2.InstanceType=t3.small&O2.AvailabilityZone=test-1b&O2.Priority=2"
		spot, onDemand = "&SpotOptions.", "&OnDemandOptions."
		strategy       = "AllocationStrategy="
	)
	for _, tt := range []struct {
		name, market string
		total        int
		busy         string // the zone in which bob has three instances
		more         string
		want, fault  string
	}{
		{"lowest price", "on-demand", 5, "", two, "1 t3.micro a, 4 t3.small b", "InsufficientInstanceCapacity"},
		{"prioritized", "on-demand", 2, "", two + onDemand + strategy + "prioritized", "2 t3.micro a", ""},
		{"weights", "on-demand", 7, "", two + "&O1.WeightedCapacity=3", "3 t3.micro a", ""},
		{"total price", "on-demand", 4, "", two + onDemand + "MaxTotalPrice=2.5", "2 t3.small b", "UnfulfillableCapacity"},
		{"diversified", "spot", 4, "", two + spot + strategy + "diversified", "2 t3.micro a spot, 2 t3.small b spot", ""},
		{"two pools", "spot", 2, "", two + spot + "InstancePoolsToUseCount=2", "1 t3.micro a spot, 1 t3.small b spot", ""},
		{"capacity", "spot", 1, "b", two + spot + strategy + "capacity-optimized", "1 t3.micro a spot", ""},
		{"price and capacity", "spot", 1, "b", two + spot + strategy + "price-capacity-optimized", "1 t3.micro a spot", ""},
		{"capacity before priority", "spot", 1, "a", two + spot + strategy + "capacity-optimized-prioritized",
			"1 t3.small b spot", ""},
		{"maximum price", "spot", 1, "", two + "&O2.MaxPrice=0.001", "1 t3.micro a spot", "SpotMaxPriceTooLow"},
		{"maximum price per unit", "spot", 4, "", "&O1.AvailabilityZone=test-1a&O1.WeightedCapacity=4&O1.MaxPrice=0.2",
			"1 t3.micro a spot", ""},
		{"single zone", "on-demand", 3, "a", onDemand + "SingleAvailabilityZone=true", "3 t3.micro b",
			"InsufficientInstanceCapacity"},
		{"single type, minimum met", "spot", 6, "b", two + spot + "SingleInstanceType=true" + spot + "MinTargetCapacity=2",
			"4 t3.micro a spot", "InsufficientInstanceCapacity"},
		{"any zone", "on-demand", 8, "", "", "4 t3.micro a, 4 t3.micro b", ""},
		{"requirements", "on-demand", 4, "", "&O1.AvailabilityZone=test-1a&O1.InstanceRequirements.VCpuCount.Min=2" +
			"&O1.InstanceRequirements.MemoryMiB.Min=1024&O1.InstanceRequirements.BurstablePerformance=required" +
			"&O1.InstanceRequirements.AllowedInstanceType.1=t3.m*&O1.InstanceRequirements.MemoryMiB.Max=4096" +
			"&TargetCapacitySpecification.TargetCapacityUnitType=vcpu", "2 t3.micro a", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			playFleets(t, func(t *testing.T, c *site) {
				if tt.busy != "" {
					c.expectAnswer("bob", "Action=RunInstances&ImageId=ami-#1&MinCount=3&MaxCount=3&InstanceType=t3.micro"+
						"&Placement.AvailabilityZone=test-1"+tt.busy, "pending")
				}
				body := c.must(fleetForm("instant", tt.market, tt.total, tt.more))
				if strings.Contains(body, "<errorCode>"+tt.fault) != (tt.fault != "") {
					t.Errorf("got %s, want the error %q", body, tt.fault)
				}
				c.expectLive(tt.want)
			})
		})
	}
}

func TestFleetUsesReservationsFirst(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		c.must("Action=CreateCapacityReservation&InstanceType=t3.micro&InstancePlatform=Linux/UNIX" +
			"&AvailabilityZone=test-1a&InstanceCount=2")
		c.must(fleetForm("instant", "on-demand", 3, "&O1.InstanceType=t3.small&O1.AvailabilityZone=test-1b"+
			"&O2.InstanceType=t3.micro"+
			"&OnDemandOptions.CapacityReservationOptions.UsageStrategy=use-capacity-reservations-first"))
		c.expectLive("2 t3.micro a, 1 t3.small b")

		// The instances outlive the reservation like any others.
		id := c.live("alice")[0].ID
		time.Sleep(time.Minute)
		c.must("Action=StopInstances&InstanceId.1=" + id)
		c.must("Action=CancelCapacityReservation&CapacityReservationId=cr-#1")
		time.Sleep(time.Minute)
		c.must("Action=StartInstances&InstanceId.1=" + id)
	})
}

func TestFleetShrinksByItsStrategy(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		const modify = "Action=ModifyFleet&TargetCapacitySpecification.TotalTargetCapacity="
		c.must("Action=DescribeSubnets&Filter.1.Name=availability-zone&Filter.1.Value.1=test-1a")
		c.must("Action=DescribeSubnets&Filter.1.Name=availability-zone&Filter.1.Value.1=test-1b")
		const subnets = "&O1.SubnetId=subnet-#1,+subnet-#2&SpotOptions.AllocationStrategy=diversified"
		c.expectAnswer("alice", fleetForm("instant", "spot", 4, subnets), "only one subnet ID")
		c.must(fleetForm("maintain", "spot", 4, subnets))
		c.must(modify + "2&FleetId=fleet-#1")
		c.expectLive("1 t3.micro a spot, 1 t3.micro b spot")
		c.must(modify + "0&FleetId=fleet-#1")
		time.Sleep(time.Minute)

		// The cheap pool is full at first, so the expensive instance is the older one.
		c.expectAnswer("bob", strings.ReplaceAll(runInZoneA, "Count=1", "Count=4"), "pending")
		c.must(fleetForm("maintain", "on-demand", 1,
			"&O1.InstanceType=t3.small&O1.AvailabilityZone=test-1a&O2.AvailabilityZone=test-1b"))
		c.expectAnswer("bob", "Action=TerminateInstances&InstanceId.1="+c.live("bob")[0].ID, "shutting-down")
		time.Sleep(time.Minute)
		c.must(modify + "2&FleetId=fleet-#2")
		c.must(modify + "1&FleetId=fleet-#2")
		c.expectLive("1 t3.small a")

		c.must("Action=DeleteLaunchTemplate&LaunchTemplateName=web")
		c.must(modify + "0&FleetId=fleet-#2")
		c.expectLive("")
	})
}

func TestFleetUsesRequirementsOfTemplate(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		const needs = "&LaunchTemplateData.InstanceRequirements."
		c.must("Action=CreateLaunchTemplateVersion&LaunchTemplateName=web&LaunchTemplateData.ImageId=ami-#1" +
			needs + "VCpuCount.Min=2" + needs + "MemoryMiB.Min=2048" + needs + "BurstablePerformance=required" +
			needs + "AllowedInstanceType.1=t3.*")
		const latest = "&LaunchTemplateConfigs.1.LaunchTemplateSpecification.Version=$Latest&O1.AvailabilityZone=test-1a"
		c.must(fleetForm("instant", "on-demand", 1, latest))
		c.must(fleetForm("instant", "on-demand", 1, latest+"&O1.InstanceType=t3.micro"))
		c.expectLive("1 t3.micro a, 1 t3.small a")
	})
}

func TestFleetRecordsWhyItIsShort(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		c.must(fleetForm("maintain", "spot", 2, "&TargetCapacitySpecification.OnDemandTargetCapacity=1"+
			"&OnDemandOptions.AllocationStrategy=prioritized&O1.InstanceType=m5.4xlarge&O1.MaxPrice=0.001&O2.MaxPrice=0.001"))
		c.expectAnswer("alice", "Action=DescribeFleetHistory&FleetId=fleet-#1&StartTime=1999-01-01T00:00:00Z",
			"SpotMaxPriceTooLow")
	})
}

// Packer's template is for Spot and has the subnet in an interface. Karpenter puts the subnet in the override.
func TestFleetWithInterfaceInTemplate(t *testing.T) {
	t.Parallel()
	playFleets(t, func(t *testing.T, c *site) {
		const data = "&LaunchTemplateData."
		c.must("Action=DescribeSubnets&Filter.1.Name=availability-zone&Filter.1.Value.1=test-1a")
		c.must("Action=DescribeSubnets&Filter.1.Name=availability-zone&Filter.1.Value.1=test-1b")
		c.must("Action=CreateLaunchTemplateVersion&LaunchTemplateName=web&SourceVersion=1" +
			data + "IamInstanceProfile.Name=" + data + "Placement.AvailabilityZone=" +
			data + "InstanceMarketOptions.MarketType=spot" + data + "InstanceMarketOptions.SpotOptions.MaxPrice=1.5" +
			data + "NetworkInterface.1.DeviceIndex=0" + data + "NetworkInterface.1.SubnetId=subnet-#1")
		const latest = "&LaunchTemplateConfigs.1.LaunchTemplateSpecification.Version=$Latest"
		c.must(fleetForm("instant", "spot", 1, latest+"&ReplaceUnhealthyInstances=false"))
		c.must(fleetForm("instant", "on-demand", 1, latest+"&O1.SubnetId=subnet-#2"+
			"&TagSpecification.1.ResourceType=instance&TagSpecification.1.Tag.1.Key=pool&TagSpecification.1.Tag.1.Value=x"))
		c.expectLive("1 t3.micro a spot, 1 t3.micro b")
		c.expectAnswer("alice", "Action=DescribeInstances&Filter.1.Name=tag:pool&Filter.1.Value.1=x", "fleet-#2")

		if body := c.must("Action=DescribeFleets"); strings.Contains(body, "fleet-#") {
			t.Errorf("instant fleets are listed without their ids: %s", body)
		}
		c.must("Action=TerminateInstances&InstanceId.1=i-#1")
		time.Sleep(11 * time.Minute)
		c.expectAnswer("alice", "Action=DescribeFleets&FleetId.1=fleet-#1", "<fleetState>deleted<")
		c.expectAnswer("alice", "Action=DescribeFleets&FleetId.1=fleet-#2", "<fleetState>active<")
	})
}

func TestFleetMaintainsItsTarget(t *testing.T) {
	t.Parallel()
	playFleets(t, func(t *testing.T, c *site) {
		c.must(fleetForm("maintain", "spot", 3, "&O1.AvailabilityZone=test-1a"))
		time.Sleep(time.Minute)

		// Preempted instances are replaced only once there is room again.
		c.expectAnswer("bob", strings.ReplaceAll(runInZoneA, "Count=1", "Count=3"), "pending")
		time.Sleep(4 * time.Minute)
		c.expectLive("1 t3.micro a spot")
		c.expectAnswer("alice", "Action=DescribeFleets", "<activityStatus>error<")
		history := c.must("Action=DescribeFleetHistory&FleetId=fleet-#1&StartTime=1999-01-01T00:00:00Z")
		if n := strings.Count(history, "InsufficientInstanceCapacity"); n != 1 {
			t.Errorf("the shortage is in the history %d times: %s", n, history)
		}
		for _, i := range c.live("bob") {
			c.expectAnswer("bob", "Action=TerminateInstances&InstanceId.1="+i.ID, "shutting-down")
		}
		for range 8 { // restarts at every stage of the replacement add no instance
			if err := c.cloud.Stop(); err != nil {
				t.Fatal(err)
			}
			c.open()
			time.Sleep(7 * time.Second)
		}
		time.Sleep(time.Minute)
		c.expectLive("3 t3.micro a spot")
		if n := strings.Count(c.must("Action=DescribeInstances"), "<instanceState>"); n != 5 {
			t.Errorf("%d instances were launched, want 5", n)
		}
		rev := c.db().Rev()
		if time.Sleep(time.Minute); c.db().Rev() != rev {
			t.Error("a fleet at its target writes to the store")
		}

		const modify = "Action=ModifyFleet&FleetId=fleet-#1&TargetCapacitySpecification.TotalTargetCapacity="
		c.must(modify + "1&ExcessCapacityTerminationPolicy=no-termination")
		c.expectLive("3 t3.micro a spot")
		c.must(modify + "2&ExcessCapacityTerminationPolicy=termination")
		c.expectLive("2 t3.micro a spot")

		c.expectAnswer("alice", "Action=DeleteFleets&FleetId.1=fleet-#1&TerminateInstances=false", "deleted_running")
		c.must("Action=TerminateInstances&InstanceId.1=" + c.live("alice")[0].ID)
		time.Sleep(time.Minute)
		c.expectLive("1 t3.micro a spot")
		c.must("Action=DeleteFleets&FleetId.1=fleet-#1&TerminateInstances=true")
		time.Sleep(time.Minute)
		c.expectLive("")
		c.expectAnswer("alice", "Action=DescribeFleets", "<fleetState>deleted<")
	})
}

func TestFleetRebalances(t *testing.T) {
	t.Parallel()
	playFleets(t, func(t *testing.T, c *site) {
		const option = "&SpotOptions.MaintenanceStrategies.CapacityRebalance."
		c.must(fleetForm("maintain", "spot", 1, "&O1.AvailabilityZone=test-1a&ReplaceUnhealthyInstances=true"+
			option+"ReplacementStrategy=launch-before-terminate"+option+"TerminationDelay=120"))
		time.Sleep(time.Minute)
		first := c.live("alice")[0]
		c.expectAnswer("bob", strings.ReplaceAll(runInZoneA, "Count=1", "Count=3"), "pending")
		c.write(func(tx store.Tx) error {
			first.Spot.Rebalance = tx.Now()
			return ec2.Instances.Put(c.ctx(), tx, first)
		})
		time.Sleep(3 * time.Minute) // the delay starts only when there is a replacement
		if all := c.live("alice"); len(all) != 1 || all[0].ID != first.ID {
			t.Fatal("the instance was terminated before it was replaced")
		}
		for _, i := range c.live("bob") {
			c.expectAnswer("bob", "Action=TerminateInstances&InstanceId.1="+i.ID, "shutting-down")
		}
		time.Sleep(time.Minute)
		c.expectLive("2 t3.micro a spot")
		time.Sleep(2 * time.Minute)
		c.expectLive("1 t3.micro a spot")
		second := c.live("alice")[0]
		if err := commands["impair"](c, []string{second.ID}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Minute)
		c.expectLive("1 t3.micro a spot")
		if third := c.live("alice")[0]; second.ID == first.ID || third.ID == second.ID {
			t.Errorf("the instances were %s, %s and %s; want three different ones", first.ID, second.ID, third.ID)
		}
	})
}

func TestFleetLeavesClosingWorkstation(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		lend := func(s cloud.LendingState) {
			c.write(func(tx store.Tx) error {
				n, _, err := ec2.Nodes.Find(c.ctx(), tx, "n1")
				n.Lending = cloud.Lending{State: s, Since: tx.Now(), Until: tx.Now().Add(10 * time.Minute)}
				return errors.Join(err, ec2.Nodes.Put(c.ctx(), tx, n))
			})
		}
		lend(cloud.LendingOpen)
		c.must(fleetForm("maintain", "spot", 1, "&O1.AvailabilityZone=test-1a&O2.AvailabilityZone=test-1b"+
			"&SpotOptions.MaintenanceStrategies.CapacityRebalance.ReplacementStrategy=launch"))
		time.Sleep(time.Minute)
		c.expectLive("1 t3.micro a spot")
		lend(cloud.LendingClosing)
		time.Sleep(time.Minute)
		c.expectLive("1 t3.micro a spot, 1 t3.micro b spot")
	})
}

func TestFleetBacksOffWhenInstancesFail(t *testing.T) {
	t.Parallel()
	playFleets(t, func(t *testing.T, c *site) {
		driver := c.cloud.Host("n1").Driver
		driver.FailStarts(1_000_000, errors.New("the hypervisor is broken"))
		c.must(fleetForm("maintain", "on-demand", 2, "&O1.AvailabilityZone=test-1a"))
		for n := 0; n < 300 && storedRow(c, ec2.Fleets, "fleet-#1").Backoff < 2*time.Minute; n++ {
			time.Sleep(10 * time.Second)
		}
		var waits []time.Duration
		launched := 0
		for _, e := range storedRow(c, ec2.Fleets, "fleet-#1").History {
			if e.SubType == "launched" {
				launched++
			} else if _, text, ok := strings.Cut(e.Text, "Launches resume in "); ok && e.Type == "service-error" {
				wait, _ := time.ParseDuration(strings.TrimSuffix(text, "."))
				waits = append(waits, wait)
			}
		}
		want := []time.Duration{30 * time.Second, time.Minute, 2 * time.Minute}
		if !slices.Equal(waits, want) || launched != 6 {
			t.Fatalf("%d launches with the waits %v; want 6 and %v", launched, waits, want)
		}
		c.expectAnswer("alice", "Action=DescribeFleets", "<activityStatus>error<")
		driver.FailStarts(0, nil)
		time.Sleep(3 * time.Minute)
		c.expectLive("2 t3.micro a")
		c.expectAnswer("alice", "Action=DescribeFleets", "<activityStatus>fulfilled<")
	})
}

func TestFleetRequestRunsBetweenItsDates(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		in := func(d time.Duration) string { return c.db().Now().Add(d).UTC().Format(time.RFC3339) }
		c.must(fleetForm("request", "on-demand", 2, "&O1.AvailabilityZone=test-1a&TerminateInstancesWithExpiration=true"+
			"&ValidFrom="+in(time.Minute)+"&ValidUntil="+in(5*time.Minute)))
		time.Sleep(30 * time.Second)
		c.expectLive("")
		time.Sleep(time.Minute)
		c.expectLive("2 t3.micro a")
		c.must("Action=TerminateInstances&InstanceId.1=" + c.live("alice")[0].ID)
		time.Sleep(time.Minute)
		c.expectLive("1 t3.micro a")
		time.Sleep(4 * time.Minute)
		c.expectLive("")
		c.expectAnswer("alice", "Action=DescribeFleets", "<fleetState>deleted<")
		time.Sleep(time.Hour)
		c.expectAnswer("alice", "Action=DescribeFleets&FleetId.1=fleet-#1", "InvalidFleetId.NotFound")
	})
}

func TestFleetEndsWithItsAccount(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		c.expectAnswer("bob", createFleetTemplate, "lt-#2")
		c.expectAnswer("bob", fleetForm("maintain", "spot", 2, ""), "fleet-#1")
		c.closeAccount("bob")
		if f := storedRow(c, ec2.Fleets, "fleet-#1"); f.ID != "" {
			t.Errorf("the fleet is still %s", f.State)
		}
	})
}
