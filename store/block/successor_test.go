package block

import (
	"os"
	"path/filepath"
	"testing"
)

// Whichever pools are retired later, those that are left name the ones to which volumes have moved.
func TestEveryPoolNamesTheDestinations(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := twoPools(dir)
	s := newSite(t, dir, o)
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	s.moveTo("vol-1", 1)
	s.close()
	must(t, os.Mkdir(filepath.Join(dir, "later"), 0o700))
	o.More = append(o.More, Location{Dir: filepath.Join(dir, "later")})
	s = newSite(t, dir, o)
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-2", Size: BlockSize}))
	s.moveTo("vol-2", 2)
	l, err := s.List(t.Context())
	must(t, err)
	for _, p := range l.Pools {
		for _, to := range l.Pools[1:] {
			if p.Successors[to.ID] != to.Location {
				t.Errorf("%s does not name %s", p.Location, to.Location)
			}
		}
	}
}
