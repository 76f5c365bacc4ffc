package deliver

import (
	"net/netip"
	"path/filepath"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestReachBeforeAnyHostConnects(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	defer db.Close()
	ctx, addr := t.Context(), netip.MustParseAddr("203.0.113.2")
	must(db.Write(ctx, func(tx store.Tx) error {
		return ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", Seen: tx.Now(), Net: cloud.Net{Tunnel: addr}})
	}))
	s := New(db, Options{})
	must(s.follow(ctx))
	_, err = s.saveAddrs(ctx)
	must(err)
	if r, err := s.Reach(); err != nil || r.Allows(addr) || !r.Allows(addr.Next()) {
		t.Errorf("Reach() = %v, %v; want only %v closed", r, err, addr)
	}
}
