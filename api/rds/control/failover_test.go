package control

import (
	"cmp"
	"path/filepath"
	"testing"
	"time"

	"eucad/api/rds/channel"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
	"eucad/store/storetest"
)

// inPair calls f with a pass of a Multi-AZ instance whose primary a has been serving, with the standby b in sync.
func inPair(t *testing.T, f func(*pass)) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "eucad.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(t.Context(), func(tx store.Tx) error {
		owner, err := tx.AddAccount(t.Context(), "owner")
		p := &pass{ctx: t.Context(), tx: tx, now: tx.Now(), seen: map[string]report{}, problems: map[string]problem{},
			machines:   map[string]*serviceguest.Machine{},
			controller: &controller{Manager: &Manager{Options: Options{DB: db}}, id: "db-1", account: owner.ID}}
		p.d = rds.Database{ID: p.id, AccountID: owner.ID, Region: "test-1", Members: []rds.Member{{ID: p.id, Name: "shop"}},
			Replication: rds.Replication{Primary: "a", Standby: "b", Epoch: 1, Sync: rds.InSync}}
		for _, id := range []string{"a", "b"} {
			p.d.Servers = append(p.d.Servers, rds.Server{ID: id, Member: p.id, Guest: "i-" + id, Serving: true})
			p.machines[id] = &serviceguest.Machine{Instance: cloud.Instance{ID: "i-" + id, State: cloud.Running}}
			p.seen[id] = report{status: &channel.Status{Phase: channel.Serving, Version: 1, Database: p.id, Epoch: 1}}
		}
		f(p)
		return cmp.Or(err, p.err)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestChoosePrimary(t *testing.T) {
	silence := func(p *pass) { p.seen["a"], p.seen["b"].status.PrimarySilent = report{}, true }
	restart := func(since time.Duration) func(*pass) {
		return func(p *pass) {
			silence(p)
			p.machines["a"].Instance.State, p.primary().Stopping = cloud.Stopped, p.now.Add(-since)
		}
	}
	doubt := func(p *pass) { p.d.Sync, p.d.Doubted = rds.Syncing, true }
	type changes []func(*pass)
	for _, tt := range []struct {
		name string
		do   changes
		want string
	}{
		{"all is well", nil, "a"},
		{"the primary is silent", changes{silence}, "b"},
		{"and the standby behind", changes{silence, func(p *pass) { p.d.Sync = rds.Syncing }}, "a"},
		{"and the standby fails", changes{silence, func(p *pass) { p.seen["b"].status.Phase = channel.Failing }}, "a"},
		{"a planned restart", changes{restart(time.Minute)}, "a"},
		{"that cannot start", changes{restart(restartTime + time.Second)}, "b"},
		{"restored records", changes{silence, doubt}, "a"},
		{"and a forced failover", changes{silence, doubt, func(p *pass) { p.d.FailOver = rds.AnyMember }}, "b"},
		{"a stopped pair loses the primary's volume", changes{func(p *pass) {
			p.d.Sync, p.d.Servers[0].Serving, p.d.Servers[1].Serving = rds.Async, false, false
			p.machines["a"].Volume.Recreated = p.now
		}}, "b"},
	} {
		inPair(t, func(p *pass) {
			for _, change := range tt.do {
				change(p)
			}
			if p.choosePrimary(); p.d.Primary != tt.want {
				t.Errorf("%s: the primary is %s, want %s", tt.name, p.d.Primary, tt.want)
			}
		})
	}
}

func TestFailoverToADeletedReaderEnds(t *testing.T) {
	inPair(t, func(p *pass) {
		p.d.Servers = append(p.d.Servers, rds.Server{ID: "c", Member: p.id}) // a replica is on its way
		p.d.FailOver = "db-gone"
		if p.synchronize(); p.d.FailOver != "" {
			t.Error("the failover is still pending")
		}
	})
}
