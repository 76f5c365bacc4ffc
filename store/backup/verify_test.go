package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"

	"eucad/store/sql/sqlite"
)

func flipEnd(b []byte) []byte { b[len(b)-3] ^= 1; return b }
func cutEnd(b []byte) []byte  { return b[:len(b)-3] }

// alter changes a file, and returns a function that changes it back.
func alter(t *testing.T, path string, change func([]byte) []byte) (undo func()) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, change(slices.Clone(b)), 0o600))
	return func() { must(t, os.WriteFile(path, b, 0o600)) }
}

func (s *site) keepLast() (Pruned, error) {
	return Prune(s.t.Context(), s.dir, s.to, PruneOptions{Keep: Policy{Last: 1}})
}

func TestDamagedBackupDisplacesNone(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 20 { // in the index, so that the end of the archive is far from its manifest
		s.put(string(rune('a'+n)), noise(100+n, 16_000))
	}
	older, shared := s.full().Path, s.glob("packs/*/*")
	s.put("new", noise(30, 100_000))
	newer := s.full().Path
	own := slices.DeleteFunc(s.glob("packs/*/*"), func(p string) bool { return slices.Contains(shared, p) })[0]
	for _, path := range []string{newer, own} {
		for name, change := range map[string]func([]byte) []byte{"flipped": flipEnd, "truncated": cutEnd} {
			undo := alter(t, path, change)
			if _, err := s.keepLast(); !there(older) {
				t.Fatalf("%s %s: prune deleted the good backup (%v)", name, path, err)
			}
			all, err := Verify(t.Context(), s.dir, s.to, "", nil)
			if err == nil || len(all) != 2 || all[0].OK || all[0].Error == "" || !all[1].OK {
				t.Errorf("%s %s: verified %+v, %v", name, path, all, err)
			}
			undo()
		}
	}

	alter(t, own, flipEnd)
	repaired := s.full().Path // must not reuse the pack
	future := filepath.Join(s.to, nameAt(time.Now().AddDate(1, 0, 0)))
	must(t, os.Rename(older, future))
	done, err := s.keepLast()
	if left := s.glob("*.backup"); err != nil || !slices.Equal(left, []string{repaired, future}) || len(done.Future) != 1 {
		t.Fatalf("pruned %+v, %v; there are %v", done, err, left)
	}
	if all, err := Verify(t.Context(), t.TempDir(), future, s.keyFile(), nil); err != nil || len(all) != 1 {
		t.Errorf("verified %+v, %v", all, err)
	}
	s.restores(repaired)
}

// Packs of 0.10.0 have no hash, also when later backups reuse them.
func TestVerifyPacksWithoutHashInBucket(t *testing.T) {
	useFakeS3(t)
	s := newSite(t)
	s.to = "s3://far/backups"
	if _, err := Verify(t.Context(), s.dir, s.to, "", nil); err == nil {
		t.Error("an empty target passes")
	}
	s.full()
	c, err := sqlite.Open(filepath.Join(s.dir, Dir, catalogFile), time.Second)
	must(t, err)
	must(t, errors.Join(c.Exec(`DROP TABLE pack_hash`), c.Close()))
	path := s.full().Path
	if all, err := Verify(t.Context(), s.dir, path, "", nil); err != nil || len(all) != 1 {
		t.Fatalf("verified %+v, %v", all, err)
	}
	repo, err := openExisting(t.Context(), s.dir, s.to, "")
	must(t, err)
	m, err := repo.manifest(t.Context(), filepath.Base(path))
	must(t, err)
	in, err := repo.open(t.Context(), repo.packs+m.Packs[0])
	must(t, err)
	b, err := io.ReadAll(in)
	must(t, errors.Join(err, in.Close()))
	must(t, openBucket(t, s.to).Put(t.Context(), repo.packs+m.Packs[0], bytes.NewReader(flipEnd(b)), -1))
	all, err := Verify(t.Context(), s.dir, path, "", nil)
	if err == nil || len(all) != 1 || !strings.Contains(all[0].Error, m.Packs[0]) {
		t.Errorf("verified %+v, %v", all, err)
	}
}

type unreachableTarget struct{ target }

func (unreachableTarget) open(context.Context, string) (io.ReadCloser, error) {
	return io.NopCloser(iotest.ErrReader(errors.New("connection reset"))), nil
}

// An operator who is told of damage deletes the backup.
func TestOutageIsNotDamage(t *testing.T) {
	t.Parallel()
	repo := &repository{target: unreachableTarget{}}
	all, err := repo.verifyAll(t.Context(), t.TempDir(), []Entry{{Kind: KindRecords, name: nameAt(day)}}, nil, nil)
	if len(all) > 0 || err == nil || !strings.Contains(err.Error(), "connection reset") {
		t.Errorf("verified %+v, %v", all, err)
	}
}

func TestOutageDuringListingIsNotDamage(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.full()
	repo, err := openExisting(t.Context(), s.dir, s.to, "")
	must(t, err)
	reachable := repo.target
	repo.target = unreachableTarget{reachable}
	listed, sizes, err := repo.entries(t.Context(), "")
	must(t, err)
	repo.target = reachable
	if all := repo.evidentDamage(t.Context(), s.dir, listed); len(all) > 0 {
		t.Errorf("prune reports %+v", all)
	}
	if all, err := repo.verifyAll(t.Context(), s.dir, listed, sizes, nil); len(all) > 0 || err == nil {
		t.Errorf("verified %+v, %v", all, err)
	}
}

func TestHourlyPruneKeepsGoodBackups(t *testing.T) {
	t.Parallel()
	f := newFrontEnd(t)
	good := f.backUp(day)
	b, err := os.ReadFile(good)
	must(t, err)
	addSeven := func(from time.Time, content []byte) (paths []string) {
		for n := range 7 {
			paths = append(paths, filepath.Join(f.dir, Dir, nameAt(from.Add(time.Duration(n)*time.Second))))
			must(t, os.WriteFile(paths[n], content, 0o600))
		}
		return paths
	}
	now := day.Add(5 * time.Minute)
	damaged, future := addSeven(day.Add(time.Minute), cutEnd(b)), addSeven(day.Add(20*time.Minute), b)
	if must(t, PruneHourly(f.dir, nil, now)); !there(good) {
		t.Fatal("damaged backups or future dates have displaced the good one")
	}
	newer := addSeven(day.Add(2*time.Minute), b)
	if must(t, PruneHourly(f.dir, newer, now)); !there(good) || there(newer[0]) {
		t.Error("a prune among the newer backups must delete the oldest of those, and no other")
	}
	if must(t, PruneHourly(f.dir, nil, now)); there(good) || there(damaged[0]) || !there(future[0]) {
		t.Error("want only six good backups, and those with future dates")
	}
	addSeven(day.Add(time.Hour), b)
	if must(t, PruneHourly(f.dir, nil, day.Add(2*time.Hour))); !there(future[6]) {
		t.Error("a burst of backups has displaced the last one of the previous hour")
	}
}

func TestLargeFileIsRefusedUnread(t *testing.T) {
	t.Parallel()
	//lint:ignore SA1019 as in readKey
	key, err := age.GenerateX25519Identity()
	must(t, err)
	const size = 1 << 20
	for _, start := range []string{"", ageIntro, ageIntro + "-> X25519 a\n"} {
		rest := bytes.NewReader(make([]byte, size))
		_, err := extract(io.MultiReader(strings.NewReader(start), rest), key, filepath.Join(t.TempDir(), "out"), records)
		if read := size - rest.Len(); err == nil || len(err.Error()) > 300 || read > maxHeader {
			t.Errorf("%q and zeros: read %d bytes; %.300v", start, read, err)
		}
	}
}

func FuzzParsePolicy(f *testing.F) {
	for _, text := range []string{"all", "", "last=0", "last=-1", "daily=7, weekly=4", "daily=1,daily=2", "yearly=1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := ParsePolicy(text); err == nil && text != "all" && !p.keeps([]time.Time{day})[0] {
			t.Errorf("%q would delete the only backup", text)
		}
	})
}

func TestBackupVariablesDoNotMix(t *testing.T) {
	t.Setenv("AWS_SESSION_TOKEN", "for objects")
	t.Setenv("AWS_BACKUP_ACCESS_KEY_ID", "for backups")
	if key, token := targetEnv("AWS_ACCESS_KEY_ID"), targetEnv("AWS_SESSION_TOKEN"); key != "for backups" || token != "" {
		t.Errorf("the key is %q, and the token %q", key, token)
	}
}
