package simtest

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	netsim "eucad/net/sim"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A node that would make a CD a writable virtio disk gets no such instance, even one that it ran before.
func TestCDNeedsACapableNode(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		o := options(dir, pool)
		o.Zones = zones[:1]
		f := openFrontEnd(t, sim.New(o), 1)
		defer f.cloud.Close()
		addNode := func(name string, lacks cloud.Features) {
			n := sim.Node(name, zones[0], cloud.Capacity{CPUs: 4, MemoryMiB: 8192, DiskGiB: 40},
				cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
			n.Features &^= lacks
			if _, err := f.cloud.AddHosts(t.Context(), sim.HostOptions{Node: n, Network: netsim.New()}); err != nil {
				t.Fatal(err)
			}
		}
		call := func(want, action string, args ...string) string {
			t.Helper()
			_, body := f.call(f.accounts[0], action, args...)
			if !strings.Contains(body, want) {
				t.Fatalf("%s: got %s, want %s", action, body, want)
			}
			time.Sleep(time.Minute)
			return body
		}
		addNode("old", cloud.FeatureHardware)
		launch := []string{"ImageId", f.image, "MinCount", "1", "MaxCount", "1", "InstanceType", "t3.nano"}
		call("emulated devices", "RunInstances", append(launch, "BlockDeviceMapping.1.DeviceName", "/dev/sr0",
			"BlockDeviceMapping.1.Ebs.VolumeSize", "1")...)
		id := all(instanceID, call("pending", "RunInstances", launch...))[0]
		call("stopping", "StopInstances", "InstanceId", id)
		created := call("creating", "CreateVolume", "Size", "1", "AvailabilityZone", zones[0])
		call("attachTime", "AttachVolume", "InstanceId", id, "Device", "/dev/sr0",
			"VolumeId", regexp.MustCompile(`vol-\w+`).FindString(created))
		call("InsufficientInstanceCapacity", "StartInstances", "InstanceId", id)
		addNode("new", 0)
		call("pending", "StartInstances", "InstanceId", id)
		f.read(func(ctx context.Context, rx store.Rx) error {
			i, _, err := ec2.Instances.Find(ctx, rx, id)
			if i.State != cloud.Running || i.Node != "new" {
				t.Errorf("the instance is %s on %s", i.State, i.Node)
			}
			return err
		})
	})
}
