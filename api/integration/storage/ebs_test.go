package storage

import (
	"context"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"eucad/api/ebs"
	"eucad/api/kms"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/object"
	"eucad/store/storetest"
)

// TestAPI has boto3 write and read snapshots, over TLS: then it does not sign blocks.
func TestAPI(t *testing.T) {
	t.Parallel()
	python := "/usr/bin/python3"
	if other := os.Getenv("EUCAD_PYTHON"); other != "" {
		python = other
	}
	if exec.Command(python, "-c", "import boto3").Run() != nil {
		tier.Missing(t, "no %s with boto3: install python3-boto3 to run this", python)
	}
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	objects, err := object.Open(filepath.Join(dir, "objects"), object.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer objects.Close()
	var a cloud.Account
	if err := db.Write(t.Context(), func(tx store.Tx) (err error) {
		a, err = tx.AddAccount(t.Context(), "alice")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	v := &sigv4.Verifier{Key: func(context.Context, string) (sigv4.Credential, error) {
		return sigv4.Credential{Secret: "right", AccountID: a.ID}, nil
	}}
	deps := service.Deps{DB: db, Site: cloud.Site{Region: "test-1"}, Keys: kms.NewKeys("test-1")}
	srv := httptest.NewTLSServer((&service.Handler{Verify: v.Verify}).Add(ebs.New(deps, objects.Disks())))
	defer srv.Close()
	ca := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}),
		0o600); err != nil {
		t.Fatal(err)
	}
	c := exec.Command(python, "testdata/ebs.py", srv.URL, ca)
	c.Env = []string{"HOME=" + dir, "LANG=C.UTF-8"}
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
