package admin

import (
	"path/filepath"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

type hostsOfVersion2 struct{ Hosts }

func (hostsOfVersion2) Terms() Terms { return Terms{Version: "2"} }

func TestSiteNetworksWaitForUpgrade(t *testing.T) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s, ctx := &Server{DB: db, Hosts: hostsOfVersion2{}}, t.Context()
	for version, refused := range map[string]bool{"1": true, "2": false} {
		n := cloud.Node{Name: "n1", Version: version}
		if err := db.Write(ctx, func(tx store.Tx) error { return ec2.Nodes.Put(ctx, tx, n) }); err != nil {
			t.Fatal(err)
		}
		if err := s.refuseDuringUpgrade(ctx); (err != nil) != refused || refused && !strings.Contains(err.Error(), "n1") {
			t.Errorf("with a node of version %s: %v", version, err)
		}
	}
}
