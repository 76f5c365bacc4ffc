package admin

import (
	"encoding/json"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestStarts(t *testing.T) {
	t0 := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	at := func(ms int) time.Time { return t0.Add(time.Duration(ms) * time.Millisecond) }
	event := func(boot uint64, kind cloud.EventKind, ms int) cloud.Event {
		return cloud.Event{Kind: kind, Boot: boot, At: at(ms)}
	}
	placed := event(1, cloud.EventPlaced, 2)
	placed.Choice = &cloud.Choice{Node: "n1", Policy: "spread", Why: "is nice",
		Others: []cloud.Other{{Node: "n2", Why: "is not"}}}
	phases := event(1, cloud.EventNode, 12)
	phases.Phases = []cloud.Phase{{Name: "queue", Took: 1500 * time.Microsecond}, {Name: "plug", Took: time.Millisecond}}
	failed := event(2, cloud.EventEnding, 160)
	failed.Text = "no space"
	got, err := json.Marshal(starts([]cloud.Event{
		// told late
		event(1, cloud.EventAccepted, 0), placed, event(1, cloud.EventPlan, 5), event(1, cloud.EventRunning, 11), phases,
		event(1, cloud.EventStopped, 50),
		event(2, cloud.EventAccepted, 100), failed,
	}))
	if err != nil {
		t.Fatal(err)
	}
	const want = `[{"boot":1,"began":"2026-01-02T03:04:05Z","timeline":[` +
		`{"phase":"accepted","at_ms":0,"ms":0},{"phase":"placed","at_ms":2,"ms":2,"text":"on n1"},{"phase":"plan","at_ms":5,"ms":3},` +
		`{"phase":"node: queue","ms":1.5},{"phase":"node: plug","ms":1},{"phase":"running","at_ms":11,"ms":6},{"phase":"stopped","at_ms":50,"ms":39}],` +
		`"placement":{"node":"n1","policy":"spread","why":"is nice","others":[{"node":"n2","why":"is not"}]}},` +
		`{"boot":2,"began":"2026-01-02T03:04:05.1Z","timeline":[{"phase":"accepted","at_ms":0,"ms":0},{"phase":"ending","at_ms":60,"ms":60,"text":"no space"}]}]`
	if d := cmp.Diff(want, string(got)); d != "" {
		t.Error(d)
	}
}

// Of a volume that is being deleted, explain tells what that waits for.
func TestExplainVolume(t *testing.T) {
	t.Parallel()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	v := cloud.Volume{ID: "vol-0123456789abcdef0", AccountID: "a", State: cloud.VolumeDeleting, Node: "n1", Zone: "z",
		Type: "gp3", Late: "its node n1 is not heard of"}
	ctx := t.Context()
	if err := db.Write(ctx, func(tx store.Tx) error { return ec2.Volumes.Put(ctx, tx, v) }); err != nil {
		t.Fatal(err)
	}
	s := &Server{DB: db}
	explain := func(id string) (Explanation, error) {
		r := httptest.NewRequest("GET", "/instances/"+id+"/explain", nil)
		r.SetPathValue("id", id)
		return s.explain(r)
	}
	got, err := explain(v.ID)
	want := Explanation{Volume: v.ID, Account: "a", Type: "gp3", State: "deleting", Reason: v.Late, Zone: "z", Node: "n1",
		Starts: []Start{}, Pool: onlyPool}
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Error(err, d)
	}
	v.State, v.Late, v.InstanceID, v.Attachment = cloud.VolumeInUse, "", "i-1", cloud.Detaching
	if err := db.Write(ctx, func(tx store.Tx) error { return ec2.Volumes.Put(ctx, tx, v) }); err != nil {
		t.Fatal(err)
	}
	if got, err := explain(v.ID); !strings.Contains(got.Reason, "stop-instances --force --instance-ids i-1") {
		t.Errorf("while it is detaching: %q, %v", got.Reason, err)
	}
	for id, code := range map[string]string{
		"vol-0123456789abcdef1": "InvalidVolume.NotFound", "vol-x": "InvalidParameterValue",
	} {
		if _, err := explain(id); cloud.FaultCode(err) != code {
			t.Errorf("%s: %v, want %s", id, err, code)
		}
	}
}
