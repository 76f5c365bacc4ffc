package object

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqldb"
)

// A rig is a store with a bucket.
type rig struct {
	t        *testing.T
	dir      string
	s        *Store
	b        *Bucket
	troubles trouble.List
	blobs    Blobs
	db       *postgres.Database // nil: SQLite
}

// newRig returns a rig on the engine that the environment selects.
func newRig(t *testing.T) *rig {
	if pgtest.Selected() {
		return newRigIn(t, pgtest.Database(t))
	}
	return newRigIn(t, nil)
}

// needsSQLite skips a test of the index file if the suite runs on PostgreSQL.
func needsSQLite(t *testing.T) {
	if pgtest.Selected() {
		t.Skip("it tests SQLite's index file; on PostgreSQL, backups and restores work on a copy in SQLite")
	}
}

func newRigIn(t *testing.T, db *postgres.Database) *rig {
	r := &rig{t: t, db: db, dir: filepath.Join(t.TempDir(), "objects"), troubles: trouble.List{Quiet: true}}
	r.open()
	t.Cleanup(func() {
		if err := r.s.Close(); err != nil {
			t.Error(err)
		}
	})
	r.must(r.s.CreateBucket(t.Context(), "b", "me", map[string]string{"k": "v"}, nil))
	r.b = r.bucket()
	return r
}

func (r *rig) open() {
	r.t.Helper()
	o := Options{Troubles: &r.troubles, Blobs: r.blobs}
	if r.db != nil {
		o.Term = pgtest.Term(r.t, r.db)
	}
	var err error
	if r.s, err = Open(r.dir, o); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) reopen() {
	r.t.Helper()
	r.must(r.s.Close())
	r.open()
	r.b = r.bucket()
}

func (r *rig) bucket() *Bucket {
	r.t.Helper()
	b, err := r.s.Bucket("b")
	r.must(err)
	return b
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func sealed(etag string) func() (string, string, error) {
	return func() (string, string, error) { return etag, "meta of " + etag, nil }
}

func (r *rig) put(name string, data []byte) Version {
	r.t.Helper()
	v, err := r.s.Put(r.t.Context(), r.b, New{Name: name, Body: bytes.NewReader(data), Size: -1, Seal: sealed(name)})
	r.must(err)
	return v
}

// read returns bytes of a version.
func (r *rig) read(name, id string, start, n int64) ([]byte, error) {
	o, err := r.s.Get(r.t.Context(), r.b, name, id)
	if err != nil {
		return nil, err
	}
	defer o.Close()
	if n < 0 {
		n = o.Size
	}
	var got bytes.Buffer
	err = o.Read(r.t.Context(), &got, start, n)
	return got.Bytes(), err
}

func (r *rig) has(name, id string, want []byte) {
	r.t.Helper()
	if got, err := r.read(name, id, 0, -1); err != nil || !bytes.Equal(got, want) {
		r.t.Errorf("%s %s has %d bytes, %v; want %d", name, id, len(got), err, len(want))
	}
}

func noise(n int) []byte {
	b := make([]byte, n)
	c := rand.NewChaCha8([32]byte{byte(n)})
	_, _ = c.Read(b)
	return b
}

// idle waits until what was deleted is gone, and checks that nothing else is.
func (r *rig) idle(wantFiles int, wantUse Use) {
	r.t.Helper()
	var files int
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		files = 0
		r.must(filepath.WalkDir(r.dir, func(path string, d os.DirEntry, err error) error {
			if err == nil && !d.IsDir() && strings.Contains(path, "/blobs/") {
				files++
			}
			return nil // one may go meanwhile
		}))
		if files == wantFiles {
			break
		}
	}
	var use Use
	err := r.s.view(r.t.Context(), func(c sqldb.Conn) error {
		return c.Row(`SELECT buckets, bytes FROM owner WHERE id = 'me'`).Scan(&use.Buckets, &use.Bytes)
	})
	r.must(err)
	if files != wantFiles || use != wantUse {
		r.t.Errorf("there are %d files and %+v; want %d and %+v", files, use, wantFiles, wantUse)
	}
}

var sizes = []int{0, 1, smallMost, smallMost + 1, blockSize, blockSize + 1, 3*blockSize - 1, 5 << 20}

func TestPutAndGet(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var all int64
	for _, n := range sizes {
		r.put(fmt.Sprint(n), noise(n))
		all += int64(n)
	}
	r.reopen()
	for _, n := range sizes {
		name, data := fmt.Sprint(n), noise(n)
		r.has(name, "", data)
		for range 20 {
			start := rand.IntN(n + 1)
			end := start + rand.IntN(n-start+1)
			if got, err := r.read(name, "", int64(start), int64(end-start)); err != nil || !bytes.Equal(got, data[start:end]) {
				t.Errorf("of %d the bytes %d to %d are wrong: %v", n, start, end, err)
			}
		}
	}
	r.idle(5, Use{1, all})
	for _, n := range sizes {
		r.put(fmt.Sprint(n), []byte("other"))
	}
	r.idle(0, Use{1, 5 * int64(len(sizes))})
	for _, n := range sizes {
		_, err := r.s.Delete(t.Context(), r.b, Target{Name: fmt.Sprint(n)}, Target{Name: "nothing"})
		r.must(err)
	}
	r.idle(0, Use{1, 0})
	r.must(r.s.DeleteBucket(t.Context(), r.b))
	if _, err := r.s.Put(t.Context(), r.b, New{Name: "late", Body: strings.NewReader(""), Seal: sealed("")}); cloud.
		FaultCode(err) != "NoSuchBucket" {
		t.Errorf("put into a deleted bucket: %v", err)
	}
}

// What is cut off, refused or too much leaves nothing, and what was there stays.
func TestRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	old := noise(3 * blockSize)
	r.put("k", old)
	no := errors.New("no")
	for _, tt := range []struct {
		name string
		n    New
		want error
	}{
		{"cut off", New{Body: io.MultiReader(bytes.NewReader(noise(1<<20)), errorReader{io.ErrUnexpectedEOF})},
			io.ErrUnexpectedEOF},
		{"cut off early", New{Body: io.MultiReader(bytes.NewReader(noise(100)), errorReader{io.ErrUnexpectedEOF})},
			io.ErrUnexpectedEOF},
		{"another hash", New{Body: bytes.NewReader(noise(1 << 20)), Seal: func() (string, string, error) {
			return "", "",
				no
		}}, no},
		{"condition", New{Body: bytes.NewReader(noise(1 << 20)), If: func(v *Version) error { return no }}, no},
		{"quota", New{Body: bytes.NewReader(noise(1 << 20)), Allow: func(u Use) error {
			if u.Bytes == 1<<20 { // the old one is replaced
				return no
			}
			return nil
		}}, no},
	} {
		tt.n.Name, tt.n.Size = "k", -1
		if tt.n.Seal == nil {
			tt.n.Seal = sealed("new")
		}
		if _, err := r.s.Put(t.Context(), r.b, tt.n); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, err, tt.want)
		}
	}
	r.has("k", "", old)
	r.idle(1, Use{1, 3 * blockSize})
}

type errorReader struct{ err error }

func (r errorReader) Read([]byte) (int, error) { return 0, r.err }

func TestVersions(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ctx := t.Context()
	set := func(to Versioning) {
		r.must(r.s.SetBucket(ctx, r.b, func(b *Bucket) error { b.Versions = to; return nil }))
	}
	one, two, three := noise(100), noise(200_000), noise(300)
	r.put("k", one)
	set(Enabled)
	v2 := r.put("k", two)
	gone, err := r.s.Delete(ctx, r.b, Target{Name: "k"})
	r.must(err)
	if _, err := r.read("k", "", 0, 0); cloud.FaultCode(err) != "NoSuchKey" {
		t.Errorf("a deleted object: %v", err)
	}
	if _, err := r.read("k", gone[0].ID, 0, 0); cloud.FaultCode(err) != "MethodNotAllowed" {
		t.Errorf("a delete marker: %v", err)
	}
	set(Suspended)
	r.put("k", three) // in place of the one from before there were versions
	r.has("k", Null, three)
	r.has("k", v2.ID, two)
	l, err := r.s.List(ctx, r.b, Query{Most: 10, All: true})
	r.must(err)
	var got []string
	for _, v := range l.Versions {
		got = append(got, fmt.Sprint(v.ID == Null, v.Latest, v.Marker, v.Size))
	}
	want := "true true false 300, false false true 0, false false false 200000"
	if text := strings.Join(got, ", "); text != want {
		t.Errorf("versions: %s; want %s", text, want)
	}
	_, err = r.s.Delete(ctx, r.b, Target{Name: "k", ID: Null}, Target{Name: "k", ID: gone[0].ID})
	r.must(err)
	r.has("k", "", two)
	if err := r.s.DeleteBucket(ctx, r.b); cloud.FaultCode(err) != "BucketNotEmpty" {
		t.Errorf("delete a bucket with versions: %v", err)
	}
	r.idle(1, Use{1, 200_000})
}

// Where there is no room nothing comes that takes any, and objects can be deleted.
func TestNoRoom(t *testing.T) {
	if pgtest.Selected() {
		t.Skip("an index in PostgreSQL does not use this host's disk")
	}
	t.Parallel()
	r := newRig(t)
	ctx := t.Context()
	r.must(r.s.SetBucket(ctx, r.b, func(b *Bucket) error { b.Versions = Enabled; return nil }))
	v := r.put("k", noise(10))
	r.s.dir = "/proc" // a file system without room
	_, begin := r.s.Begin(ctx, r.b, "k", "")
	_, copied := r.s.Copy(ctx, v, r.b, New{Name: "copy", Seal: sealed("copy")})
	_, deleted := r.s.Delete(ctx, r.b, Target{Name: "none"})
	for _, err := range []error{begin, copied, deleted} {
		if cloud.FaultCode(err) != "ServiceUnavailable" {
			t.Errorf("without room: %v", err)
		}
	}
	_, err := r.s.Delete(ctx, r.b, Target{Name: "k"})
	r.must(err)
}

// What is read stays as it was, whoever deletes it.
func TestReadDeleted(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	parts := r.upload("k", 200_000, 10, 300_000)
	copied, err := r.s.Find(t.Context(), r.b, "k", "")
	r.must(err)
	_, err = r.s.Copy(t.Context(), copied, r.b, New{Name: "copy", Seal: sealed("copy")})
	r.must(err)
	o, err := r.s.Get(t.Context(), r.b, "k", "")
	r.must(err)
	_, err = r.s.Delete(t.Context(), r.b, Target{Name: "k"})
	r.must(err)
	r.has("copy", "", parts)
	_, err = r.s.Delete(t.Context(), r.b, Target{Name: "copy"})
	r.must(err)
	r.put("other", noise(100_000))
	_, err = r.s.Copy(t.Context(), o.Version, r.b, New{Name: "late", Seal: sealed("late")})
	if cloud.FaultCode(err) != "NoSuchKey" {
		t.Errorf("copy of a deleted object that is still read: %v", err)
	}
	var got bytes.Buffer
	if err := o.Read(t.Context(), &got, 5, o.Size-5); err != nil || !bytes.Equal(got.Bytes(), parts[5:]) {
		t.Errorf("read of a deleted object: %d bytes, %v", got.Len(), err)
	}
	o.Close()
	r.idle(1, Use{1, 100_000})
}

// upload stores an object in parts of these sizes, and returns it. Others are left out.
func (r *rig) upload(name string, sizes ...int) (all []byte) {
	r.t.Helper()
	ctx := r.t.Context()
	id, err := r.s.Begin(ctx, r.b, name, "")
	r.must(err)
	for i, n := range sizes {
		for _, data := range [][]byte{noise(50_000), noise(n)} { // the second in place of the first
			_, err := r.s.PutPart(ctx, r.b, id, 2*i+1, New{Name: name, Body: bytes.NewReader(data), Size: int64(len(data)),
				Seal: sealed("part")})
			r.must(err)
		}
		_, err := r.s.PutPart(ctx, r.b, id, 2*i+2, New{Name: name, Body: bytes.NewReader(noise(70_000)), Size: -1,
			Seal: sealed("unwanted")})
		r.must(err)
		all = append(all, noise(n)...)
	}
	odd := func(all []Part) (chosen []Part, err error) {
		for _, p := range all {
			if p.Number%2 == 1 {
				chosen = append(chosen, p)
			}
		}
		return chosen, nil
	}
	_, err = r.s.Complete(ctx, r.b, id, odd, New{Name: name, Seal: sealed("whole")})
	r.must(err)
	if _, err := r.s.Complete(ctx, r.b, id, odd, New{Name: name, Seal: sealed("whole")}); cloud.
		FaultCode(err) != "NoSuchUpload" {
		r.t.Errorf("complete again: %v", err)
	}
	return all
}

func TestUpload(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	all := r.upload("k", 200_000, 0, 10, 300_000)
	r.reopen()
	r.has("k", "", all)
	for range 50 {
		start := rand.IntN(len(all))
		n := rand.IntN(len(all) - start)
		if got, err := r.read("k", "", int64(start), int64(n)); err != nil || !bytes.Equal(got, all[start:start+n]) {
			t.Errorf("%d bytes from %d on are wrong: %v", n, start, err)
		}
	}
	r.idle(2, Use{1, 500_010})
	r.upload("one", 100_000)
	r.has("one", "", noise(100_000))
	id, err := r.s.Begin(t.Context(), r.b, "aborted", "")
	r.must(err)
	_, err = r.s.PutPart(t.Context(), r.b, id, 1, New{Name: "aborted", Body: bytes.NewReader(all), Size: -1,
		Seal: sealed("")})
	r.must(err)
	r.must(r.s.Abort(t.Context(), r.b, "aborted", id))
	_, err = r.s.Delete(t.Context(), r.b, Target{Name: "k"}, Target{Name: "one"})
	r.must(err)
	r.idle(0, Use{1, 0})
	for range endMost + 1 {
		_, err := r.s.Begin(t.Context(), r.b, "left", "")
		r.must(err)
	}
	r.must(r.s.DeleteBucket(t.Context(), r.b))
	if _, err := r.s.Begin(t.Context(), r.b, "late", ""); cloud.FaultCode(err) != "NoSuchBucket" {
		t.Errorf("begin an upload in a deleted bucket: %v", err)
	}
	r.idle(0, Use{})
}

// A damaged byte is never handed out, and an operator reads which object has it.
func TestDamage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	data := noise(5 * blockSize)
	r.put("large", data)
	r.put("small", noise(100))
	r.must(r.s.write(t.Context(),
		func(t *tx) error { return t.Exec(`UPDATE blob SET data = ? WHERE size = 100`, make([]byte, 100)) }))
	files, err := filepath.Glob(r.dir + "/blobs/*/*")
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	f, err := os.OpenFile(files[0], os.O_RDWR, 0)
	r.must(err)
	_, err = f.WriteAt([]byte{^data[3*blockSize+7]}, 3*blockSize+7)
	r.must(errors.Join(err, f.Close()))

	got, err := r.read("large", "", 0, -1)
	if !errors.Is(err, errDamaged) || !bytes.Equal(got, data[:3*blockSize]) {
		t.Errorf("got %d bytes, %v; want those before the damage", len(got), err)
	}
	if _, err := r.read("large", "", 4*blockSize, 10); err != nil {
		t.Errorf("behind the damage: %v", err)
	}
	if got, err := r.read("small", "", 0, -1); !errors.Is(err, errDamaged) || len(got) > 0 {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
	r.must(os.Truncate(files[0], 10))
	if _, err := r.read("large", "", 0, 1); !errors.Is(err, errDamaged) || errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("with a short file: %v", err)
	}
	r.must(os.Remove(files[0]))
	if _, err := r.read("large", "", 0, 1); !errors.Is(err, errDamaged) {
		t.Errorf("without its file: %v", err)
	}
	if all := r.troubles.All(); len(all) != 2 || all[0].What != "object b/large" {
		t.Errorf("troubles: %+v", all)
	}
	r.put("large", data)
	r.has("large", "", data)
	if all := r.troubles.All(); len(all) != 1 {
		t.Errorf("troubles after it was replaced: %+v", all)
	}
}

// What a process left that died goes at the next start, and nothing else does.
func TestLeftovers(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.put("k", noise(100_000))
	_, err := r.s.take(context.Background(), bytes.NewReader(noise(200_000)), -1) // and it dies
	r.must(err)
	stranger := r.dir + "/blobs/stranger"
	r.must(os.WriteFile(stranger, nil, 0o600))
	r.reopen()
	r.idle(2, Use{1, 100_000})
	for left := -1; left != 0; { // they are forgotten once their files are gone
		r.must(r.s.view(t.Context(), func(c sqldb.Conn) error { return c.Row(`SELECT COUNT(*) FROM loose`).Scan(&left) }))
	}
	if _, err := os.Stat(stranger); err != nil {
		t.Error(err)
	}
	r.has("k", "", noise(100_000))
}
