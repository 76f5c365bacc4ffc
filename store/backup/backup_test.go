package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"
	"golang.org/x/sync/errgroup"

	"eucad/store"
	"eucad/store/backup/dbcopy"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/schema"
	"eucad/store/sql/sqlite"
)

var day = time.Date(2026, 12, 18, 5, 30, 0, 0, time.UTC)

// A frontEnd is the directory of one, with an access key.
type frontEnd struct {
	t           *testing.T
	dir         string
	key, secret string
}

func newFrontEnd(t *testing.T) *frontEnd {
	t.Helper()
	f := &frontEnd{t: t, dir: t.TempDir()}
	f.write("name", "host-1")
	f.write("region", "us-east-1")
	f.write("ca/ca.pem", "PRIVATE KEY of the CA")
	f.write("images/abc.qcow2", "an image")
	f.change(func(tx store.Tx) error {
		k, secret, err := tx.NewAccessKey(t.Context(), "a")
		f.key, f.secret = k.ID, secret
		return errors.Join(err, store.Accounts.Put(t.Context(), tx, cloud.Account{ID: "a", Name: "alice"}),
			ec2.Instances.Put(t.Context(), tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Stopped,
				UserData: []byte("the user's password")}),
			tx.PutSetting(t.Context(), "gossip-lan", "0123456789abcdef"))
	})
	return f
}

func (f *frontEnd) write(name, text string) {
	f.t.Helper()
	path := filepath.Join(f.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		f.t.Fatal(err)
	}
}

// change opens the store, as a front end does, and writes to it.
func (f *frontEnd) change(fn func(store.Tx) error) {
	f.t.Helper()
	if err := Finish(f.dir); err != nil {
		f.t.Fatal(err)
	}
	db, err := schema.Open(filepath.Join(f.dir, StoreFile))
	if err == nil {
		err = errors.Join(db.Write(f.t.Context(), fn), db.Close())
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// expect checks that the access key is good, and which instances there are.
func (f *frontEnd) expect(instances ...string) (epoch uint64) {
	f.t.Helper()
	f.change(func(tx store.Tx) (err error) {
		if _, secret, ok, err := tx.AccessKey(f.t.Context(), f.key); secret != f.secret || !ok || err != nil {
			f.t.Errorf("the access key: %v, %v", ok, err)
		}
		all, err := ec2.Instances.All(f.t.Context(), tx)
		if err != nil {
			return err
		}
		var ids []string
		for _, i := range all {
			ids = append(ids, i.ID)
		}
		if !slices.Equal(ids, instances) {
			f.t.Errorf("the instances are %v, want %v", ids, instances)
		}
		epoch, err = tx.Epoch(f.t.Context())
		return err
	})
	return epoch
}

func (f *frontEnd) backUp(at time.Time) string {
	f.t.Helper()
	path, err := Make(f.t.Context(), f.dir, nil, at)
	if err != nil {
		f.t.Fatal(err)
	}
	return path
}

func (f *frontEnd) restore(path, key string) Restored {
	f.t.Helper()
	out, err := RestoreFrom(f.t.Context(), f.dir, path, RestoreOptions{KeyFile: key, Rewind: true}, day.Add(time.Hour))
	if err != nil {
		f.t.Fatal(err)
	}
	return out
}

// A backup brings everything back, on the same host and on another one, and tells
// nothing to who has no key for it.
func TestRestore(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	epoch := f.expect("i-1")
	path := f.backUp(day)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	// Each has at least eight bytes: ciphertext contains a shorter text by chance.
	for _, secret := range []string{f.secret, f.key, "PRIVATE KEY", "password", "0123456789abcdef", "us-east-1"} {
		if bytes.Contains(b, []byte(secret)) {
			t.Errorf("the backup contains %q in plaintext", secret)
		}
	}
	f.change(func(tx store.Tx) error {
		return errors.Join(ec2.Instances.Put(t.Context(), tx, cloud.Instance{ID: "i-2", AccountID: "a"}),
			ec2.Strays.Put(t.Context(), tx, cloud.Stray{InstanceID: "i-1", Node: "n"}))
	})
	f.write("name", "renamed")
	f.write(StoreFile+"-wal", "the log of a store that was killed")
	f.write("images/def.qcow2", "imported since")
	done := f.restore(path, "")
	if now := f.expect("i-1"); now <= epoch {
		t.Errorf("hosts take the restored store's plans for old: its epoch is %d, and was %d", now, epoch)
	}
	if name, _ := os.ReadFile(filepath.Join(f.dir, "name")); string(name) != "host-1" {
		t.Errorf("the host's name is %q", name)
	}
	if !strings.Contains(strings.Join(done.Store.Notes, " "), "2 files belong to images") || len(done.Missing) != 0 {
		t.Errorf("restored %+v; want two unknown contents, and none missing", done)
	}
	if was := ec2.ReadReplaced(filepath.Join(done.Kept, StoreFile)).Instances; was["i-2"].ID == "" {
		t.Errorf("the replaced store has the instances %v", was)
	}
	f.restore(f.backUp(day), "") // a second restore keeps them too
	f.change(func(tx store.Tx) error {
		for _, hash := range []string{"abc", "def"} {
			if used, err := ec2.HashUsed(t.Context(), tx.Rx, hash); err != nil || !used {
				t.Errorf("the content %s, which the backup does not know, is not kept: %v", hash, err)
			}
		}
		return nil
	})
	if was, err := os.ReadFile(filepath.Join(done.Kept, "name")); string(was) != "renamed" {
		t.Errorf("the replaced name is %q, %v", was, err)
	}

	other := &frontEnd{t, t.TempDir(), f.key, f.secret}
	done = other.restore(path, filepath.Join(f.dir, KeyFile))
	if region, err := os.ReadFile(filepath.Join(other.dir, "region")); string(region) != "us-east-1" {
		t.Errorf("the restored region is %q, %v", region, err)
	}
	other.expect("i-1")
	if len(done.Missing) != 1 || done.Missing[0].File != "abc.qcow2" || done.Kept != "" {
		t.Errorf("on another host: %+v; want that the image is missing", done)
	}
	if _, err := Make(t.Context(), other.dir, nil, day); err != nil {
		t.Errorf("a backup of the other host: %v", err)
	}
}

// A store of an older eucad is backed up before this one's first start, and a backup
// of an older eucad is brought back.
func TestOlderStore(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	c, err := sqlite.Open(filepath.Join(f.dir, StoreFile), time.Second)
	if err == nil {
		err = errors.Join(c.Script(`DROP TRIGGER address_released; DROP TABLE released_address;
			DELETE FROM migration WHERE name = 'migrate/0013_released_address.sql'`), c.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	f.restore(f.backUp(day), "")
	f.expect("i-1")
}

// What is no good is refused, and nothing is changed for it.
func TestRestoreRefuses(t *testing.T) {
	t.Parallel()
	f, stranger := newFrontEnd(t), newFrontEnd(t)
	good, err := os.ReadFile(f.backUp(day))
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := os.ReadFile(stranger.backUp(day))
	if err != nil {
		t.Fatal(err)
	}
	spoilt := bytes.Clone(good)
	spoilt[len(spoilt)/2] ^= 1
	for name, b := range map[string][]byte{"cut off": good[:len(good)-100], "spoilt": spoilt, "empty": nil,
		"another cloud's": foreign} {
		if _, err := restore(t.Context(), f.dir, bytes.NewReader(b), RestoreOptions{}, day); err == nil {
			t.Errorf("%s: it was restored", name)
		}
	}
	f.expect("i-1")
	left, err := begunBy(f.dir, ".")
	if err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
}

// A restore that dies at any moment after it was decided is finished by the next start.
func TestRestoreThatDied(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	path := f.backUp(day)
	for steps := 0; ; steps++ {
		f.change(func(tx store.Tx) error {
			return ec2.Instances.Put(t.Context(), tx, cloud.Instance{ID: fmt.Sprint("i-new-", steps), AccountID: "a"})
		})
		f.write(StoreFile+"-wal", "old")
		b, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		key, err := readKey(filepath.Join(f.dir, KeyFile), false)
		if err != nil {
			t.Fatal(err)
		}
		from := filepath.Join(f.dir, fmt.Sprint(ready, steps))
		if _, err := extract(b, key, from, Databases); err != nil {
			t.Fatal(err)
		}
		b.Close()
		all := moves(f.dir, from, filepath.Join(f.dir, fmt.Sprint(replaced, steps)))
		for _, m := range all[:min(steps, len(all))] {
			if err := m.do(); err != nil {
				t.Fatal(err)
			}
		}
		f.expect("i-1")
		if steps >= len(all) {
			break
		}
	}
}

// A backup that would fill the disk is not begun: the store would have no room then.
func TestNoRoom(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	if err := os.Truncate(filepath.Join(f.dir, StoreFile), 1<<42); err != nil {
		t.Skip("no file here can be so large: ", err)
	}
	if path, err := Make(t.Context(), f.dir, nil, day); err == nil || !strings.Contains(err.Error(), "free space") {
		t.Errorf("a backup is made: %q, %v", path, err)
	}
}

// The key of backups that are there is not replaced by one that does not open them.
func TestLostKey(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	f.backUp(day)
	if err := os.Remove(filepath.Join(f.dir, KeyFile)); err != nil {
		t.Fatal(err)
	}
	if _, err := Make(t.Context(), f.dir, nil, day); err == nil || !strings.Contains(err.Error(), KeyFile) {
		t.Errorf("a backup without the key: %v", err)
	}
}

// The hourly backup and one that is asked for leave each other's files alone.
func TestTwoAtOnce(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	var g errgroup.Group
	for n := range 4 {
		g.Go(func() error {
			_, err := Make(t.Context(), f.dir, nil, day.Add(time.Duration(n)*time.Second))
			return err
		})
	}
	if err := g.Wait(); err != nil {
		t.Error(err)
	}
	if all, err := List(filepath.Join(f.dir, Dir)); err != nil || len(all) != 4 {
		t.Errorf("there are %v, %v", all, err)
	}
}

func TestPrune(t *testing.T) {
	t.Parallel()
	var all []string
	for n := range 24 * 20 { // an hour each, for 20 days
		all = append(all, "eucad-"+day.Add(time.Duration(-n)*time.Hour).Format(stamp)+suffix)
	}
	gone := superfluous(all)
	var kept []string
	for _, path := range all {
		if !slices.Contains(gone, path) {
			kept = append(kept, path[len("eucad-"):][:len("20261218T05")])
		}
	}
	want := []string{"20261218T05", "20261218T04", "20261218T03", "20261218T02", "20261218T01", "20261218T00",
		"20261217T23", "20261216T23", "20261215T23", "20261214T23", "20261213T23", "20261212T23"}
	if !slices.Equal(kept, want) {
		t.Errorf("kept are %v, want %v", kept, want)
	}
	all = slices.DeleteFunc(all, func(p string) bool { return slices.Contains(gone, p) })
	if again := superfluous(all); len(again) > 0 {
		t.Errorf("of those that were kept, %v go", again)
	}
}

// A bucket takes a copy and gives it back, to who has its key.
func TestBucket(t *testing.T) {
	objects := s3mem.New()
	if err := objects.CreateBucket(t.Context(), "clouds"); err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(gofakes3.New(objects, gofakes3.WithV4Auth(map[string]string{"AKIATEST": "secret"})).Server())
	defer s.Close()
	t.Setenv("AWS_ENDPOINT_URL_S3", s.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIATEST")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	f := newFrontEnd(t)
	path := f.backUp(day)
	at, err := CopyTo(t.Context(), path, "s3://clouds/site 1/")
	if err != nil || at != "s3://clouds/site 1/"+filepath.Base(path) {
		t.Fatalf("the copy is at %s, %v", at, err)
	}
	f.change(func(tx store.Tx) error {
		return ec2.Instances.Put(t.Context(), tx, cloud.Instance{ID: "i-2", AccountID: "a"})
	})
	f.restore(at, "")
	f.expect("i-1")
	if _, err := Open(t.Context(), "s3://clouds/other.backup"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a backup that is not there: %v", err)
	}
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	_, err = CopyTo(t.Context(), path, "s3://clouds")
	if err == nil || !strings.Contains(err.Error(), "signature") {
		t.Errorf("with a wrong secret: %v", err)
	}
	t.Setenv("AWS_ENDPOINT_URL_S3", s.URL+"/s3")
	if _, err = CopyTo(t.Context(), path, "s3://clouds"); err == nil || !strings.Contains(err.Error(), "without a path") {
		t.Errorf("with a path in the endpoint: %v", err)
	}
}

// A copy in a directory is its owner's, as the backup is.
func TestCopyToDirectory(t *testing.T) {
	t.Parallel()
	path := newFrontEnd(t).backUp(day)
	at, err := CopyTo(t.Context(), path, filepath.Join(t.TempDir(), "new"))
	if err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(at); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the copy is %v, %v", info, err)
	}
	if again, err := CopyTo(t.Context(), path, filepath.Dir(path)); err != nil || again != path {
		t.Errorf("a copy to where the backup is: %s, %v", again, err)
	}
}

func TestAnotherFrontEndKeepsItsIdentity(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	f.write("mesh.key", "of host-1")
	path, err := Make(t.Context(), f.dir, nil, day)
	must(t, err)
	want := map[string]string{"name": "host-2", "mesh.key": "of host-2"}
	for name, text := range want {
		f.write(name, text)
	}
	o := RestoreOptions{Rewind: true, Import: func(context.Context, dbcopy.Files) error { return nil }}
	_, err = RestoreFrom(t.Context(), f.dir, path, o, day)
	must(t, err)
	for name, text := range want {
		if got, err := os.ReadFile(filepath.Join(f.dir, name)); string(got) != text {
			t.Errorf("%s is %q, %v; want %q", name, got, err, text)
		}
	}
}
