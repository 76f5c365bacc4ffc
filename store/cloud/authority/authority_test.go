package authority

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// history returns each state of a CA through two replacements.
func history(t testing.TB, kind Kind) []State {
	s, err := kind.Open(t.TempDir())
	all := []State{s}
	for err == nil && len(all) < 5 {
		s, err = s.Finish().Begin(kind)
		all = append(all, s, s.Finish())
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestStatesAreOrdered(t *testing.T) {
	for _, kind := range Kinds {
		all, other := history(t, kind), history(t, kind)
		for i := range all {
			s, err := Parse(all[i].Secret())
			if err != nil || len(s.Trusted()) != 1+i%2 {
				t.Fatalf("%s %d: %d trusted CAs, %v", kind, i, len(s.Trusted()), err)
			}
			for j := range all {
				if s.Supersedes(all[j]) != (i > j) || s.Supersedes(other[j]) {
					t.Errorf("%s: states %d and %d are in the wrong order", kind, i, j)
				}
			}
		}
	}
}

func TestLostKeyIsNotReplacedSilently(t *testing.T) {
	dir := t.TempDir()
	if _, err := API.Open(dir); err != nil {
		t.Fatal(err)
	}
	os.Remove(filepath.Join(dir, APIKeyFile))
	if _, err := API.Open(dir); err == nil {
		t.Error("a CA that no client trusts was created")
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range append(history(f, API), history(f, Hosts)...) {
		f.Add(s.Secret())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Parse(b)
		if err != nil {
			return
		}
		if again, err := Parse(s.Secret()); err != nil || !bytes.Equal(PEM(again.Trusted()...), PEM(s.Trusted()...)) {
			t.Errorf("the CA changes when it is saved: %v", err)
		}
	})
}
