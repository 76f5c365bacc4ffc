package redundancy_test

import (
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/roles/frontend/redundancy"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/sql/postgres"
)

// threeHosts returns the cloud of the manual.
func threeHosts() redundancy.Cloud {
	c := redundancy.Cloud{Endpoint: "https://cloud.example:8773/", Objects: "s3://eucad",
		Database: &postgres.Replication{Synchronous: true, Standbys: 2, Durable: true, Hosts: 3},
		Ceph:     &block.Replication{Size: 3, MinSize: 2, FailureDomain: "host", Monitors: 3, Quorum: 3},
		Zones:    []cloud.Cluster{{Zone: "z", Volumes: &cloud.VolumePool{Shared: "pool", Servers: []string{"1", "2", "3"}}}}}
	for _, name := range []string{"1", "2", "3"} {
		c.FrontEnds = append(c.FrontEnds,
			admin.FrontEnd{Name: name, Address: "10.0.0." + name + ":8774", Leader: name == "1", Alive: true})
		c.Zones[0].PutHead(cloud.Head{Name: name})
		c.Fleet = append(c.Fleet, place.NewCandidate(&cloud.Node{Name: name, Zone: "z", CPUs: 6, MemoryMiB: 6000},
			cloud.Use{CPUs: 4, MemoryMiB: 4000}, 0))
	}
	return c
}

func TestEachWeaknessIsFound(t *testing.T) {
	type C = *redundancy.Cloud
	for _, tt := range []struct {
		want   string
		fails  bool
		weaken func(C)
	}{
		{"no single point of failure", false, func(C) {}},
		{"SQLite", false, func(c C) { c.Database = nil }},
		{"no standby front end", false, func(c C) { c.FrontEnds = c.FrontEnds[:1] }},
		{"front end is down", true, func(c C) { c.FrontEnds[1].Alive = false }},
		{"2 cannot lead: wrong key", true, func(c C) { c.FrontEnds[1].Problem = "wrong key" }},
		{"names only the front end 3", false, func(c C) { c.Endpoint = "https://10.0.0.3:8773/" }},
		{"no synchronous standby", true, func(c C) { c.Database.Synchronous = false }},
		{"no synchronous standby", true, func(c C) { c.Database.Standbys = 0 }},
		{"has one standby", false, func(c C) { c.Database.Standbys = 1 }},
		{"fsync off", true, func(c C) { c.Database.Durable = false }},
		{"URL names one host", false, func(c C) { c.Database.Hosts = 1 }},
		{"has 2 heads", false, func(c C) { c.Zones[0].RemoveHead("3") }},
		{"2 is the only head", false, func(c C) { c.Zones[0].RemoveHead("3"); c.Zones[0].RemoveHead("1") }},
		{"only 1 serves the volumes", false, func(c C) { c.Zones[0].Volumes.Shared = "" }},
		{"only 1 serves the Ceph pool", false, func(c C) { c.Zones[0].Volumes.Servers = []string{"1"} }},
		{"guests on 3 depend", false, func(c C) { c.Zones[0].Volumes.Servers = []string{"1", "2"} }},
		{"own disks: 2", false, func(c C) { c.LocalVolumes = 2 }},
		{"size 2 and min_size 2", false, func(c C) { c.Ceph.Size = 2 }},
		{"on one host", false, func(c C) { c.Ceph.FailureDomain = "osd" }},
		{"2 of 3 monitors", false, func(c C) { c.Ceph.Quorum = 2 }},
		{"lack the capacity for the instances of 1", false, func(c C) { c.Fleet[2].Use.MemoryMiB++ }},
	} {
		c := threeHosts()
		tt.weaken(&c)
		found := c.Findings()
		if len(found) != 2 || !strings.Contains(found[0].What, tt.want) || found[0].OK == tt.fails {
			t.Errorf("want %q (failing: %t) and the note on S3, got %+v", tt.want, tt.fails, found)
		}
	}
}
