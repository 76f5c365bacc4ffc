package s3

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"eucad/api/sigv4/sigv4test"
	"eucad/scripts/tier"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/object"
	"eucad/store/object/objecttest"
	"eucad/store/object/remote"
	"eucad/store/sql/postgres"
)

// An otherS3 is one of ours that keeps what another one's objects have, and that may fail.
type otherS3 struct {
	*site
	env map[string]string
	cut atomic.Bool // connections end in the middle of answers
	off atomic.Bool // there are none
}

func newOtherS3(t *testing.T) *otherS3 {
	o := &otherS3{site: newSite(t)}
	o.must("PUT", "/blobs", nil)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if o.off.Load() {
			panic(http.ErrAbortHandler)
		}
		if o.cut.Load() {
			w = &cutWriter{ResponseWriter: w, left: 100_000}
		}
		o.Server.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	o.env = map[string]string{"AWS_ENDPOINT_URL_S3": front.URL, "AWS_REGION": "eucad-1", "AWS_ACCESS_KEY_ID": "AKIAME",
		"AWS_SECRET_ACCESS_KEY": "secret"}
	return o
}

type cutWriter struct {
	http.ResponseWriter
	left int
}

func (w *cutWriter) Write(b []byte) (int, error) {
	if w.left -= len(b); w.left < 0 {
		w.ResponseWriter.Write(b[:len(b)/2])
		panic(http.ErrAbortHandler)
	}
	return w.ResponseWriter.Write(b)
}

func (o *otherS3) bucket(t *testing.T) *remote.Bucket {
	t.Helper()
	b, err := remote.Open("s3://blobs/of/us", func(name string) string { return o.env[name] })
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// has returns the names of all that the bucket has, and how many uploads are not complete.
func (o *otherS3) has(t *testing.T) (names []string, uploads int) {
	t.Helper()
	b, err := o.Store.Bucket("blobs")
	if err != nil {
		t.Fatal(err)
	}
	l, err := o.Store.List(t.Context(), b, object.Query{Most: 1000})
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range l.Versions {
		names = append(names, v.Name)
	}
	all, err := o.Store.Uploads(t.Context(), b, "", "", "", 1000)
	if err != nil {
		t.Fatal(err)
	}
	return names, len(all)
}

// waitFor waits until ok: what happens in the background does soon.
func waitFor(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tier.WaitUntil(t, what, ok)
}

func TestBlobsInOtherS3(t *testing.T) {
	t.Parallel()
	o := newOtherS3(t)
	objecttest.TestBlobs(t, o.bucket(t))
	if names, uploads := o.has(t); len(names)+uploads > 0 {
		t.Errorf("%q are left, and %d uploads", names, uploads)
	}
}

// A keeper is a store whose large objects are elsewhere.
type keeper struct {
	*object.Store
	t        *testing.T
	dir      string
	db       *postgres.Database
	troubles trouble.List
}

func (k *keeper) open(b object.Blobs) error {
	if k.db == nil {
		k.db = testDatabase(k.t)
	}
	var err error
	k.Store, err = object.Open(k.dir, object.Options{Blobs: b, Troubles: &k.troubles, Term: nextTerm(k.t, k.db)})
	return err
}

func (k *keeper) put(name string, data []byte) error {
	b, err := k.Bucket("mine")
	if err != nil {
		return err
	}
	_, err = k.Put(context.Background(), b, object.New{Name: name, Body: bytes.NewReader(data), Size: int64(len(data)),
		Seal: func() (string, string, error) { return "etag", "", nil }})
	return err
}

func (k *keeper) get(name string) ([]byte, error) {
	b, err := k.Bucket("mine")
	if err != nil {
		return nil, err
	}
	o, err := k.Get(context.Background(), b, name, "")
	if err != nil {
		return nil, err
	}
	defer o.Close()
	var out bytes.Buffer
	err = o.Read(context.Background(), &out, 0, o.Size)
	return out.Bytes(), err
}

func (k *keeper) has(name string, want []byte) {
	k.t.Helper()
	if got, err := k.get(name); err != nil || !bytes.Equal(got, want) {
		k.t.Errorf("%s has %d bytes, %v; want %d", name, len(got), err, len(want))
	}
}

func (k *keeper) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

// TestOtherS3 moves objects to another S3, which fails in all ways, and back.
func TestOtherS3(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	o := newOtherS3(t)
	k := &keeper{t: t, dir: t.TempDir(), troubles: trouble.List{Quiet: true}}
	k.must(k.open(nil))
	defer func() { k.must(k.Close()) }()
	k.must(k.CreateBucket(ctx, "mine", "me", nil, nil))
	old, data := objecttest.Noise(300_000), objecttest.Noise(7<<20)
	k.must(k.put("old", old))
	k.must(k.put("small", []byte("small")))
	k.must(k.Close())

	// What was here goes there by itself, and is read meanwhile.
	k.must(k.open(o.bucket(t)))
	k.must(k.put("new", data))
	k.has("old", old)
	here := func() (n int) {
		files, err := filepath.Glob(k.dir + "/blobs/*/*")
		k.must(err)
		return len(files)
	}
	waitFor(t, "the move", func() bool { return here() == 0 })
	k.has("old", old)
	k.has("new", data)
	if names, _ := o.has(t); len(names) != 3 {
		t.Errorf("there are %q; want two objects and the mark", names)
	}

	// Connections that break are made again; one that is gone is told, and mends itself.
	o.cut.Store(true)
	k.has("old", old)
	o.cut.Store(false)
	o.off.Store(true)
	if _, err := k.get("new"); cloud.FaultCode(err) != "ServiceUnavailable" || len(k.troubles.All()) != 1 {
		t.Errorf("without the other S3: %v, %+v", err, k.troubles.All())
	}
	if err := k.put("lost", data); cloud.FaultCode(err) != "ServiceUnavailable" {
		t.Errorf("put without the other S3: %v", err)
	}
	k.has("small", []byte("small"))
	o.off.Store(false)
	k.has("new", data)
	if all := k.troubles.All(); len(all) > 0 {
		t.Errorf("after it is there again: %+v", all)
	}

	// Without it, with wrong keys, and for another cloud it is refused, and nothing is lost.
	k.must(k.Close())
	if err := k.open(nil); err == nil || !strings.Contains(err.Error(), "external S3 backend") {
		t.Fatalf("without the other S3: %v", err)
	}
	o.env["AWS_SECRET_ACCESS_KEY"] = "wrong"
	k.must(k.open(o.bucket(t)))
	_, err := k.get("old")
	if all := k.troubles.All(); !errors.Is(err, object.ErrAway) || len(all) == 0 || !strings.Contains(all[0].Why,
		"signature") {
		t.Errorf("with wrong keys: %v, %+v", err, all)
	}
	o.env["AWS_SECRET_ACCESS_KEY"] = "secret"
	k.must(k.Close())
	stranger := &keeper{t: t, dir: t.TempDir(), troubles: trouble.List{Quiet: true}}
	k.must(stranger.open(o.bucket(t)))
	k.must(stranger.CreateBucket(ctx, "mine", "me", nil, nil))
	if err := stranger.put("k", data); err == nil || !strings.Contains(err.Error(), "another cloud") {
		t.Errorf("another cloud: %v", err)
	}
	k.must(stranger.Close())

	// What is deleted is deleted there, and what is copied back is taken.
	k.must(k.open(o.bucket(t)))
	b, err := k.Bucket("mine")
	k.must(err)
	_, err = k.Delete(ctx, b, object.Target{Name: "new"})
	k.must(err)
	waitFor(t, "the space of what was deleted", func() bool {
		names, uploads := o.has(t)
		return len(names) == 2 && uploads == 0
	})
	k.must(k.Close())
	names, _ := o.has(t)
	from, err := o.Store.Bucket("blobs")
	k.must(err)
	for _, name := range names {
		to := filepath.Join(k.dir, "blobs", strings.TrimPrefix(name, "of/us/"))
		k.must(os.MkdirAll(filepath.Dir(to), 0o700))
		v, err := o.Store.Get(ctx, from, name, "")
		k.must(err)
		v.Key, err = o.Store.UnwrapKey(object.EncryptionOf(v.Meta).Key, nil)
		k.must(err)
		out, err := os.Create(to)
		k.must(err)
		k.must(errors.Join(v.Read(ctx, io.Writer(out), 0, v.Size), out.Close()))
		v.Close()
	}
	k.must(k.open(nil))
	k.has("old", old)
}

// TestMinIO has blobs in an S3 that is not ours.
func TestMinIO(t *testing.T) {
	tier.Require(t, tier.Clients)
	t.Parallel()
	program, err := exec.LookPath("minio")
	if err != nil {
		t.Skip("there is no minio on the PATH: scripts/test clients installs it with micromamba")
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := free.Addr().String()
	free.Close()
	c := exec.Command(program, "server", "--quiet", "--address", at, t.TempDir())
	c.Env = []string{"HOME=" + t.TempDir(), "MINIO_ROOT_USER=AKIAMINIO", "MINIO_ROOT_PASSWORD=secretsecret",
		"MINIO_UPDATE=off", "MINIO_BROWSER=off"}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Process.Kill(); c.Wait() })
	waitFor(t, "MinIO's bucket", func() bool {
		r, err := http.NewRequest("PUT", "http://"+at+"/blobs", nil)
		if err != nil {
			t.Fatal(err)
		}
		sigv4test.Sign(r, "UNSIGNED-PAYLOAD", "AKIAMINIO", "secretsecret")
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
	env := map[string]string{"AWS_ENDPOINT_URL_S3": "http://" + at, "AWS_ACCESS_KEY_ID": "AKIAMINIO",
		"AWS_SECRET_ACCESS_KEY": "secretsecret"}
	b, err := remote.Open("s3://blobs", func(name string) string { return env[name] })
	if err != nil {
		t.Fatal(err)
	}
	objecttest.TestBlobs(t, b)
}
