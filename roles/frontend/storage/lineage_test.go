package storage

import (
	"strings"
	"testing"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/object"
)

// call returns the event of a call of the account "a" that changed resources.
func call(action string, ids ...string) audit.Event {
	e := audit.New(cloud.Call{Service: "ec2", Action: action, AccountID: "a"}, time.Unix(1e9, 0))
	for _, id := range ids {
		e.Resources = append(e.Resources, audit.Resource{ARN: "arn:aws:ec2:test-1:a:resource/" + id})
	}
	return e
}

// copied returns the event of a copy of a snapshot or image.
func copied(from string, ids ...string) audit.Event {
	kind := "Snapshot"
	if strings.HasPrefix(from, "ami-") {
		kind = "Image"
	}
	e := call("Copy"+kind, ids...)
	e.Parameters = map[string]string{"Source" + kind + "Id": from}
	return e
}

// emptyRow returns the row of a completed copy.
func emptyRow(id string, gib int64, description string) cloud.Snapshot {
	return cloud.Snapshot{ID: id, AccountID: "a", State: cloud.SnapshotCompleted, Frozen: true, SizeGiB: gib,
		Description: description}
}

func TestOrigin(t *testing.T) {
	t.Parallel()
	type rows = []cloud.Snapshot
	type events = []audit.Event
	original := func(account string) cloud.Snapshot {
		return cloud.Snapshot{ID: "snap-1", AccountID: account, State: cloud.SnapshotCompleted, SizeGiB: 1}
	}
	encrypted := func(s cloud.Snapshot, fromPlain bool) cloud.Snapshot {
		s.Key, s.PlainCopy = []byte("sealed"), fromPlain
		return s
	}
	target, described := emptyRow("snap-c", 1, ""), emptyRow("snap-c", 1, "[Copied snap-1 from test-1]")
	rebooted := func(more ...audit.Event) events {
		return append(events{call("CreateImage", "ami-1"), copied("ami-1", "ami-2", "snap-c"),
			call("DeregisterImage", "ami-1"), call("DeleteSnapshot", "snap-1")}, more...)
	}
	for _, tt := range []struct {
		name    string
		rows    rows // the first is the copy
		events  events
		want    string // "": unknown
		encrypt bool
	}{
		{"by the trail", rows{target}, events{copied("snap-1", "snap-c")}, "snap-1", false},
		{"the trail wins over a description", rows{described, original("a")}, events{copied("snap-2", "snap-c")},
			"snap-2", false},
		{"by its description", rows{described, original("a")}, nil, "snap-1", false},
		{"a description names another account's", rows{described, original("b")}, nil, "", false},
		{"a description names a deleted one", rows{described}, nil, "", false},
		{"through a deleted copy", rows{target}, events{copied("snap-1", "snap-b"), copied("snap-b", "snap-c")},
			"snap-1", false},
		{"encrypted by an earlier copy", rows{encrypted(target, false), encrypted(emptyRow("snap-b", 1, ""), true)},
			events{copied("snap-1", "snap-b"), copied("snap-b", "snap-c")}, "snap-1", true},
		{"encrypted from the start", rows{encrypted(target, false)}, events{copied("snap-1", "snap-c")}, "snap-1", false},
		{"encrypted by a deleted copy", rows{encrypted(target, false), original("a")},
			events{copied("snap-1", "snap-b"), copied("snap-b", "snap-c")}, "snap-1", true},
		{"encrypted nobody knows where", rows{encrypted(target, false)},
			events{copied("snap-1", "snap-b"), copied("snap-b", "snap-c")}, "", false},
		{"the only snapshot deleted after its image", rows{target}, rebooted(), "snap-1", false},
		{"another of that size was deleted", rows{target}, rebooted(call("DeleteSnapshot", "snap-2")), "", false},
		{"another of another size was deleted", rows{target}, rebooted(call("DeleteSnapshot", "snap-3")), "snap-1", false},
		{"another of known origin was deleted", rows{target},
			rebooted(call("CreateSnapshot", "snap-2"), call("DeleteSnapshot", "snap-2")), "snap-1", false},
		{"the trail has a gap", rows{target}, rebooted(call("DeleteSnapshot")), "", false},
		{"two disks of one size", rows{target}, events{call("CreateImage", "ami-1", "snap-1", "snap-2"),
			copied("ami-1", "ami-2", "snap-c", "snap-d")}, "", false},
		{"two disks of different sizes", rows{target}, events{call("CreateImage", "ami-1", "snap-1", "snap-3"),
			copied("ami-1", "ami-2", "snap-c", "snap-d")}, "snap-1", false},
	} {
		l := newLineage()
		l.disks = map[string]object.DiskInfo{"snap-1": {Size: 1 << 30}, "snap-2": {Size: 1 << 30}, "snap-3": {Size: 2 << 30}}
		for _, s := range tt.rows {
			l.snapshots[s.ID] = s
		}
		for _, e := range tt.events {
			l.note(e)
		}
		got, encrypt, ok := l.origin(emptyCopy{"snap-c", tt.rows[0].DiskKey()})
		if !ok {
			got = ""
		}
		if got != tt.want || encrypt != tt.encrypt {
			t.Errorf("%s: origin = %q, encrypt %v; want %q, %v", tt.name, got, encrypt, tt.want, tt.encrypt)
		}
	}
}
