package mysql

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"eucad/api/rds/engine"
)

// sample returns a log of MySQL 8.0.33 that is in use. Its numbers below are those that mysqlbinlog shows.
func sample(t testing.TB) []byte {
	log, err := os.ReadFile("testdata/binlog.000002")
	check(t, err)
	return log
}

func TestFilesUntil(t *testing.T) {
	second := time.UnixMicro(1799564031082734)
	for _, tt := range []struct {
		name   string
		bytes  int
		until  time.Time
		size   int64
		number uint64
	}{
		{"at a commit", 1213, second, 946, 8},
		{"just before it", 1213, second.Add(-time.Microsecond), 380, 7},
		{"after all", 1213, second.Add(time.Hour), 1213, 9},
		{"before all", 1213, second.Add(-time.Hour), 0, 0},
		{"within a transaction", 1212, second.Add(time.Hour), 946, 8},
		{"within a GTID event", 980, second.Add(time.Hour), 946, 8},
		{"within the magic number", 2, second, 0, 0},
	} {
		dir := t.TempDir()
		check(t, os.WriteFile(filepath.Join(dir, "binlog.999999"), sample(t)[:tt.bytes], 0o600))
		check(t, os.WriteFile(filepath.Join(dir, "binlog.1000000"), sample(t)[:200], 0o600))
		var want []engine.LogFile
		if tt.size > 0 {
			want = append(want, engine.LogFile{Name: "binlog.999999", Size: tt.size})
		}
		if got, last, err := filesUntil(dir, tt.until); !slices.Equal(got, want) || last.number != tt.number || err != nil {
			t.Errorf("%s: got %v up to %d, %v, want %v up to %d", tt.name, got, last.number, err, want, tt.number)
		}
	}
}

func TestIntactEvents(t *testing.T) {
	log, damaged := sample(t), sample(t)
	damaged[1000] ^= 1
	for name, tt := range map[string]struct {
		log  []byte
		want int64
	}{
		"whole": {log, 1213}, "cut": {log[:1000], 946}, "damaged": {damaged, 946},
		"followed by zeros": {slices.Concat(log, make([]byte, 100)), 1213},
	} {
		if got, err := intactEvents(bytes.NewReader(tt.log)); got != tt.want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", name, got, err, tt.want)
		}
	}
}

func FuzzBinlog(f *testing.F) {
	f.Add(sample(f))
	f.Fuzz(func(t *testing.T, log []byte) {
		size := int64(len(log))
		end, _ := scan(bytes.NewReader(log), 0, size, func(t transaction) bool { return t.number < math.MaxInt64 })
		intact, err := intactEvents(bytes.NewReader(log))
		if end < 0 || end > size || intact > size || err != nil {
			t.Errorf("of %d bytes, %d are whole transactions and %d intact events: %v", size, end, intact, err)
		}
		if before, err := announcement("binlog.000001", bytes.NewReader(log)); err == nil && intact > magicBytes {
			if end, _ := intactEvents(bytes.NewReader(before)); end != int64(len(before)) {
				t.Errorf("only %d bytes of %x are intact", end, before)
			}
		}
	})
}
