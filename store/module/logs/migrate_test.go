package logs

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/store/traffic"
)

// addPlaintext stores an event as earlier releases did.
func (f *fixture) addPlaintext(message string, inChunk bool) {
	at := f.now.Add(1)
	f.must(f.add("a", at, message))
	s := segment{data: encode([]Event{{Position: Position{Time: at}, Message: message}})}
	f.must(f.DB.Write(f.t.Context(), func(tx traffic.Tx) error {
		if inChunk {
			c := traffic.NewChunk(s.data)
			s.data, s.chunk = nil, c.ID
			f.must(tx.PutChunk(f.AccountID, c))
		}
		return tx.Exec(`UPDATE logs_segment SET key_id = '', chunk_id = ?, data = ?, checksum = ? WHERE first_at = ?`,
			s.chunk, s.data, s.sum(), at)
	}))
}

func (f *fixture) encryptPlaintext() bool {
	done, err := EncryptPlaintext(f.t.Context(), f.DB,
		func(g *Group) *Log { return &Log{Group: g, DB: f.DB, DeriveKey: f.DeriveKey} })
	f.must(err)
	return done
}

// filesHave reports whether a file in the test's temporary directories has a text.
func filesHave(t *testing.T, text string) bool {
	names, _ := filepath.Glob(filepath.Join(filepath.Dir(t.TempDir()), "*", "*")) // the pattern is valid
	return slices.ContainsFunc(names, func(name string) bool {
		b, _ := os.ReadFile(name) // a directory has none
		return bytes.Contains(b, []byte(text))
	})
}

func TestEncryptPlaintext(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "a")
	f.addPlaintext(strings.Repeat("secret-deleted ", 1000), false)
	f.must(f.DeleteStream(t.Context(), "a"))
	f.must(f.CreateStream(t.Context(), "a"))
	want := []string{"secret-in-a-chunk"}
	f.addPlaintext(want[0], true)
	for range loadMax + 1 {
		want = append(want, "secret-in-a-batch")
		f.addPlaintext("secret-in-a-batch", false)
	}
	expect := func(when string) {
		if got, _ := f.messages(everything()); !slices.Equal(got, want) {
			t.Errorf("%s: %q", when, got)
		}
	}
	expect("before the migration")
	if f.encryptPlaintext() {
		t.Error("it is done while the database has the old chunk")
	}
	f.must(f.DB.Write(t.Context(), func(tx traffic.Tx) error { // as ArchiveChunks does
		return tx.Exec(`DELETE FROM traffic_chunk_data WHERE id IN (SELECT id FROM traffic_chunk WHERE deleted > 0)`)
	}))
	if !f.encryptPlaintext() || f.count("logs_segment WHERE key_id = ''") > 0 || filesHave(t, "secret-") {
		t.Error("plaintext is left")
	}
	expect("after the migration")

	want = append(want, "secret-new")
	f.must(f.add("a", f.now.Add(1), "secret-new"))
	f.compactAll()
	if expect("after a compaction"); filesHave(t, "secret-") {
		t.Error("new events are in plaintext")
	}
}

// A search or a compaction may have listed a segment before its encryption, and read it afterwards.
func TestEncryptionDuringSearch(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "a")
	for range loadMax + 10 {
		f.addPlaintext("text", false)
	}
	q := everything()
	q.Match = func(string) bool { return f.encryptPlaintext() }
	if got, _ := f.messages(q); len(got) != loadMax+10 {
		t.Errorf("%d events", len(got))
	}
}

func TestEncryptionKeepsDamageVisible(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "a")
	f.addPlaintext("damaged", false)
	f.must(f.DB.Write(t.Context(), func(tx traffic.Tx) error { return tx.Exec(`UPDATE logs_segment SET checksum = 7`) }))
	f.addPlaintext("intact", false)
	if !f.encryptPlaintext() || f.count("logs_segment WHERE key_id = '' AND checksum = 7") != 1 ||
		f.count("logs_segment WHERE key_id <> ''") != 1 {
		t.Error("want only the intact batch encrypted")
	}
}
