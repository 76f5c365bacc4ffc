package frontend

import (
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/hyper"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func (s *site) addAlias(zone string) {
	s.t.Helper()
	w := httptest.NewRecorder()
	if s.f.Admin().ServeHTTP(w, httptest.NewRequest("PUT", "/zones/"+zone, nil)); w.Code != 200 {
		s.t.Fatalf("add %s: %s", zone, w.Body)
	}
}

func TestHeadTakesOverAlias(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	if err := s.join(peer.Cluster, "lab-1a", "h1").head("203.0.113.0/28"); err != nil {
		t.Fatal(err)
	}
	s.addAlias("lab-1b")
	s.addAlias("lab-1c")
	addressesFrom := func(want string) {
		t.Helper()
		s.write(func(tx store.Tx) error {
			r, err := ec2.PublicRange(t.Context(), tx.Rx, "lab-1c", s.cfg.PublicRange)
			if r.Zone != want {
				t.Errorf("lab-1c has the public range %s, want that of %q", r, want)
			}
			return err
		})
	}
	addressesFrom("lab-1a")
	head, node := s.join(peer.Cluster, "lab-1c", "h2"), s.join(peer.Node, "lab-1c", "n2")
	hello := func() error {
		return head.Call(t.Context(), "POST", plan.HelloPath, plan.Hello{Version: testVersion,
			Net: cloud.Net{Addr: "127.0.0.1:9"}, Cluster: &plan.ClusterHello{Regime: plan.Edge},
			Node: &plan.NodeHello{Arch: "x86_64", Kind: "sim", Host: cloud.Capacity{CPUs: 1}}}, nil)
	}

	v := cloud.Volume{ID: "vol-1", AccountID: "a", Zone: "lab-1c", State: cloud.VolumeAvailable, Pool: cloud.PoolNetwork}
	s.write(func(tx store.Tx) error { return ec2.Volumes.Put(t.Context(), tx, v) })
	refused(t, hello(), "the account a has vol-1 there")
	refused(t, node.node(), "lab-1c is an alias of lab-1a")
	if _, err := s.f.Hosts.Admin().CreateToken(t.Context(), "cluster", "lab-1c", "", time.Hour); err == nil ||
		!strings.Contains(err.Error(), "join the head to a new zone") {
		t.Errorf("a token for a zone in use: %v", err)
	}

	s.write(func(tx store.Tx) error { return ec2.Volumes.Delete(t.Context(), tx, v) })
	for _, err := range []error{hello(), node.node()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	addressesFrom("")
	if !slices.Equal(s.f.zones.Names(), []string{"lab-1a", "lab-1b", "lab-1c"}) ||
		!slices.Equal(s.f.zones.Clusters(), []string{"lab-1a", "lab-1c"}) {
		t.Errorf("the zones are %q, and the clusters %q", s.f.zones.Names(), s.f.zones.Clusters())
	}
}

func TestVolumeInAlias(t *testing.T) {
	t.Parallel()
	p := newPoolSite(t)
	p.addAlias("az2")
	v := cloud.Volume{ID: cloud.NewID("vol"), AccountID: p.account, Zone: "az2", SizeGiB: 1, Type: "gp3",
		State: cloud.VolumeInUse, Pool: cloud.PoolNetwork,
		VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1", Holder: "n1", Epoch: 1}}
	p.write(func(tx store.Tx) error { return ec2.AddVolume(t.Context(), tx, &v) })
	d := hyper.Disk{ID: v.ID, SizeBytes: 1 << 30, Epoch: 1}
	p.must(p.node.Make(t.Context(), d))
	if got, err := p.sector(d, "kept"); got != "kept" || err != nil {
		t.Errorf("the volume has %q: %v", got, err)
	}
	p.restart(func() { p.must(os.RemoveAll(p.pool)) })
	p.await("impaired", "DescribeVolumeStatus&VolumeId.1=%s", v.ID)
}

func TestExistingCloudKeepsItsZones(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(o *Options) { o.Zones = []string{"eucad-1a"} })
	s.write(func(tx store.Tx) error { return tx.PutSetting(t.Context(), "aws-zone-ids", "") }) // as released
	s.stop()
	s.cfg.Zones = 3
	if s.start(); len(s.f.zones.Names()) != 1 || s.f.admin.Site.AWSZoneIDs {
		t.Errorf("the zones are %q, with AWS's IDs: %t", s.f.zones.Names(), s.f.admin.Site.AWSZoneIDs)
	}
}
