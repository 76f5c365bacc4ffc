package recycle

import (
	"fmt"
	"strings"
	"testing"

	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Sizes are in MiB, and the reserve is 20. Entries are oldest first, and a name in capitals is a snapshot's.
func TestChoose(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		entries string // each is the account's initial and the size
		bob     int64  // holds so much outside the bin
		waiting string
		free    int64
		want    string
	}{
		{"the largest account pays, though its entry is newest", "a1 a1 a1 b100", 72, "b", 15, "b100"},
		{"also on a full disk", "a1 a1 a1 b100", 72, "b", 0, "b100"},
		{"others keep what would help", "a12", 150, "b", 15, ""},
		{"also while the largest account waits", "a12", 150, "b", 9, ""},
		{"until all writes are about to wait", "a2 a12", 150, "b", 4, "a2"},
		{"the largest account's entries are first then too", "a3 b3", 150, "b", 3, "b3"},
		{"a smaller account that waits pays for itself", "c9 a8", 150, "a", 9, "a8"},
		{"an entry that cannot reach the threshold stays", "b1", 2, "", 17, ""},
		{"it goes once it keeps writes going", "b2", 2, "", 0, "b2"},
		{"it stays if the disk reserve is overdrawn", "b2", 2, "", -5, ""},
		{"the oldest go first", "b4 b4 b4", 0, "", 13, "b4 b4"},
		{"an older one stays if the next is enough", "b0 b1 b30", 0, "", 15, "b30"},
		{"snapshots that share blocks go together", "B0 B1 B30 B5", 0, "", 15, "B0 B1 B30"},
		{"an account pays only while it is the largest", "b3 b3 a50", 48, "", 15, "b3 b3"},
	} {
		u := Usage{Entries: map[string]int64{}, Held: map[string]int64{"b": tt.bob << 20},
			Waiting: map[string]bool{tt.waiting: true}}
		var entries []ec2.BinEntry
		names := map[string]string{}
		for name := range strings.FieldsSeq(tt.entries) {
			e := ec2.BinEntry{ID: cloud.NewID("vol"), AccountID: strings.ToLower(name[:1])}
			if e.AccountID != name[:1] {
				e.ID = cloud.NewID("snap")
			}
			var mib int64
			if _, err := fmt.Sscan(name[1:], &mib); err != nil {
				t.Fatal(err)
			}
			entries, u.Entries[e.ID], names[e.ID] = append(entries, e), mib<<20, name
		}
		var got []string
		for _, e := range u.choose(entries, tt.free<<20, 20<<20) {
			got = append(got, names[e.ID])
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: of %s, %q are evicted, want %q", tt.name, tt.entries, got, tt.want)
		}
	}
}
