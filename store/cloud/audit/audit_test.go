package audit

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

func call(action string, n int) Event {
	return New(cloud.Call{AccountID: "a", Service: "ec2", Action: action, RequestID: fmt.Sprint("r", n)},
		time.Unix(int64(n), 0))
}

// found returns the ids of the requests that a search finds, and for losses their number.
func found(t *testing.T, trail *Trail, q Query, most int) string {
	t.Helper()
	all, err := trail.Search(t.Context(), q, most)
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, e := range all {
		ids = append(ids, cmp.Or(e.Parameters["count"], e.RequestID))
	}
	return strings.Join(ids, " ")
}

func TestReadsPushOutNoChanges(t *testing.T) {
	trail := Open(t.TempDir(), "r", &trouble.List{})
	trail.others.most = 1
	trail.Add(call("DeleteVolume", 0))
	for n := 1; n <= 100; n++ {
		trail.Add(call("DescribeVolumes", n))
		trail.Flush()
	}
	for want, q := range map[string]Query{"r98 r99 r100": {}, "r0": {Action: "Del*"}, "r0 r85": {To: time.Unix(86, 0)},
		"r91": {Text: "r91"}, "": {Failed: true}} {
		if got := found(t, trail, q, 3); got != want {
			t.Errorf("%+v finds %q, want %q", q, got, want)
		}
	}
}

func TestNoAccountPushesOutChanges(t *testing.T) {
	trail := Open(t.TempDir(), "r", &trouble.List{})
	trail.changes.most, trail.others.most = 500, 500
	for n := range 100 {
		trail.Add(call("CreateTags", n))
		trail.Flush()
	}
	got := found(t, trail, Query{Changes: true}, 100)
	if !strings.HasPrefix(got, "r0 ") || !strings.HasSuffix(got, "r99") {
		t.Errorf("the trail has %s", got)
	}
}

func TestLargeFile(t *testing.T) {
	trail := Open(t.TempDir(), "r", &trouble.List{})
	for n := range 2000 {
		trail.Add(call("GetObject", n))
	}
	if got := strings.Fields(found(t, trail, Query{}, 9999)); len(got) != 2000 {
		t.Errorf("%d of 2000 are found", len(got))
	}
}

func TestFullDisk(t *testing.T) {
	var troubles trouble.List
	trail := Open(t.TempDir(), "r", &troubles)
	if err := os.Symlink("/dev/full", trail.changes.path(1)); err != nil {
		t.Fatal(err)
	}
	for n := range 3 {
		trail.Add(call("DeleteVolume", n))
		trail.Flush()
	}
	if trail.Lost() != 3 || len(troubles.All()) != 1 {
		t.Errorf("%d are lost, and the doctor says %v", trail.Lost(), troubles.All())
	}
	os.Remove(trail.changes.path(1))
	trail.Add(call("DeleteVolume", 3))
	if got := found(t, trail, Query{}, 9); got != "r3 3" || trail.Lost() != 0 || len(troubles.All()) != 0 {
		t.Errorf("the trail has %q, and the doctor says %v", got, troubles.All())
	}
}

// A front end ends within a line, and the store knows what it has done.
func TestMend(t *testing.T) {
	trail := Open(t.TempDir(), "r", &trouble.List{})
	done := []Event{call("DeleteVolume", 1), call("DeleteVolume", 2), call("DeleteVolume", 3)}
	err := trail.changes.write(append(trail.line(done[0]), trail.line(done[1])[:50]...))
	err = errors.Join(err, trail.Mend(t.Context(), done))
	if got := found(t, trail, Query{}, 9); err != nil || got != "r1 r2 r3" {
		t.Errorf("the trail has %q, %v", got, err)
	}
}
