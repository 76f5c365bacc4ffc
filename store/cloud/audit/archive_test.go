package audit

import (
	"errors"
	"testing"

	"eucad/store/base/trouble"
	"eucad/store/object"
)

// Leaders take turns on their own directories. One dies before an upload, and later leads again.
func TestSharedTrail(t *testing.T) {
	ctx := t.Context()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	objects, err := object.Open(t.TempDir(), object.Options{})
	must(err)
	defer objects.Close()
	archive := objects.Folder("audit")
	lead := func(dir string) *Trail {
		trail := Open(dir, "r", &trouble.List{})
		must(trail.Share(ctx, archive))
		trail.changes.rotateAt = 1
		return trail
	}
	add := func(trail *Trail, numbers ...int) {
		for _, n := range numbers {
			e := call("DeleteVolume", n)
			e.Parameters = map[string]string{"VolumeId": "vol-1"}
			trail.Add(e)
			trail.Flush()
		}
	}
	want := func(trail *Trail, q Query, ids string) {
		t.Helper()
		if got := found(t, trail, q, 99); got != ids {
			t.Errorf("the trail has %q, want %q", got, ids)
		}
	}
	dirA := t.TempDir()
	add(Open(dirA, "r", &trouble.List{}), 1) // before the cloud had a database
	a := lead(dirA)
	add(a, 2)
	must(a.Upload(ctx))
	add(a, 3, 4)

	b := lead(t.TempDir())
	want(b, Query{}, "r1 r2")
	must(b.Mend(ctx, []Event{call("DeleteVolume", 2), call("DeleteVolume", 3)}))
	add(b, 5)
	must(b.Upload(ctx))
	want(b, Query{}, "r1 r2 r3 r5")
	want(b, Query{Text: "vol-1"}, "r1 r2 r5")

	must(lead(dirA).Upload(ctx))
	c := lead(t.TempDir())
	want(c, Query{}, "r1 r2 r3 r4 r5")
	want(c, Query{Text: "vol-1"}, "r1 r2 r3 r4 r5")

	c.changes.most = 1 // now every file counts as full
	for n := range filesMost {
		e := call("Operate", 10+n)
		e.Who.Type = operator
		c.Add(e)
		c.Flush()
	}
	must(c.Upload(ctx))
	const kept = "r11 r12 r13 r14 r15 r16 r17 r18 r19 r20 r21 r22 r23 r24 r25"
	want(lead(t.TempDir()), Query{}, kept)

	dirD := t.TempDir() // the cloud returns to SQLite
	d := Open(dirD, "r", &trouble.List{})
	_, err = d.Inherit(ctx, archive)
	add(d, 30)
	must(err, d.Drain(ctx))
	if left, err := archive.List(ctx); err != nil || len(left) > 0 {
		t.Errorf("the archive still has %v, %v", left, err)
	}
	want(Open(dirD, "r", &trouble.List{}), Query{}, kept+" r30")
}
