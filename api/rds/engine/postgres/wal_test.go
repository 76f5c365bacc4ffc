package postgres

import (
	"maps"
	"slices"
	"testing"
	"time"
)

// sampleLog has a commit at the offset 40, a record that fills the page, and a commit at 8184 on two pages.
func sampleLog(at time.Time) []byte {
	commit := make([]byte, recordHeaderSize)
	commit = order.AppendUint64(append(commit, originTag, 1, 0, shortDataTag, 8), uint64(at.UnixMicro()-epochMicro))
	order.PutUint32(commit, uint32(len(commit)))
	commit[recordManagerAt] = transactionManager

	log := make([]byte, pageSize+pageHeaderSize)
	copy(log[firstPageHeaderSize:], commit)
	order.PutUint32(log[80:], pageSize-8-80)
	copy(log[pageSize-8:pageSize], commit)
	order.PutUint16(log[pageSize+pageFlagsAt:], continuesRecord)
	order.PutUint32(log[pageSize+pageRemainderAt:], uint32(len(commit)-8))
	return append(log, commit[8:]...)
}

func TestCommits(t *testing.T) {
	at := time.Date(2027, 1, 2, 3, 4, 5, 6000, time.UTC)
	log, abandoned := sampleLog(at), sampleLog(at)
	order.PutUint16(abandoned[pageSize+pageFlagsAt:], 0)
	for _, tt := range []struct {
		name string
		log  []byte
		want []extent
	}{
		{"whole", log, []extent{{40, 77}, {8184, 8245}}},
		{"torn", log[:len(log)-1], []extent{{40, 77}}},
		{"abandoned", abandoned, []extent{{40, 77}}},
		{"empty", nil, nil},
	} {
		got := maps.Collect(commits(tt.log))
		if !slices.Equal(slices.SortedFunc(maps.Keys(got), func(a, b extent) int { return a.from - b.from }), tt.want) {
			t.Errorf("%s: got %v, want the offsets %v", tt.name, got, tt.want)
		}
		for offset, when := range got {
			if !when.Equal(at) {
				t.Errorf("%s: the commit at %d has the time %s, want %s", tt.name, offset, when, at)
			}
		}
	}
}

func FuzzCommits(f *testing.F) {
	f.Add(sampleLog(time.Unix(1800000000, 0)))
	f.Fuzz(func(t *testing.T, log []byte) {
		for at := range commits(log) {
			if at.from%8 != 0 || at.from+recordHeaderSize > at.to || at.to > len(log) {
				t.Errorf("a commit at %d of %d bytes", at, len(log))
			}
		}
	})
}
