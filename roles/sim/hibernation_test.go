package sim_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/hyper"
	hypersim "eucad/hyper/sim"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const hibernation = "&HibernationOptions.Configured=true"

// do makes a call that must succeed, and lets it take effect. It returns the first such element of the response.
func (f *farm) do(form, element string) string {
	f.t.Helper()
	code, body := f.call("Action=" + form)
	if code != http.StatusOK {
		f.t.Fatalf("%s: %s", form, body)
	}
	f.sleep(2 * time.Second)
	if m := regexp.MustCompile("<" + element + ">(.*?)<").FindStringSubmatch(body); m != nil {
		return m[1]
	}
	return ""
}

// booted returns when the running guest of an instance booted, which a simulated guest keeps in its memory.
func (f *farm) booted(i cloud.Instance) time.Time {
	f.t.Helper()
	if i = f.now(i); i.State != cloud.Running {
		f.t.Fatalf("the instance is %s: %+v", i.State, i.Why())
	}
	all, err := f.cloud.Host(i.Node).Driver.List(f.t.Context())
	f.check(err)
	return all[slices.IndexFunc(all, func(s hyper.Status) bool { return s.ID == i.ID && s.State == hyper.Running })].Since
}

func (f *farm) memoryImages() (all []cloud.Volume) {
	f.check(f.cloud.Read(f.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		all, err = ec2.Volumes.All(ctx, rx)
		return err
	}))
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.Type != cloud.MemoryVolume })
}

// expectMemory checks that a running guest has kept its memory, or else that its owner can read this cause.
func (f *farm) expectMemory(i cloud.Instance, booted time.Time, lost string) {
	f.t.Helper()
	kept, reason := f.booted(i).Equal(booted), f.do("DescribeInstances&InstanceId.1="+i.ID, "message")
	if kept != (lost == "") || kept != (reason == "") || !strings.Contains(reason, lost) {
		f.t.Errorf("memory kept: %t, with the state reason %q; want the cause %q", kept, reason, lost)
	}
	if left := f.memoryImages(); len(left) > 0 {
		f.t.Errorf("memory images are left: %+v", left)
	}
}

func (f *farm) addKeeping(name string) *sim.Host {
	return f.add(sim.HostOptions{Node: cloud.Node{Name: name}, Keep: filepath.Join(f.dir, name+".json")})
}

// The cases share a cloud, because starting one costs more than they do.
func TestHibernation(t *testing.T) {
	inFarm(t, "Mon", 0, func(t *testing.T, f *farm) {
		hosts := []*sim.Host{f.addKeeping("n1"), f.addKeeping("n2")}
		var i cloud.Instance
		var own *sim.Host
		restart := func(h *sim.Host, host bool) {
			if f.check(h.Kill()); host {
				f.check(h.Driver.RebootHost())
			}
			h.Boot()
		}
		outage := func(d time.Duration) {
			f.cloud.Volumes.SetDown(errors.New("the volume server is down"))
			f.sleep(d)
			f.cloud.Volumes.SetDown(nil)
		}
		root := func() string { return "&VolumeId=" + i.Volumes[0].VolumeID }
		otherCPU := fmt.Errorf("%w: the CPU lacks avx", hyper.ErrInvalid)
		for _, tt := range []struct {
			name             string
			saving, stopped  func()
			lost             string
			shutsDown, moves bool
		}{
			{name: "plain"},
			{name: "agent killed", saving: func() { restart(own, false) }},
			{name: "agent restarted without the key", saving: func() {
				saved, err := os.ReadFile(filepath.Join(f.dir, i.Node+".json"))
				if f.check(err); !strings.Contains(string(saved), `"Key":null,"KeyOmitted":true`) {
					t.Errorf("the saved plan does not omit the key: %s", saved)
				}
				f.check(f.cloud.Stop())
				restart(own, false)
				f.sleep(5 * time.Second)
				f.check(f.cloud.Start(t.Context()))
			}},
			{name: "host rebooted", stopped: func() { restart(own, true) }},
			{name: "front end restarted", saving: func() { f.check(errors.Join(f.cloud.Stop(), f.cloud.Start(t.Context()))) }},
			{name: "short outage", saving: func() { outage(4 * time.Second) }},
			{name: "other CPU", stopped: func() { own.Driver.FailStarts(1, otherCPU) }, moves: true},
			{name: "snapshots", stopped: func() {
				f.do("CreateSnapshots&InstanceSpecification.InstanceId="+i.ID, "")
				for _, action := range []string{"DescribeVolumes", "DescribeSnapshots", "DescribeInstances"} {
					if _, body := f.call("Action=" + action); strings.Contains(body, f.memoryImages()[0].ID) {
						t.Errorf("%s shows the memory image", action)
					}
				}
			}},
			{name: "one failed load after an outage", stopped: func() {
				own.Driver.FailStarts(1, errors.New("QEMU exited"))
				f.cloud.Volumes.SetDown(errors.New("the volume server is down"))
				f.do("StartInstances&InstanceId.1="+i.ID, "")
				outage(30 * time.Second)
				f.sleep(time.Minute)
			}},
			{name: "start fails", stopped: func() {
				f.cloud.Volumes.SetDown(errors.New("the volume server is down"))
				f.do("StartInstances&InstanceId.1="+i.ID, "")
				outage(11 * time.Minute)
				f.expectEnd(i, cloud.Stopped, cloud.ReasonFailed)
			}},

			{name: "long outage", saving: func() { outage(30 * time.Second) }, lost: "full or unreachable", shutsDown: true},
			{name: "too slow", lost: "took too long", shutsDown: true, saving: func() {
				own.Driver.SetDelays(time.Hour, 0)
				restart(own, false)
				f.sleep(3 * time.Minute)
			}},
			{name: "forced", saving: func() { f.do("StopInstances&Force=true&InstanceId.1="+i.ID, "") }, lost: "forced"},
			{name: "host crashed", saving: func() { restart(own, true) }, lost: "had stopped"},
			{name: "no such CPU", lost: "compatible CPU", moves: true, stopped: func() {
				hosts[0].Driver.FailStarts(1, otherCPU)
				hosts[1].Driver.FailStarts(1, otherCPU)
			}},
			{name: "resized", stopped: func() { f.do("ModifyVolume&Size=2"+root(), "") }, lost: "changed"},
			{name: "detached", lost: "changed", stopped: func() {
				f.do("DetachVolume"+root(), "")
				f.do("AttachVolume&Device=/dev/sda1&InstanceId="+i.ID+root(), "")
			}},
			{name: "new interface", lost: "changed", stopped: func() {
				f.do("AttachNetworkInterface&DeviceIndex=1&InstanceId="+i.ID+"&NetworkInterfaceId="+
					f.do("CreateNetworkInterface&SubnetId="+i.SubnetID, "networkInterfaceId"), "")
			}},
			{name: "damaged", lost: "damaged", stopped: func() {
				v := f.memoryImages()[0]
				d, err := f.cloud.Volumes.OpenDevice(v.Holder, hyper.Disk{ID: v.ID, Epoch: v.Epoch, SizeBytes: 1 << 30})
				f.check(err)
				_, err = d.WriteAt([]byte("damage"), 1<<20)
				f.check(err)
			}},
			{name: "crash after an unreported resume", lost: "never resumed twice", stopped: func() {
				f.cloud.Volumes.SetDown(errors.New("the volume server is down"))
				f.do("StartInstances&InstanceId.1="+i.ID, "")
				f.check(f.cloud.Stop())
				f.cloud.Volumes.SetDown(nil)
				f.sleep(10 * time.Second)
				f.expectGuest(own, i, true)
				restart(own, true)
				f.check(f.cloud.Start(t.Context()))
			}},
			{name: "node lost", moves: true, stopped: func() {
				f.check(own.Kill())
				f.sleep(time.Minute)
			}},
		} {
			t.Log(tt.name)
			i = f.launch(hibernation)
			own = f.cloud.Host(i.Node)
			booted := f.booted(i)
			own.Driver.SetDelays(3*time.Second, 0)
			if f.do("StopInstances&Hibernate=true&InstanceId.1="+i.ID, ""); tt.saving != nil {
				tt.saving()
			}
			f.sleep(15 * time.Second)
			own.Driver.SetDelays(0, 0)
			reason := cloud.UserHibernated
			if tt.saving != nil && tt.lost != "" {
				reason = cloud.UserInitiated
			}
			f.expectEnd(i, cloud.Stopped, reason.Code)
			if all, _ := own.Driver.List(t.Context()); (all[0].State == hyper.ShutDown) != tt.shutsDown {
				t.Errorf("the guest is %s", all[0].State)
			}
			if tt.stopped != nil {
				tt.stopped()
			}
			f.do("StartInstances&InstanceId.1="+i.ID, "")
			f.sleep(10 * time.Second)
			if f.expectMemory(i, booted, tt.lost); (f.now(i).Node != i.Node) != tt.moves {
				t.Errorf("the instance was on %s, and is on %s", i.Node, f.now(i).Node)
			}
			f.do("StopInstances&Hibernate=true&InstanceId.1="+i.ID, "")
			if f.do("TerminateInstances&InstanceId.1="+i.ID, ""); len(f.memoryImages()) > 0 {
				t.Error("a memory image has outlived its instance")
			}
		}
	})
}

func TestHibernationWithDeadAgent(t *testing.T) {
	inFarm(t, "Mon", 0, func(t *testing.T, f *farm) {
		driver := f.addKeeping("n1").Driver
		i := f.launch(hibernation)
		f.check(driver.Freeze(t.Context(), i.ID))
		driver.SetAgent(hypersim.AgentAbsent)
		f.do("StopInstances&Hibernate=true&InstanceId.1="+i.ID, "")
		f.sleep(10 * time.Minute)
		f.expectEnd(i, cloud.Stopped, cloud.UserInitiated.Code)
		if why := f.do("DescribeInstances&InstanceId.1="+i.ID, "message"); !strings.Contains(why, "guest agent") {
			t.Errorf("the state reason is %q", why)
		}
	})
}

func TestHibernationWithoutHwclock(t *testing.T) {
	inFarm(t, "Mon", 0, func(t *testing.T, f *farm) {
		driver := f.addKeeping("n1").Driver
		i := f.launch(hibernation)
		for _, agent := range []hypersim.Agent{hypersim.AgentKeepsClock, hypersim.AgentWorks} {
			driver.SetAgent(agent)
			f.do("StopInstances&Hibernate=true&InstanceId.1="+i.ID, "")
			f.sleep(time.Minute)
			f.do("StartInstances&InstanceId.1="+i.ID, "")
			f.sleep(time.Minute)
			why := f.do("DescribeInstances&InstanceId.1="+i.ID, "message")
			if strings.Contains(why, "util-linux-extra") != (agent == hypersim.AgentKeepsClock) {
				t.Errorf("with agent %d, the state reason is %q", agent, why)
			}
		}
	})
}

func TestSpotHibernatesWhenOwnerReturns(t *testing.T) {
	inFarm(t, "Mon-Sun", 0, func(t *testing.T, f *farm) {
		i := f.launch(spotMarket + hibernation)
		booted := f.booted(i)
		f.reclaim(true)
		f.sleep(untilNotice)
		f.expectEnd(i, cloud.Stopped, "Server.SpotInstanceShutdown")
		f.expectGuest(f.ws, i, false)
		f.reclaim(false)
		f.sleep(time.Minute)
		f.expectMemory(i, booted, "")

		// The owner does not wait for a slow hibernation.
		f.ws.Driver.SetDelays(time.Hour, time.Second)
		f.reclaim(true)
		f.sleep(untilShutdown + 2*time.Second)
		f.expectGuest(f.ws, i, false)
		f.addServer()
		f.sleep(time.Minute)
		f.expectMemory(i, booted, "could not hibernate")
	})
}

func TestFleetResumesItsInstance(t *testing.T) {
	inFarm(t, "Mon-Sun", 0, func(t *testing.T, f *farm) {
		f.do("CreateLaunchTemplate&LaunchTemplateName=job&LaunchTemplateData.InstanceType=t2.nano"+
			"&LaunchTemplateData.ImageId="+f.image, "")
		const template = "&LaunchTemplateConfigs.1.LaunchTemplateSpecification."
		fleet := f.do("CreateFleet&SpotOptions.InstanceInterruptionBehavior=hibernate"+template+"LaunchTemplateName=job"+
			template+"Version=1&TargetCapacitySpecification.TotalTargetCapacity=1"+
			"&TargetCapacitySpecification.DefaultTargetCapacityType=spot", "fleetId")
		onlyRunning := func() cloud.Instance {
			t.Helper()
			f.sleep(time.Minute)
			const describe = "DescribeInstances&Filter.1.Name=instance-state-name&Filter.1.Value.1=running"
			if _, body := f.call("Action=" + describe); strings.Count(body, "<instanceId>") != 1 {
				t.Fatalf("want one running instance: %s", body)
			}
			return cloud.Instance{ID: f.do(describe, "instanceId")}
		}
		i := onlyRunning()
		booted := f.booted(i)
		f.reclaim(true)
		f.sleep(untilNotice)
		f.expectEnd(i, cloud.Stopped, "Server.SpotInstanceShutdown")
		f.reclaim(false)
		f.expectMemory(onlyRunning(), booted, "")

		f.do("TerminateInstances&InstanceId.1="+i.ID, "")
		i = onlyRunning() // the fleet has replaced it, and its request has not
		f.reclaim(true)
		f.sleep(untilNotice)
		f.do("DeleteFleets&TerminateInstances=false&FleetId.1="+fleet, "")
		f.sleep(time.Minute)
		f.expectEnd(i, cloud.Terminated, cloud.SpotAbandoned.Code)
	})
}
