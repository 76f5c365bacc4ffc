package frontend

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/disks"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/object/objecttest"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/storetest"
)

// A rawFile is an Image that is stored as it is.
type rawFile struct{ *os.File }

func (f rawFile) Size() int64               { info, _ := f.Stat(); return info.Size() }
func (f rawFile) Has(int64) ([]byte, error) { return []byte{1}, nil }

// A leader is a front end of a cloud in PostgreSQL, for one term.
type leader struct {
	*FrontEnd
	t    *testing.T
	stop func()
}

func imageFile(dir string, data []byte) (hash, path string) {
	hash = fmt.Sprintf("%x", sha256.Sum256(data))
	return hash, filepath.Join(dir, "images", hash+".bin")
}

func lead(t *testing.T, db *postgres.Database, dir string) *leader {
	t.Helper()
	cfg := config.Default()
	cfg.Dir, cfg.Database, cfg.Objects, cfg.BackupEvery = dir, db.String(), "s3://far/cloud", 0
	path := func(hash string) string { return filepath.Join(dir, "images", hash+".bin") }
	f, err := Open(t.Context(), cfg, Options{Name: "front", Version: testVersion, Silent: true, Term: pgtest.Term(t, db),
		ImagePath: func(hash string) (string, bool) { _, err := os.Stat(path(hash)); return path(hash), err == nil },
		OpenImage: func(hash string) (disks.Image, error) { f, err := os.Open(path(hash)); return rawFile{f}, err },
		Import: func(_ context.Context, r io.Reader, _ int64, _ string, _ func(string, int64, int64)) (admin.Content, error) {
			data, err := io.ReadAll(r)
			hash, path := imageFile(dir, data)
			return admin.Content{Hash: hash, SizeBytes: int64(len(data))}, cmp.Or(err, os.WriteFile(path, data, 0o600))
		}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- f.Run(ctx) }()
	l := &leader{FrontEnd: f, t: t}
	l.stop = sync.OnceFunc(func() { cancel(); l.must(<-done, f.Close()) })
	t.Cleanup(l.stop)
	return l
}

func (l *leader) must(errs ...error) {
	l.t.Helper()
	if err := errors.Join(errs...); err != nil {
		l.t.Fatal(err)
	}
}

func (l *leader) importImage(data []byte) error {
	_, err := l.admin.Import(l.t.Context(), bytes.NewReader(data), -1, "machine", func(string, int64, int64) {})
	return err
}

// register adds a published image whose content is data.
func (l *leader) register(name string, data []byte) {
	hash, _ := imageFile("", data)
	l.must(l.db.Write(l.t.Context(), func(tx store.Tx) error {
		return ec2.ImportImage(l.t.Context(), tx, &cloud.Image{Name: name, Type: "kernel", Arch: "x86_64", Hash: hash,
			SizeBytes: int64(len(data)), State: cloud.ImageAvailable, Vendor: cloud.Vendor{ID: "137112412989"}}, 0, "")
	}))
}

// Two front ends lead in turn. They share a database and an S3 backend, but no directory.
func TestNextLeaderHasAllFiles(t *testing.T) {
	ctx, backend := t.Context(), s3mem.New()
	var refusing atomic.Bool
	s3 := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refusing.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		s3.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	for name, value := range map[string]string{"AWS_ENDPOINT_URL_S3": server.URL, "AWS_REGION": "us-east-1",
		"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"} {
		t.Setenv(name, value)
	}
	if err := backend.CreateBucket(ctx, "far"); err != nil {
		t.Fatal(err)
	}
	db, dirA, dirB := storetest.Database(t), t.TempDir(), t.TempDir()
	imported, migrated := objecttest.Noise(block.BlockSize), objecttest.Noise(block.BlockSize+1)
	unused := objecttest.Noise(50_000)

	a := lead(t, db, dirA)
	a.must(a.importImage(imported), a.importImage(unused))
	a.register("imported", imported)
	refusing.Store(true)
	if a.importImage(objecttest.Noise(60_000)) == nil {
		t.Error("an import succeeds without the S3 backend")
	}
	refusing.Store(false)
	a.register("migrated", migrated)
	a.stop()

	migratedHash, path := imageFile(dirA, migrated)
	a.must(os.WriteFile(path, migrated, 0o600))
	a = lead(t, db, dirA)
	eventually(t, func() bool { _, ok, _ := a.objects.Store.Images().Find(ctx, migratedHash); return ok })
	var account string
	a.must(a.db.Write(ctx, func(tx store.Tx) error {
		all, err := store.Accounts.All(ctx, tx)
		account = all[0].ID
		return cmp.Or(err, ec2.FlowLogs.Add(ctx, tx, cloud.FlowLog{ID: "fl-1", AccountID: account,
			To: cloud.BucketARN + "logs", Fields: []string{"action"}}))
	}), a.objects.Store.CreateBucket(ctx, "logs", account, nil, nil))
	open := filepath.Join(dirA, "flow-logs", "open")
	a.must(os.MkdirAll(open, 0o700), os.WriteFile(filepath.Join(dirA, "lines"), []byte("ACCEPT\n"), 0o600),
		os.Rename(filepath.Join(dirA, "lines"), filepath.Join(open, "fl-1")))
	a.gate.Trail.Add(audit.New(cloud.Call{Service: "ec2", Action: "DescribeVpcs", RequestID: "read"}, time.Now()))
	a.stop()

	key, err := os.ReadFile(filepath.Join(dirA, StoreFile+".key"))
	a.must(err, os.WriteFile(filepath.Join(dirB, StoreFile+".key"), key, 0o600))
	b := lead(t, db, dirB)
	b.checkLogs()
	findings, err := b.admin.CheckContent(ctx, true)
	for _, f := range findings {
		if !f.OK && !f.Skipped {
			t.Errorf("the check reports: %s", f.What)
		}
	}
	if n := len(b.objects.Store.Buckets("")); err != nil || n != 1 {
		t.Errorf("there are %d buckets, %v", n, err)
	}

	peers := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.SetPathValue("hash", migratedHash)
		b.Disks.HandleImage(w, r)
	}))
	defer peers.Close()
	resp, err := http.Get(peers.URL)
	b.must(err)
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); err != nil || !bytes.Equal(got, migrated) {
		t.Errorf("a host gets %d bytes of the migrated image, %v", len(got), err)
	}
	hash, cached := imageFile(dirB, imported)
	refusing.Store(true)
	if _, err := b.Disks.Contents.ReadBlock(ctx, hash, 0); err == nil || errors.Is(err, disks.ErrImageUnreadable) {
		t.Errorf("without the S3 backend: %v, want an error that is retried", err)
	}
	refusing.Store(false)
	b.checkBlock(hash, imported)
	b.must(os.Truncate(cached, 10))
	if _, err := b.Disks.Contents.ReadBlock(ctx, hash, 0); err == nil {
		t.Error("a damaged cache is read")
	}
	b.checkBlock(hash, imported)

	b.must(b.Disks.CollectStoredImages(ctx, time.Now().Add(time.Hour)), b.Disks.FetchFiles(ctx))
	stored, err := b.objects.Store.Images().List(ctx)
	files, _ := os.ReadDir(filepath.Join(dirB, "images"))
	if unusedHash, _ := imageFile("", unused); err != nil || len(stored) != 2 || stored[unusedHash].Size > 0 ||
		len(files) != 2 {
		t.Errorf("after the collection the store has %v, %v, and the directory %v", stored, err, files)
	}

	// The second leader dies after a change, before it uploads the trail.
	call := cloud.WithCall(ctx, cloud.Call{AccountID: account, Service: "ec2", Action: "CreateVpc", RequestID: "change"})
	b.must(b.db.Write(call, func(tx store.Tx) error { return tx.Audit(call) }))
	b.opt.Term.End(errors.New("its host lost power"))
	a = lead(t, db, dirA)
	eventually(t, func() bool {
		found, err := a.gate.Trail.Search(ctx, audit.Query{Action: "CreateVpc"}, 9)
		return err == nil && len(found) == 1
	})
	a.checkLogs()
}

func (l *leader) checkBlock(hash string, want []byte) {
	l.t.Helper()
	if got, err := l.Disks.Contents.ReadBlock(l.t.Context(), hash, 0); err != nil || !bytes.Equal(got, want) {
		l.t.Errorf("the image has %d other bytes, %v", len(got), err)
	}
}

// checkLogs checks that the first leader's audit event and flow log record each exist once.
func (l *leader) checkLogs() {
	l.t.Helper()
	ctx := l.t.Context()
	if found, err := l.gate.Trail.Search(ctx, audit.Query{Action: "DescribeVpcs"}, 9); err != nil || len(found) != 1 {
		l.t.Errorf("the trail has %+v, %v", found, err)
	}
	bucket, err := l.objects.Store.Bucket("logs")
	l.must(err)
	list, err := l.objects.Store.List(ctx, bucket, object.Query{Most: 9})
	if err != nil || len(list.Versions) != 1 {
		l.t.Fatalf("the flow log's bucket has %+v, %v", list, err)
	}
	in, _, err := l.objects.Fetch(ctx, bucket.Owner, "logs", list.Versions[0].Name)
	l.must(err)
	defer in.Close()
	lines, err := gzip.NewReader(in)
	l.must(err)
	if text, err := io.ReadAll(lines); err != nil || string(text) != "action\nACCEPT\n" {
		l.t.Errorf("the flow log has %q, %v", text, err)
	}
}
