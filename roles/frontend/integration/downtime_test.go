package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
)

// downtime returns each instance's incidents so far.
func (s *rescueSite) downtime() map[string][]usage.Incident {
	s.t.Helper()
	var all []usage.Incident
	err := s.cloud.FrontEnd().DB().Service(s.t.Context(), "a", time.Time{}, time.Now().Add(time.Hour),
		func(_ string, _ time.Time, hour *usage.Service) {
			all = append(all, hour.Incidents[usage.Availability]...)
		})
	if err != nil {
		s.t.Fatal(err)
	}
	byInstance := map[string][]usage.Incident{}
	for _, in := range usage.Largest(usage.Availability, all, len(all)) {
		byInstance[in.Resource] = append(byInstance[in.Resource], in)
	}
	return byInstance
}

// expectDowntime plays a fault, after which only the instances in want have lost time, give or take a probe.
func (s *rescueSite) expectDowntime(name, cause string, want map[string]time.Duration, play func()) {
	s.t.Helper()
	begun := time.Now().UnixMilli()
	play()
	time.Sleep(30 * time.Second)
	all := s.downtime()
	for id := range want {
		all[id] = append(all[id], usage.Incident{})
	}
	for id, incidents := range all {
		var got time.Duration
		var causes string
		for _, in := range incidents {
			if in.To > begun {
				got, causes = got+time.Duration(in.Amount)*time.Millisecond, causes+in.Cause+"; "
			}
		}
		if (got-want[id]).Abs() > min(want[id], 6*time.Second) || got > 0 && !strings.Contains(causes, cause) {
			s.t.Errorf("%s: %s has lost %s to %q, want %s to %q", name, id, got, causes, want[id], cause)
		}
	}
}

func TestStalledDisksAreDowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const minute = time.Minute
		type lost = map[string]time.Duration
		s := newRescueSite(t, "n1", "n2")
		first, second := s.launch(1, "n1", cloud.PoolNetwork, nil), s.launch(2, "n2", cloud.PoolNetwork, nil)
		local, stopped := s.launch(3, "n1", cloud.PoolNode, nil), s.launch(4, "n2", cloud.PoolNetwork, nil)
		s.change(stopped, cloud.Stopping)
		s.until(minute, func() bool { return s.instance(stopped).State == cloud.Stopped })
		volumes := s.cloud.Volumes
		setMissing := func(since time.Time) {
			s.write(func(ctx context.Context, tx store.Tx) error {
				v, _, err := ec2.Volumes.Find(ctx, tx, "vol-2")
				v.Missing = since
				return errors.Join(err, ec2.Volumes.Put(ctx, tx, v))
			})
		}

		s.expectDowntime("only the front end is down", "", nil, func() { s.restart(minute) })
		s.expectDowntime("a full pool", "vol-1 waited for space", lost{first: minute}, func() {
			volumes.Stall("vol-1", "vol-4")
			time.Sleep(minute / 2)
			if len(s.downtime()[first]) != 1 {
				t.Errorf("during the stall, the incidents are %v", s.downtime())
			}
			time.Sleep(minute / 2)
			volumes.Stall()
		})
		s.expectDowntime("across a restart", "vol-1 waited for space", lost{first: 100 * time.Second}, func() {
			volumes.Stall("vol-1")
			time.Sleep(20 * time.Second)
			s.restart(minute)
			time.Sleep(19 * time.Second)
			volumes.Stall()
		})
		s.expectDowntime("a server that is down", "volume server was down", lost{first: minute, second: minute}, func() {
			volumes.SetDown(errors.New("down"))
			time.Sleep(minute)
			volumes.SetDown(nil)
		})
		s.expectDowntime("a head that is down", "volume server was down", lost{first: minute, second: minute}, func() {
			s.cloud.StopHead(zone)
			time.Sleep(minute)
			s.cloud.StartHead(zone)
		})
		s.expectDowntime("overlapping causes", "its pool was missing", lost{second: minute}, func() {
			setMissing(time.Now())
			time.Sleep(minute / 3)
			volumes.Stall("vol-2")
			time.Sleep(minute / 3)
			setMissing(time.Time{})
			time.Sleep(minute / 3)
			volumes.Stall()
		})
		s.expectDowntime("a node without a lease", "n2 could not reach a head", lost{second: 40 * time.Second}, func() {
			s.hosts["n2"].CutHead(true)
			time.Sleep(minute)
			s.hosts["n2"].CutHead(false)
		})
		s.expectDowntime("a full node", "n1 had no space", lost{local: minute}, func() {
			s.cloud.Hold() // or the simulated node, which has no disk to fill, would answer the new plan
			status := plan.Status{ID: local, State: hyper.Running, Boot: 1, Paused: cloud.PausedDiskFull}
			if err := s.cloud.FrontEnd().Control.ReportFrom(t.Context(), "n1", []plan.Status{status}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(minute)
			s.cloud.Release()
		})
	})
}

// A guest on another node waits until its volume has a new server.
func TestVolumeFailoverIsDowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharedSite(t, "n1", "n2", "n3")
		s.launch(1, "n3", cloud.PoolNetwork, nil)
		id := s.launch(2, "n2", cloud.PoolNetwork, nil)
		s.write(func(ctx context.Context, tx store.Tx) error { // n2 is now a node without a server
			k, _, err := ec2.Clusters.Find(ctx, tx, zone)
			k.Volumes = new(k.Pool().Without("n2"))
			return errors.Join(err, ec2.Clusters.Put(ctx, tx, k))
		})
		s.until(time.Minute, func() bool { return s.server("vol-2") == "n1" })
		time.Sleep(10 * time.Second)
		s.expectDowntime("failover", "on n1 was down", map[string]time.Duration{id: 22 * time.Second}, func() {
			s.lose("n1")
			s.until(time.Minute, func() bool { return s.server("vol-2") == "n3" })
		})
	})
}
