package resident

import (
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTrimUnmapsTheBinary(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	all, err := binaryMappings()
	must(err)
	must(Trim()) // so that the heap has nothing left to return
	for _, m := range all {
		if err := m.advise(unix.MADV_POPULATE_READ); err != nil {
			t.Skipf("this kernel cannot map the whole binary: %v", err)
		}
	}
	before, err := Size()
	must(err)
	must(Trim())
	after, err := Size()
	must(err)
	if before-after < 512<<10 {
		t.Errorf("the resident set went from %d to %d bytes", before, after)
	}

	current := func() []mapping {
		binary, err := os.Executable()
		must(err)
		smaps, err := os.ReadFile("/proc/self/smaps")
		must(err)
		return cleanMappings(string(smaps), binary)
	}
	for _, m := range current() {
		if int(m.end-m.start) > max(pieceSize, os.Getpagesize()) {
			t.Errorf("one fault can still map all of %x", m)
		}
	}
	must(Restore())
	if got := current(); !slices.Equal(got, all) {
		t.Errorf("after Restore the mappings are %x, want %x", got, all)
	}
}

func TestCleanMappings(t *testing.T) {
	const smaps = `1000-2000 r-xp 00000000 fe:00 7   /opt/my bin/eucad (deleted)
Anonymous:  0 kB
2000-3000 r--p 00001000 fe:00 7   /opt/my bin/eucad (deleted)
Anonymous:  4 kB
3000-4000 rw-p 00002000 fe:00 7   /opt/my bin/eucad (deleted)
Anonymous:  0 kB
4000-5000 r--p 00000000 00:00 0
Anonymous:  0 kB
5000-6000 r--s 00000000 fe:00 8   /var/lib/eucad/eucad.db
Anonymous:  0 kB
`
	if got := cleanMappings(smaps, "/opt/my bin/eucad (deleted)"); !slices.Equal(got, []mapping{{0x1000, 0x2000}}) {
		t.Errorf("got %x, want only the first", got)
	}
}
