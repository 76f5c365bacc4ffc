package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/store"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

// A site is a front end's directory with an object store, and a model of its content.
type site struct {
	*frontEnd
	objects *object.Store // nil while it is stopped
	blobs   object.Blobs
	model   map[string][]byte // by object key, or by file name if that has a slash
	to      string
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func noise(seed, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(b)
	return b
}

func newSite(t *testing.T) *site {
	s := &site{frontEnd: newFrontEnd(t), model: map[string][]byte{}, to: filepath.Join(t.TempDir(), "new", "target")}
	s.start()
	t.Cleanup(s.stop)
	must(t, s.objects.CreateBucket(t.Context(), "b", "a", nil, nil))
	s.put("small", []byte("a small secret"))
	s.put("block", noise(1, 512<<10))
	s.put("large", noise(2, segmentSize+100))
	image := noise(3, 300_000)
	s.putFile(fmt.Sprintf("images/%x.qcow2", sha256.Sum256(image)), image)
	s.putFile("audit/changes-000001.jsonl", []byte("{\"event\": 1}\n"))
	return s
}

func (s *site) start() {
	s.t.Helper()
	var err error
	s.objects, err = object.Open(filepath.Join(s.dir, objectsDir),
		object.Options{Blobs: s.blobs, Troubles: &trouble.List{Quiet: true}})
	must(s.t, err)
}

func (s *site) stop() {
	if s.objects != nil {
		must(s.t, s.objects.Close())
		s.objects = nil
	}
}

func (s *site) bucket() *object.Bucket {
	s.t.Helper()
	b, err := s.objects.Bucket("b")
	must(s.t, err)
	return b
}

func (s *site) put(key string, data []byte) {
	s.t.Helper()
	_, err := s.objects.Put(s.t.Context(), s.bucket(), object.New{Name: key, Body: bytes.NewReader(data), Size: -1,
		Seal: func() (string, string, error) { return "etag", "", nil }})
	must(s.t, err)
	s.model[key] = data
}

func (s *site) delete(key string) {
	s.t.Helper()
	_, err := s.objects.Delete(s.t.Context(), s.bucket(), object.Target{Name: key})
	must(s.t, err)
	delete(s.model, key)
}

func (s *site) putFile(name string, data []byte) {
	s.write(name, string(data))
	s.model[name] = data
}

func (s *site) read(key string) ([]byte, error) {
	if strings.Contains(key, "/") {
		return os.ReadFile(filepath.Join(s.dir, key))
	}
	o, err := s.objects.Get(s.t.Context(), s.bucket(), key, "")
	if err != nil {
		return nil, err
	}
	defer o.Close()
	var b bytes.Buffer
	err = o.Read(s.t.Context(), &b, 0, o.Size)
	return b.Bytes(), err
}

// check compares every byte with the model.
func (s *site) check() {
	s.t.Helper()
	for key, want := range s.model {
		if got, err := s.read(key); err != nil || !bytes.Equal(got, want) {
			s.t.Errorf("%s has %d bytes, %v; want %d", key, len(got), err, len(want))
		}
	}
}

func (s *site) tryFull(ctx context.Context, progress Progress) (Result, error) {
	return MakeFull(ctx, s.dir, Options{To: s.to, Progress: progress}, s.objects.ReadBlob, day)
}

func (s *site) full() Result {
	s.t.Helper()
	r, err := s.tryFull(s.t.Context(), nil)
	must(s.t, err)
	return r
}

// empty returns a stopped site in an empty directory that expects the current content of s.
func (s *site) empty() *site {
	other := &site{frontEnd: &frontEnd{s.t, s.t.TempDir(), s.key, s.secret}, model: maps.Clone(s.model)}
	s.t.Cleanup(other.stop)
	return other
}

func (s *site) keyFile() string { return filepath.Join(s.dir, KeyFile) }

// restores checks that a backup restores the current content of s into an empty directory.
func (s *site) restores(path string) {
	s.t.Helper()
	other := s.empty()
	other.restore(path, s.keyFile())
	other.start()
	other.check()
	other.expect("i-1")
}

func (s *site) glob(pattern string) []string {
	all, err := filepath.Glob(filepath.Join(s.to, pattern))
	must(s.t, err)
	return all
}

func TestFullBackupIsIncrementalAndEncrypted(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	first := s.full()
	before := s.empty()
	s.put("block", noise(4, 100_000))
	s.putFile("audit/changes-000001.jsonl", []byte("{\"event\": 1}\n{\"event\": 2}\n"))
	second := s.full()
	if first.Path == second.Path || first.Copied < segmentSize || second.Copied < 100_000 || second.Copied > 120_000 {
		t.Errorf("first %+v, second %+v; want only the change copied", first, second)
	}
	s.restores(second.Path)
	before.restore(first.Path, s.keyFile())
	before.start()
	before.check()

	must(t, filepath.WalkDir(s.to, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		for key, data := range s.model {
			if bytes.Contains(b, data[:10]) {
				t.Errorf("%s has the plain text of %s", path, key)
			}
		}
		return err
	}))
}

func TestFullBackupHoldsDeletions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	want := s.empty()
	r, err := s.tryFull(t.Context(), func(step string, done, _ int64) {
		if strings.HasPrefix(step, "copying objects") && done == 0 && s.model["large"] != nil {
			s.delete("large")
			time.Sleep(100 * time.Millisecond) // for a removal that must not happen
		}
	})
	must(t, err)
	want.restore(r.Path, s.keyFile())
	want.start()
	want.check()
}

func TestInterruptedBackupLeavesNoneAndResumes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := s.tryFull(ctx, func(step string, _, _ int64) {
		if step == "writing the manifest" {
			cancel()
		}
	})
	if all := s.glob("*.backup"); !errors.Is(err, context.Canceled) || len(all) > 0 {
		t.Fatalf("an interrupted backup: %v, and there are %v", err, all)
	}
	partial := filepath.Join(s.glob("packs/*")[0], partialPrefix+"1")
	must(t, os.WriteFile(partial, []byte("left by a killed process"), 0o600))
	r := s.full()
	if r.Copied != 0 || there(partial) {
		t.Errorf("the next backup copied %d bytes again; the partial file is there: %v", r.Copied, there(partial))
	}
	s.restores(r.Path)
}

func TestFullTargetDisk(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.to = t.TempDir()
	if err := syscall.Mount("tmpfs", s.to, "tmpfs", 0, "size=8m"); err != nil {
		t.Skip("mounting a small file system needs root: ", err)
	}
	defer syscall.Unmount(s.to, syscall.MNT_DETACH)
	first := s.full()
	s.put("more", noise(5, 5<<20))
	if _, err := s.tryFull(t.Context(), nil); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "prune") {
		t.Errorf("a backup to a full disk: %v", err)
	}
	if left := append(s.glob("*.backup"), s.glob("packs/*/.*")...); !slices.Equal(left, []string{first.Path}) {
		t.Errorf("the target has %v, want only the first backup", left)
	}
	s.delete("more")
	s.restores(first.Path)
}

func TestConcurrentBackupsAndPrunes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.full()
	var g errgroup.Group
	for range 2 {
		g.Go(func() error { _, err := s.tryFull(t.Context(), nil); return err })
		g.Go(func() error {
			_, err := Prune(t.Context(), s.dir, s.to, PruneOptions{Keep: Policy{Last: 1}})
			return err
		})
	}
	must(t, g.Wait())
	for _, path := range s.glob("*.backup") {
		s.restores(path)
	}

	// A prune from another host does not share the directory's lock.
	var refused error
	_, err := s.tryFull(t.Context(), func(step string, _, _ int64) {
		if step == "writing the manifest" {
			_, refused = Prune(t.Context(), t.TempDir(), s.to, PruneOptions{Keep: Policy{Last: 1}, KeyFile: s.keyFile()})
		}
	})
	if err != nil || refused == nil || !strings.Contains(refused.Error(), "another backup or prune is running") {
		t.Errorf("backup: %v; a prune meanwhile: %v", err, refused)
	}
}

func TestDamagedSourceIsReported(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	images, err := filepath.Glob(filepath.Join(s.dir, "images", strings.Repeat("?", 64)+".qcow2"))
	must(t, err)
	must(t, os.WriteFile(images[0], noise(9, 300_000), 0o600))
	delete(s.model, "images/"+filepath.Base(images[0]))
	blobs, err := filepath.Glob(filepath.Join(s.dir, "objects/blobs/*/*"))
	must(t, err)
	blob := blobs[slices.IndexFunc(blobs, func(name string) bool {
		info, err := os.Stat(name)
		return err == nil && info.Size() == 512<<10
	})]
	must(t, os.WriteFile(blob, noise(8, 512<<10), 0o600))
	delete(s.model, "block")

	var r Result
	for range 2 { // the second run must not take the first one's copies for good
		r, err = s.tryFull(t.Context(), nil)
		if r.Path == "" || err == nil || !strings.Contains(err.Error(), filepath.Base(blob)) ||
			!strings.Contains(err.Error(), filepath.Base(images[0])) {
			t.Fatalf("got %+v, %v; want a backup, and an error that names both files", r, err)
		}
	}
	if all, err := Entries(t.Context(), s.dir, s.to, ""); err != nil || all[0].Kind != KindIncomplete {
		t.Errorf("the backups are %+v, %v", all, err)
	}
	other := s.empty()
	done, err := RestoreFrom(t.Context(), other.dir, r.Path, RestoreOptions{KeyFile: s.keyFile(), Partial: true}, day)
	if err != nil || !strings.Contains(done.Lost, filepath.Base(blob)) {
		t.Fatalf("a partial restore: %+v, %v", done, err)
	}
	other.start()
	other.check()
}

func TestAbsentContentIsReported(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	hash := fmt.Sprintf("%x", sha256.Sum256(noise(3, 300_000)))
	disks := s.objects.Disks()
	_, err := disks.Begin(t.Context(), "snap-blocks", "", object.DiskBlock)
	must(t, errors.Join(err, disks.End(t.Context(), "snap-blocks")))
	s.change(func(tx store.Tx) error {
		return errors.Join(
			tx.PutSetting(t.Context(), "storage/images", "*"), // as after eucad storage accept images
			ec2.Images.Put(t.Context(), tx, cloud.Image{ID: "aki-1", AccountID: "a", State: "available", Hash: hash}),
			ec2.Snapshots.Put(t.Context(), tx, cloud.Snapshot{ID: "snap-blocks", AccountID: "a", State: "completed"}))
	})
	s.full()
	s.stop()
	must(t, errors.Join(os.RemoveAll(filepath.Join(s.dir, imagesDir)), os.RemoveAll(filepath.Join(s.dir, objectsDir))))
	_, err = MakeFull(t.Context(), s.dir, Options{To: s.to}, nil, day)
	if err == nil || !strings.Contains(err.Error(), "aki-1, snap-blocks, "+indexFile) {
		t.Errorf("a backup without images and objects: %v", err)
	}
	if done, err := Prune(t.Context(), s.dir, s.to, PruneOptions{Keep: Policy{Last: 1}}); err != nil || done.Kept != 2 {
		t.Errorf("pruned %+v, %v; want the last complete backup kept", done, err)
	}
}

func TestDamagedPackIsRefusedAndReplaced(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(pack string, b []byte) error{
		"missing":   func(pack string, _ []byte) error { return os.Remove(pack) },
		"truncated": func(pack string, b []byte) error { return os.WriteFile(pack, b[:len(b)/2], 0o600) },
		"flipped":   func(pack string, b []byte) error { b[len(b)/2] ^= 1; return os.WriteFile(pack, b, 0o600) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			r := s.full()
			for _, pack := range s.glob("packs/*/*") {
				b, err := os.ReadFile(pack)
				if must(t, err); len(b) > segmentSize {
					must(t, damage(pack, b))
				}
			}
			other := s.empty()
			_, err := RestoreFrom(t.Context(), other.dir, r.Path, RestoreOptions{KeyFile: s.keyFile()}, day)
			left, _ := filepath.Glob(filepath.Join(other.dir, "*", "*"))
			if err == nil || !strings.Contains(err.Error(), "--partial") || there(filepath.Join(other.dir, StoreFile)) ||
				len(left) > 0 {
				t.Errorf("restore: %v; it left %v", err, left)
			}
			if name == "flipped" { // the size does not show it
				must(t, os.Remove(filepath.Join(s.dir, Dir, catalogFile)))
			}
			s.restores(s.full().Path)
		})
	}
}

// A restore in place brings back what was lost, and keeps what is newer.
func TestFullRestoreInPlace(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	r := s.full()
	s.delete("large")
	s.put("block", noise(6, 200_000))
	s.put("newer", noise(7, 200_000))
	s.putFile("audit/changes-000001.jsonl", []byte("{\"event\": 1}\n{\"event\": 2}\n"))
	must(t, os.RemoveAll(filepath.Join(s.dir, imagesDir)))
	s.stop()
	if done := s.restore(r.Path, ""); done.Index != IndexKept || done.Copy {
		t.Errorf("restored %+v", done)
	}
	s.start()
	s.check()
	if _, err := s.read("large"); cloud.FaultCode(err) != "NoSuchKey" {
		t.Errorf("a deleted object: %v", err)
	}
}

func TestRestoreKeepsOnlyASoundIndexOfTheSameCloud(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	path := s.backUp(day)
	s.put("newer", noise(7, 200_000))
	s.stop()
	if done := s.restore(path, ""); done.Index != IndexKept {
		t.Errorf("over a newer index: %+v", done)
	}
	s.start()
	s.check()
	s.stop()

	s.write(indexFile, "garbage")
	if done := s.restore(path, ""); done.Index != IndexRestored || !there(filepath.Join(done.Kept, indexFile)) {
		t.Errorf("over a damaged index: %+v", done)
	}
	delete(s.model, "newer")
	s.start()
	s.check()

	// The package starts a blank cloud on a new host.
	blank := newSite(t)
	blank.put("block", noise(9, 100_000))
	blank.backUp(day)
	blank.stop()
	if done := blank.restore(s.full().Path, s.keyFile()); done.Index != IndexRestored {
		t.Errorf("over another cloud's index: %+v", done)
	}
	blank.model = s.model
	blank.start()
	blank.check()
	s.restores(blank.full().Path) // with the key of s
}

func TestPruneFreesUnusedData(t *testing.T) {
	t.Parallel()
	s, neighbour := newSite(t), newSite(t)
	neighbour.to = s.to
	theirs := neighbour.full()
	s.full()
	s.delete("large")
	s.full() // finds that a pack is mostly unused
	last := s.full()
	hourly, err := CopyTo(t.Context(), s.backUp(day.Add(time.Hour)), s.to)
	must(t, err)

	if _, err := Prune(t.Context(), s.dir, s.to, PruneOptions{}); err == nil {
		t.Error("a prune without a policy succeeded")
	}
	dry, err := Prune(t.Context(), s.dir, s.to, PruneOptions{Keep: Policy{Last: 1}, DryRun: true})
	if all := s.glob("*.backup"); err != nil || len(all) != 5 {
		t.Fatalf("after a dry run there are %v, %v", all, err)
	}
	done, err := Prune(t.Context(), s.dir, s.to, PruneOptions{Keep: Policy{Last: 1}})
	if err != nil || done.Freed < segmentSize || done.Freed != dry.Freed {
		t.Errorf("pruned %+v, %v; the dry run said %+v", done, err, dry)
	}
	if all := s.glob("*.backup"); !slices.Equal(all, []string{theirs.Path, last.Path, hourly}) {
		t.Errorf("there are %v", all)
	}
	s.restores(last.Path)
	neighbour.restores(theirs.Path)

	must(t, os.Truncate(last.Path, 300))
	if _, err := Prune(t.Context(), s.dir, s.to, PruneOptions{Keep: Policy{Last: 1}}); err == nil {
		t.Error("a prune succeeded although it cannot read a manifest")
	}
}

// A block whose file was not restored must be stored again when a new snapshot has it.
func TestNewSnapshotDoesNotReuseLostBlocks(t *testing.T) {
	t.Parallel()
	ctx, s, block := t.Context(), newSite(t), noise(20, object.DiskBlock)
	snapshot := func(s *site, name string) {
		disks := s.objects.Disks()
		_, err := disks.Begin(ctx, name, "", object.DiskBlock)
		must(t, errors.Join(err, disks.WriteBlock(ctx, name, 0, block), disks.End(ctx, name)))
		if got, err := disks.ReadBlock(ctx, name, 0); err != nil || !bytes.Equal(got, block) {
			t.Errorf("%s is unreadable: %v", name, err)
		}
	}
	snapshot(s, "snap-old")
	paths := []string{s.backUp(day), s.full().Path}
	must(t, os.RemoveAll(filepath.Join(s.to, "packs")))
	for _, path := range paths {
		other := s.empty()
		_, err := RestoreFrom(ctx, other.dir, path, RestoreOptions{KeyFile: s.keyFile(), Partial: true}, day)
		must(t, err)
		other.start()
		snapshot(other, "snap-new")
	}
}

// The installation on a new host leaves an empty index, which must not hide that the backup has none.
func TestBackupWithoutIndexOverBlankCloud(t *testing.T) {
	t.Parallel()
	old, blank := newFrontEnd(t), &site{frontEnd: newFrontEnd(t)}
	blank.start()
	blank.stop()
	if done := blank.restore(old.backUp(day), filepath.Join(old.dir, KeyFile)); done.Index != IndexAbsent {
		t.Errorf("restored %+v", done)
	}
}

func TestBadArguments(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	for _, place := range []string{"s3:/bucket", "S3://bucket", "https://example.org/bucket"} {
		if err := CheckTarget(t.Context(), f.dir, Options{To: place}); err == nil {
			t.Errorf("%s is accepted as a directory", place)
		}
	}
	path, huge := f.backUp(day), filepath.Join(t.TempDir(), "key")
	must(t, errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 1<<40)))
	for _, tt := range []struct{ at, key, want string }{
		{path, huge, "larger than 4 MiB"},
		{path, huge + "-absent", "--key"},
		{filepath.Dir(path), "", "eucad backup list"},
	} {
		_, err := RestoreFrom(t.Context(), f.dir, tt.at, RestoreOptions{KeyFile: tt.key}, day)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("restore %s with the key %q: %v, want %q", tt.at, tt.key, err, tt.want)
		}
	}
}

// The folders of content may be mount points, between which files cannot be renamed.
func TestRestoreAcrossFileSystems(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{objectsDir, objectsDir + "/" + object.BlobsDir} {
		t.Run(folder, func(t *testing.T) { testRestoreIntoMount(t, folder) })
	}
}

func testRestoreIntoMount(t *testing.T, folder string) {
	s := newSite(t)
	path, other := s.full().Path, s.empty()
	objects := filepath.Join(other.dir, folder)
	must(t, os.MkdirAll(objects, 0o700))
	if err := syscall.Mount("tmpfs", objects, "tmpfs", 0, "size=32m"); err != nil {
		t.Skip("mounting a file system needs root: ", err)
	}
	defer syscall.Unmount(objects, syscall.MNT_DETACH)
	for range 2 { // the second one moves the first one's index away
		other.restore(path, s.keyFile())
		other.start()
		other.check()
		other.stop()
	}
}
