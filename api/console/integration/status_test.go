package integration

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/module/ec2"
)

func TestOutagesAreShown(t *testing.T) {
	const (
		hostLost   = "host is unreachable"
		volumeLost = "attached volume cannot complete I/O"
		serverLost = "server is unreachable"
	)
	cut := func(s *consoletest.Site, _ string, on bool) { s.Hosts()[0].CutFrontEnd(on) }
	for _, tt := range []struct {
		name             string
		sharedPool       bool
		fault            func(s *consoletest.Site, volume string, on bool)
		instance, volume string // the reasons on their pages
	}{
		{"node", false, cut, hostLost, ""},
		{"server of a shared pool", true, cut, volumeLost, serverLost},
		{"head", false, func(s *consoletest.Site, _ string, on bool) {
			if on {
				s.StopHead("test-1a")
			} else {
				s.StartHead("test-1a")
			}
		}, volumeLost, serverLost},
		{"full pool", false, func(s *consoletest.Site, volume string, on bool) {
			if s.Volumes.Stall(); on {
				s.Volumes.Stall(volume)
			}
		}, volumeLost, "disk is full"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := consoletest.New(t, func(o *sim.Options) { o.Lossy, o.SharedPool = true, tt.sharedPool })
				instance := s.RunningInstance(s.Equip())
				volume := s.Root.Query("ec2:DescribeVolumes").OK().Field("volumeId")
				b := s.Login(s.Root)
				healthy := func(paths ...string) {
					t.Helper()
					for _, path := range paths {
						b.Get(path).Lacks("impaired", "status check", "Status unknown")
					}
				}
				all := []string{"/volumes", "/volumes/" + volume, "/instances", "/instances/" + instance}
				healthy(all...)

				tt.fault(s, volume, true)
				time.Sleep(40 * time.Second)
				b.Get("/instances").Has("running, impaired")
				b.Get("/instances/"+instance).Has("running, impaired", tt.instance)
				b.Get("/").Has("impaired", instance, cmp.Or(tt.volume, tt.instance))
				if got := string(s.Admin("GET", "/volumes")); strings.Contains(got, `"impaired":true`) != (tt.volume != "") {
					t.Errorf("the operator's volumes: %s", got)
				}
				if got := string(s.Admin("GET", "/instances")); !strings.Contains(got, "I/O is paused on "+volume) &&
					!strings.Contains(got, "its node is unreachable") {
					t.Errorf("the operator's instances: %s", got)
				}
				if tt.volume == "" {
					healthy(all[:2]...)
				} else {
					b.Get("/volumes").Has("in-use, impaired")
					b.Get("/volumes/"+volume).Has("in-use, impaired", tt.volume)
					b.Get("/instances/" + instance).Has("in-use, impaired")
					s.Root.Query("ec2:DescribeVolumeStatus", "Filter.1.Name", "volume-status.status",
						"Filter.1.Value.1", "impaired").OK(volume, "io-performance:stalled")
					s.Root.Query("ec2:DescribeInstanceStatus", "Filter.1.Name", "attached-ebs-status.status",
						"Filter.1.Value.1", "impaired").OK(instance)
				}
				narrow := s.Login(s.Root.AddUser("narrow", servicetest.Policy(
					`"Effect":"Allow","Action":["ec2:DescribeInstances","ec2:DescribeVolumes"],"Resource":"*"`)))
				for _, path := range all {
					narrow.Get(path).Has("Status unknown").Lacks("impaired")
				}

				tt.fault(s, volume, false)
				time.Sleep(time.Minute)
				healthy(append(all, "/")...)
			})
		})
	}
}

func TestMissingAndRecreatedVolumesAreShown(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.RunningInstance(s.Equip())
	id, b := s.Root.Query("ec2:DescribeVolumes").OK().Field("volumeId"), s.Login(s.Root)
	mark := func(missing, recreated time.Time) {
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			v, err := ec2.Volumes.Get(ctx, tx, s.Root.Account, id)
			if v.Missing, v.Recreated = missing, recreated; err != nil {
				return err
			}
			return ec2.Volumes.Put(ctx, tx, v)
		}))
	}
	mark(time.Now(), time.Time{})
	b.Get("/instances").Has("running, impaired")
	b.Get("/volumes/"+id).Has("in-use, impaired", "data is missing")
	mark(time.Time{}, time.Now())
	b.Get("/instances").Lacks("impaired")
	b.Get("/volumes").Has("in-use, warning")
	b.Get("/volumes/" + id).Has("It was recreated")
}

func TestSlowStartIsAFinding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		image := s.Equip()
		s.Host("node").Driver.FailStarts(1000, errors.New("no working KVM"))
		id := s.Root.Query("ec2:RunInstances", "ImageId", image, "InstanceType", "t2.nano", "MinCount", "1",
			"MaxCount", "1").OK().Field("instanceId")
		time.Sleep(4 * time.Minute)
		s.Operator().Get("/operator").Lacks("has been pending")
		time.Sleep(2 * time.Minute)
		s.Operator().Get("/operator").Has(id+" has been pending for 6 minutes on node", "eucad explain "+id)
	})
}
