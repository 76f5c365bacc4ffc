package lead

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/disks"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

const zone = "eucad-1a"

// A site is a cloud's database, and what the tests know of its content.
type site struct {
	t   testing.TB
	url string
	dir string // has a state directory for each front end

	seeded        sync.Once
	keyID, secret string
	image         string
}

func newSite(t testing.TB) *site {
	s := &site{t: t, url: storetest.Database(t).String(), dir: t.TempDir()}
	s.must(os.Mkdir(filepath.Join(s.dir, "blobs"), 0o700))
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// config returns the settings of a front end. Any but "a" gets the keys of "a", as it would by joining. One directory
// stands for the S3 service that they share.
func (s *site) config(name string) config.Config {
	c := config.Default()
	c.Region = "eucad-1"
	c.Dir, c.Database, c.BackupEvery = filepath.Join(s.dir, name), s.url, 0
	if _, err := os.Stat(c.Dir); err == nil {
		return c
	}
	s.must(os.MkdirAll(filepath.Join(c.Dir, "objects"), 0o700))
	s.must(os.Symlink(filepath.Join(s.dir, "blobs"), filepath.Join(c.Dir, "objects", "blobs")))
	for _, file := range []string{"eucad.db.key", "ca/ca.pem", "api/ca.key"} {
		if b, err := os.ReadFile(filepath.Join(s.dir, "a", file)); err == nil {
			s.must(os.MkdirAll(filepath.Dir(filepath.Join(c.Dir, file)), 0o700))
			s.must(os.WriteFile(filepath.Join(c.Dir, file), b, 0o600))
		}
	}
	return c
}

// options returns those of a front end with one node, whose instances stay pending.
func (s *site) options(name string) Options {
	return Options{
		FrontEnd: frontend.Options{Name: name, Version: config.Version, Zones: []string{zone},
			ImagePath: func(string) (string, bool) { return "", false },
			OpenImage: func(string) (disks.Image, error) { return nil, os.ErrNotExist },
			Import: func(_ context.Context, r io.Reader, size int64, _ string, progress func(string, int64, int64)) (
				admin.Content, error,
			) {
				progress("reading", 0, size)
				n, err := io.Copy(io.Discard, r)
				return admin.Content{}, errors.Join(err, fmt.Errorf("discarded %d bytes", n))
			}},
		Start: func(ctx context.Context, f *frontend.FrontEnd) (stop func() error, err error) {
			s.seeded.Do(func() { err = f.DB().Write(ctx, func(tx store.Tx) error { return s.seed(ctx, tx) }) })
			n := cloud.Node{Name: "node", Zone: zone, Arch: "x86_64", Kind: "sim"}
			n.SetHost(cloud.Capacity{CPUs: 4096, MemoryMiB: 16 << 20, DiskGiB: 1 << 20}, config.Default().Overcommit)
			return func() error { return nil }, errors.Join(err, f.Hosts.AddNode(ctx, n))
		},
	}
}

func (s *site) seed(ctx context.Context, tx store.Tx) error {
	a, _, _, err := admin.AddAccount(ctx, tx, "test", []string{zone})
	if err != nil {
		return err
	}
	keys, err := tx.AccessKeysOf(ctx, a.ID, "")
	if err != nil {
		return err
	}
	s.keyID, a.Limits.Unlimited = keys[0].ID, true
	if _, s.secret, _, err = tx.AccessKey(ctx, s.keyID); err != nil {
		return err
	}
	snapshot := cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: a.ID, State: "completed", Hash: strings.Repeat("0", 64),
		SizeGiB: 1, SizeBytes: 1 << 30, Created: tx.Now()}
	m := cloud.Image{AccountID: a.ID, Name: "image", Type: "machine", Arch: "x86_64", State: "available",
		RootDevice: "/dev/sda1", Hash: snapshot.Hash, SizeBytes: snapshot.SizeBytes, EnaSupport: true,
		Mappings: []cloud.ImageMapping{{Device: "/dev/sda1", SnapshotID: snapshot.ID, SizeGiB: 1, VolumeType: "gp3"}}}
	err = errors.Join(store.Accounts.Put(ctx, tx, a), ec2.Snapshots.Put(ctx, tx, snapshot), ec2.AddImage(ctx, tx, &m))
	s.image = m.ID
	return err
}

// A client calls one front end.
type client struct {
	site *site
	http *http.Client
	url  string
}

// An answer has the status 0 if there was none.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) ok() bool { return a.status/100 == 2 }

func (a answer) String() string { return fmt.Sprintf("%d %.400s", a.status, a.body) }

func (c client) do(r *http.Request, err error) answer {
	if err != nil {
		return answer{body: err.Error()}
	}
	res, err := c.http.Do(r)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		return answer{body: err.Error()}
	}
	return answer{res.StatusCode, res.Header, string(b)}
}

func (c client) ec2(form string) answer {
	return c.do(sigv4test.Post(c.url+"/", form, c.site.keyID, c.site.secret))
}

// launch returns the instance's ID if the launch was acknowledged. token may be "".
func (c client) launch(token string) (string, answer) {
	a := c.ec2("Action=RunInstances&InstanceType=t2.nano&MinCount=1&MaxCount=1&ImageId=" + c.site.image +
		"&ClientToken=" + token)
	_, id, _ := strings.Cut(a.body, "<instanceId>")
	id, _, _ = strings.Cut(id, "<")
	return id, a
}

// s3 takes headers as pairs of name and value.
func (c client) s3(method, path string, body []byte, headers ...string) answer {
	r, err := http.NewRequest(method, c.url+path, bytes.NewReader(body))
	if err == nil {
		for n := 0; n < len(headers); n += 2 {
			r.Header.Set(headers[n], headers[n+1])
		}
		sum := sha256.Sum256(body)
		sigv4test.Sign(r, hex.EncodeToString(sum[:]), c.site.keyID, c.site.secret)
	}
	return c.do(r, err)
}

func (s *site) expect(a answer, status int, text string) answer {
	s.t.Helper()
	if a.status != status || !strings.Contains(a.body, text) {
		s.t.Fatalf("got %v, want %d with %q", a, status, text)
	}
	return a
}

// A ledger holds what clients were acknowledged.
type ledger struct {
	mu        sync.Mutex
	instances []string
	objects   map[string][]byte
}

func (l *ledger) add(instance, path string, content []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.objects == nil {
		l.objects = map[string][]byte{}
	}
	l.instances, l.objects[path] = append(l.instances, instance), content
}

// check requires that the cloud has exactly the acknowledged instances, and all acknowledged objects.
func (l *ledger) check(c client) {
	s := c.site
	s.t.Helper()
	all := s.expect(c.ec2("Action=DescribeInstances"), 200, "").body
	if got := strings.Count(all, "<instanceId>"); got != len(l.instances) || got == 0 {
		s.t.Errorf("there are %d instances after %d acknowledged launches", got, len(l.instances))
	}
	for _, id := range l.instances {
		if !strings.Contains(all, "<instanceId>"+id+"<") {
			s.t.Errorf("the acknowledged instance %s is missing", id)
		}
	}
	for path, want := range l.objects {
		if a := c.s3("GET", path, nil); a.body != string(want) {
			s.t.Errorf("the acknowledged object %s is %v", path, a)
		}
	}
}
