package database_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
	"eucad/store/traffic"
)

// chunkContent is too large for the object index to hold it.
func chunkContent() []byte {
	data := make([]byte, 100_000)
	rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func (r *rig) traffic() map[traffic.Name]*traffic.DB {
	f := r.cloud.FrontEnd()
	return map[traffic.Name]*traffic.DB{traffic.Messages: f.Messages, traffic.Telemetry: f.Telemetry}
}

func (r *rig) addChunk() {
	r.t.Helper()
	c := traffic.NewChunk(chunkContent())
	for _, db := range r.traffic() {
		r.must(db.Write(r.t.Context(), func(tx traffic.Tx) error { return tx.PutChunk(r.account, c) }))
	}
	r.chunks = append(r.chunks, c.ID)
	time.Sleep(time.Second)
}

// wantChunks checks that a database has the first n chunks, and no others.
func (r *rig) wantChunks(name traffic.Name, n int) {
	r.t.Helper()
	db := r.traffic()[name]
	r.must(db.Read(r.t.Context(), func(rx traffic.Rx) error {
		got, err := traffic.Column[string](rx, `SELECT id FROM traffic_chunk ORDER BY id`)
		if want := slices.Sorted(slices.Values(r.chunks[:n])); err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("%s has the chunks %v, want %v", name, got, want)
		}
		return err
	}))
	for _, id := range r.chunks[:n] {
		if got, err := db.ReadChunk(r.t.Context(), id); !bytes.Equal(got, chunkContent()) {
			r.t.Fatalf("a chunk of %s has changed: %v", name, err)
		}
	}
}

func (r *rig) backUpFully() (string, error) {
	db, err := database.Find(config.Config{Dir: r.dir})
	r.must(err)
	out, err := backup.MakeFull(r.t.Context(), r.dir, backup.Options{To: r.t.TempDir(), Database: db}, nil,
		time.Now())
	return out.Path, err
}

// restore returns what became of each traffic database.
func (r *rig) restore(dir, path string) string {
	r.t.Helper()
	done, err := database.Restore(r.t.Context(), config.Config{Dir: dir}, path,
		backup.RestoreOptions{KeyFile: filepath.Join(r.dir, backup.KeyFile)})
	r.must(err)
	var all []string
	for _, t := range done.Traffic {
		switch {
		case t.Kept:
			all = append(all, "kept")
		case t.InBackup:
			all = append(all, "restored")
		default:
			all = append(all, "empty")
		}
	}
	return strings.Join(all, " ")
}

func (r *rig) contains(got any, want string) {
	r.t.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, want) {
		r.t.Fatalf("got %s, want %q", text, want)
	}
}

func TestLostTelemetry(t *testing.T) {
	for name, tt := range map[string]struct {
		postgres bool
		lose     func(r *rig, file string)
		want     string
	}{
		"deleted": {false, func(r *rig, file string) { r.must(os.Remove(file)) }, "is missing"},
		"overwritten": {false, func(r *rig, file string) { r.must(os.WriteFile(file, chunkContent(), 0)) },
			"is damaged"},
		"dropped": {true, func(r *rig, _ string) { r.sql(postgres.Control, `DROP SCHEMA eucad_telemetry CASCADE`) },
			"is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				url, file := "", filepath.Join(r.dir, traffic.Telemetry.File())
				if tt.postgres {
					url = r.url
					r.migrate(url)
				}
				accept := func() error { return database.AcceptStorage(t.Context(), config.Config{Dir: r.dir}, "telemetry") }
				full, err := r.backUpFully()
				r.addChunk()
				r.must(errors.Join(err, r.cloud.Stop()))
				r.refused(accept(), "to give it up")
				tt.lose(r, file)

				r.restart(url)
				r.ok(r.tryEC2("RunInstances&MinCount=1&MaxCount=1&ImageId=" + r.image))
				r.wantChunks(traffic.Messages, 2)
				_, err = r.cloud.FrontEnd().Telemetry.ReadChunk(t.Context(), r.chunks[0])
				r.refused(err, "The cloud's telemetry database "+tt.want)
				r.contains(r.cloud.FrontEnd().DB().Troubles().All(), "eucad storage accept telemetry")
				r.contains(r.check(), "eucad storage accept telemetry")
				partial, err := r.backUpFully()
				r.refused(err, "the telemetry database")
				r.contains(partial, ".backup")

				r.must(r.cloud.Stop())
				r.contains(r.restore(r.dir, full), "kept restored")
				r.restart(url)
				r.wantChunks(traffic.Messages, 2)
				r.wantChunks(traffic.Telemetry, 1)

				r.must(r.cloud.Stop())
				tt.lose(r, file)
				r.must(accept())
				r.restart(url)
				r.wantChunks(traffic.Telemetry, 0)
			})
		})
	}
}

func TestRestoreChoosesTraffic(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		hourly, err := backup.Make(t.Context(), r.dir, nil, time.Now())
		r.must(err)
		r.addChunk()
		full, err := r.backUpFully()
		r.must(err)
		r.addChunk()
		r.must(r.cloud.Stop())

		newHost := t.TempDir()
		r.contains(r.restore(newHost, hourly), "empty empty")
		r.contains(r.restore(newHost, full), "restored restored")
		archived, err1 := schema.Telemetry().Archived(newHost)
		found, err2 := backup.CheckAll(t.Context(), newHost, nil)
		if r.must(errors.Join(err1, err2)); len(archived) != 2 || len(found) > 0 {
			t.Errorf("the new host has %d chunks, want 2, and the problems %v", len(archived), found)
		}

		_, err = database.Restore(t.Context(), config.Config{Dir: r.dir}, hourly, backup.RestoreOptions{})
		r.refused(err, "nothing was changed")
		r.restart("")
		r.state()

		r.must(errors.Join(r.cloud.Stop(), os.Remove(backup.Databases(r.dir).Index)))
		r.contains(r.restore(r.dir, full), "kept kept")
		r.contains(r.check(), "the object store lacks 1 chunks")
	})
}

func TestDamagedSchemaLeavesTheRestReadable(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.must(r.cloud.Stop())
		_, err := database.MigrateStopped(t.Context(), r.dir, admin.DatabaseTarget{URL: r.url})
		r.must(err)
		r.restart(r.url)
		r.state()
		r.sql(postgres.Messages, `DROP TABLE traffic_use`)
		if found := r.check(); len(found) != 1 || !strings.Contains(found[0].Text, "the messages database") {
			t.Errorf("check finds %v", found)
		}
		r.refused(r.tryMigrate(""), "copy the messages database")
		r.addChunk()
	})
}

func TestAccountDeletionEmptiesTraffic(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.must(r.cloud.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			account, _, err := store.Accounts.Find(ctx, tx, r.account)
			return errors.Join(err, tx.CloseAccount(ctx, &account))
		}))
		time.Sleep(3 * time.Minute)
		r.must(r.cloud.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			account, found, err := store.Accounts.Find(ctx, tx, r.account)
			if found {
				t.Errorf("the account is still %s: %s", account.State, account.Late)
			}
			return err
		}))
		for name, db := range r.traffic() {
			r.wantChunks(name, 0)
			if _, err := db.ReadChunk(t.Context(), r.chunks[0]); !errors.Is(err, traffic.ErrChunkLost) {
				t.Errorf("read a chunk of %s: %v", name, err)
			}
		}
	})
}
