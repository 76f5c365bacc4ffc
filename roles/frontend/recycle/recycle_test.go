package recycle

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/module/rbin"
	"eucad/store/storetest"
)

const day = 24 * time.Hour

// A site has 100 GiB for each zone and for snapshots. Its volumes and snapshots are full.
type site struct {
	*testing.T
	*Collector
	account cloud.Account
	names   map[string]string // by ID
}

func inSite(t *testing.T, test func(*site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, names: map[string]string{}}
		db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
		s.must(err)
		defer db.Close()
		measure := func(from string, args ...any) (used, total int64, err error) {
			err = db.Read(t.Context(), func(rx store.Rx) error {
				return rx.Row(t.Context(), "SELECT COALESCE(SUM(size_gib), 0) FROM "+from, args...).Scan(&used)
			})
			return used << 30, 100 << 30, err
		}
		s.Collector = New(db, Storage{Zones: func() []string { return []string{"a", "b"} },
			Volumes: func(_ context.Context, zone, _ string) (int64, int64, error) {
				return measure("volume WHERE body ->> 'Zone' = ?", zone)
			},
			Snapshots: func() (int64, int64, error) { return measure("snapshot") }})
		s.write(func(ctx context.Context, tx store.Tx) (err error) {
			s.account, err = tx.AddAccount(ctx, "alice")
			return err
		})
		test(s)
	})
}

func (s *site) must(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func (s *site) write(fn func(context.Context, store.Tx) error) {
	s.Helper()
	s.must(s.db.Write(s.Context(), func(tx store.Tx) error { return fn(s.Context(), tx) }))
}

// recycle adds a volume, or without a zone a snapshot, and deletes it as automation does.
func (s *site) recycle(name, zone string, gib int64) {
	time.Sleep(time.Second)
	s.write(func(ctx context.Context, tx store.Tx) error {
		if zone == "" {
			v := cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: s.account.ID, State: cloud.SnapshotCompleted, SizeGiB: gib}
			s.names[v.ID] = name
			return errors.Join(ec2.Snapshots.Add(ctx, tx, v), ec2.EndSnapshot(ctx, tx, v))
		}
		v := cloud.Volume{ID: cloud.NewID("vol"), AccountID: s.account.ID, State: cloud.VolumeAvailable, Type: "gp3",
			Pool: cloud.PoolNetwork, Zone: zone, SizeGiB: gib}
		s.names[v.ID] = name
		return errors.Join(ec2.Volumes.Add(ctx, tx, v), ec2.EndVolume(ctx, tx, v))
	})
}

func (s *site) recycleByRule(name string, gib, days int64) {
	rule := rbin.Rule{ID: "r", AccountID: s.account.ID, ResourceType: rbin.Volume, RetentionDays: days}
	s.write(func(ctx context.Context, tx store.Tx) error { return rbin.Rules.Put(ctx, tx, rule) })
	s.recycle(name, "a", gib)
	s.write(func(ctx context.Context, tx store.Tx) error { return rbin.Rules.Delete(ctx, tx, rule) })
}

// after runs a pass, and checks the entries and how much of the quota for volumes they take.
func (s *site) after(d time.Duration, want string, wantGiB int64) {
	s.Helper()
	time.Sleep(d)
	s.must(s.pass(s.Context()))
	var names []string
	var used map[string]int64
	s.must(s.db.Read(s.Context(), func(rx store.Rx) (err error) {
		all, listErr := ec2.BinEntries(s.Context(), rx, ec2.BinKinds...)
		for _, e := range all {
			if !e.Purged() {
				names = append(names, s.names[e.ID])
			}
		}
		used, err = rx.Used(s.Context(), s.account.ID)
		return errors.Join(listErr, err)
	}))
	if got := strings.Join(names, " "); got != want || used["gp3-gib"] != wantGiB {
		s.Errorf("the bin has %q and takes %d GiB of quota, want %q and %d", got, used["gp3-gib"], want, wantGiB)
	}
}

// finishDeletions stands in for the volume servers.
func (s *site) finishDeletions() {
	s.write(func(ctx context.Context, tx store.Tx) error {
		return tx.Exec(ctx, "DELETE FROM volume WHERE at_work = 1")
	})
}

func TestExpiry(t *testing.T) {
	inSite(t, func(s *site) {
		s.recycle("volume", "a", 1)
		s.recycle("snapshot", "", 1)
		s.recycleByRule("short", 2, 1)
		s.recycleByRule("long", 4, 5)
		s.after(0, "volume snapshot short long", 6)
		s.after(3*day-time.Minute, "volume snapshot short long", 4)
		s.after(time.Minute, "long", 4)
		s.after(2*day, "", 0)
	})
}

func TestTimeInTheBinStandsStill(t *testing.T) {
	inSite(t, func(s *site) {
		lose := func(zones ...string) {
			s.write(func(ctx context.Context, tx store.Tx) error { return deletion.SetOutages(ctx, tx, zones) })
		}
		suspend := func(order store.Suspension) {
			s.write(func(ctx context.Context, tx store.Tx) error { return tx.SetSuspension(ctx, &s.account, order) })
		}
		s.recycle("a", "a", 1)
		s.recycle("b", "b", 1)
		time.Sleep(day)
		suspend(store.Suspended)
		s.after(9*day, "a b", 0)
		suspend(store.Resumed)
		lose("a")
		s.after(9*day, "a", 0)
		lose()
		s.after(2*day-time.Minute, "a", 0)
		s.after(time.Minute, "", 0)
	})
}

func TestEviction(t *testing.T) {
	inSite(t, func(s *site) {
		s.recycle("elsewhere", "b", 1)
		s.recycleByRule("paid", 50, 7)
		s.recycle("first", "a", 2)
		s.recycle("second", "a", 8)
		s.recycle("third", "a", 30)
		s.after(0, "elsewhere paid first second third", 50)
		s.recycle("fourth", "a", 6)
		s.after(passEvery, "elsewhere paid first third fourth", 50) // the second is enough
		s.after(passEvery, "elsewhere paid first third fourth", 50) // its deletion is under way
		s.finishDeletions()
		s.after(2*maxInterval, "elsewhere paid first third fourth", 50)
		if got := fmt.Sprint(s.db.Troubles().All()); !strings.Contains(got, "storage of a had only 4096 MiB free") {
			s.Errorf("eucad doctor shows %s", got)
		}

		s.recycle("old-snapshot", "", 50)
		s.recycle("new-snapshot", "", 45)
		s.after(maxInterval, "elsewhere paid first third fourth new-snapshot", 50)
		if s.after(day, "elsewhere paid first third fourth new-snapshot", 50); len(s.db.Troubles().All()) > 0 {
			s.Errorf("a day later, eucad doctor shows %v", s.db.Troubles().All())
		}
	})
}

func TestWarningWithoutRoomForTheSafetyNet(t *testing.T) {
	inSite(t, func(s *site) {
		free := int64(8 << 30)
		s.storage.Volumes = func(context.Context, string, string) (int64, int64, error) {
			return 100<<30 - free, 100 << 30, nil
		}
		wantWarning := func(want bool) {
			s.Helper()
			if got := fmt.Sprint(s.db.Troubles().All()); strings.Contains(got, "safety net in the volume storage of a") != want {
				s.Errorf("with %d GiB free, eucad doctor shows %s", free>>30, got)
			}
		}
		s.after(0, "", 0)
		wantWarning(true)
		s.recycle("small", "a", 1)
		s.after(maxInterval, "small", 0)
		wantWarning(true)
		free = 11 << 30
		s.after(maxInterval, "small", 0)
		wantWarning(false)
	})
}

func TestRehearsalEvictsNothing(t *testing.T) {
	inSite(t, func(s *site) {
		s.recycle("volume", "a", 100)
		s.write(func(ctx context.Context, tx store.Tx) error {
			_, err := deletion.AfterRestore(ctx, tx, true)
			return err
		})
		s.after(9*day, "volume", 0)
	})
}
