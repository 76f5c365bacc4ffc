package hosts

import (
	"errors"
	"path/filepath"
	"testing"

	"eucad/store"
	"eucad/store/backup"
	"eucad/store/cloud"
	"eucad/store/module/elb"
	"eucad/store/schema"
)

func TestLostHostMayHaveBalancers(t *testing.T) {
	t.Parallel()
	db, err := schema.Open(filepath.Join(t.TempDir(), backup.StoreFile))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(t.Context(), func(tx store.Tx) error {
		return errors.Join(elb.Nodes.Add(t.Context(), tx, elb.Node{ID: "eni-1", Host: "s1"}),
			checkNoBalancers(t.Context(), tx.Rx, &cloud.Node{Name: "s1", Lost: true}))
	})
	if err != nil {
		t.Error(err)
	}
}
