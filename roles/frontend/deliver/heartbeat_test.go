package deliver

import (
	"path/filepath"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestHeartbeatReadsNoOtherNode(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s, told := New(db, Options{}), &recorder{}
	s.Join("n1", told, true)
	n := cloud.Node{Name: "n1"}
	// put reports whether the hosts were read again.
	put := func() bool {
		t.Helper()
		if s.docs.nodes != nil {
			s.docs.nodes["marker"] = n
		}
		if err := db.Write(ctx, func(tx store.Tx) error { return ec2.Nodes.Put(ctx, tx, n) }); err != nil {
			t.Fatal(err)
		}
		*told = nil
		if err := s.follow(ctx); err != nil || s.rev != db.Rev() {
			t.Fatalf("followed up to %d of %d: %v", s.rev, db.Rev(), err)
		}
		_, kept := s.docs.nodes["marker"]
		return !kept
	}
	put()
	if n.Seen, n.DiskGiB = time.Unix(60, 0), 7; put() || len(*told) > 0 {
		t.Errorf("a heartbeat had the hosts read, or sent %+v", *told)
	}
	if n.Net.Addr = "192.0.2.1:8774"; !put() || len(*told) != 1 || (*told)[0].Hosts.Hosts["n1"].Addr != n.Net.Addr {
		t.Errorf("a new address sent %+v", *told)
	}
}
