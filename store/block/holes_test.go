package block

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestFaultyZFS(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]bool{"0.8.6-1\n": true, "2.1.11-1+deb12u1": true, "2.1.14-1": false,
		"2.2.0-rc3": true, "2.2.2-0ubuntu9": false, "2.3.2-2": false, "unknown": true} {
		if got := reportsFalseHoles(version); got != want {
			t.Errorf("%q reports false holes: %t, want %t", version, got, want)
		}
	}
	f, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(BlockSize); err != nil {
		t.Fatal(err)
	}
	from, to, err := restOf(f, 512)
	if _, _, end := restOf(f, to); from != 512 || to != BlockSize || err != nil || end != io.EOF {
		t.Errorf("the extent is %d to %d, %v, followed by %v", from, to, err, end)
	}
}
