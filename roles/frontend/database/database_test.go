package database_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/backuptest"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/traffic"
)

const zone = "test-1a"

// A rig is a simulated cloud with one host, in virtual time, and an empty database.
type rig struct {
	t        *testing.T
	cloud    *sim.Cloud
	dir, url string
	account  string
	image    string
	objects  map[string][]byte
	chunks   []string // in both traffic databases; each holds chunkContent
}

func withRig(t *testing.T, test func(t *testing.T, r *rig)) {
	t.Parallel()
	url := pgtest.URL(t)
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, dir: t.TempDir(), url: url, objects: map[string][]byte{}}
		o := sim.Options{Config: config.Default(), Zones: []string{zone}}
		o.Config.Dir, o.Config.Region, o.Config.BackupEvery = r.dir, "test-1", 0
		r.cloud = sim.New(o)
		defer func() { r.must(r.cloud.Close()) }()
		node := sim.Node("host", zone, cloud.Capacity{CPUs: 64, MemoryMiB: 1 << 20, DiskGiB: 1000}, o.Config.Overcommit)
		_, err := r.cloud.AddHosts(t.Context(), sim.HostOptions{Node: node})
		r.must(errors.Join(err, r.cloud.Start(t.Context())))
		r.account, err = r.cloud.AddAccount(t.Context(), "alice")
		r.must(err)
		image, _, err := r.cloud.AddImage(t.Context(), r.account, "image", 1)
		r.must(err)
		r.image = image.ID
		r.s3("PUT", "/bucket", nil)
		r.grow()
		test(t, r)
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) refused(err error, want string) {
	r.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		r.t.Fatalf("got %v, want %q", err, want)
	}
}

func (r *rig) serve(q *http.Request, err error) *httptest.ResponseRecorder {
	r.t.Helper()
	r.must(err)
	w := httptest.NewRecorder()
	r.cloud.API().ServeHTTP(w, q)
	return w
}

func (r *rig) ok(w *httptest.ResponseRecorder) []byte {
	r.t.Helper()
	if w.Code >= 300 {
		r.t.Fatalf("%d %s", w.Code, w.Body)
	}
	return w.Body.Bytes()
}

func (r *rig) tryEC2(form string) *httptest.ResponseRecorder {
	return r.serve(r.cloud.Request(r.t.Context(), r.account, "Action="+form))
}

func (r *rig) tryS3(method, path string, body []byte, headers ...string) *httptest.ResponseRecorder {
	return r.serve(r.cloud.RESTRequest(r.t.Context(), r.account, "s3", method, path, body, headers...))
}

func (r *rig) s3(method, path string, body []byte, headers ...string) []byte {
	r.t.Helper()
	return r.ok(r.tryS3(method, path, body, headers...))
}

// grow launches an instance, and writes a small, a large and an encrypted object, and a chunk.
func (r *rig) grow() {
	r.t.Helper()
	r.ok(r.tryEC2("RunInstances&MinCount=1&MaxCount=1&UserData=c2VjcmV0&ImageId=" + r.image))
	for _, o := range []struct {
		size    int
		headers []string
	}{{10, nil}, {100_000, nil}, {20_000, []string{"X-Amz-Server-Side-Encryption", "aws:kms"}}} {
		data, path := make([]byte, o.size), fmt.Sprint("/bucket/", len(r.objects))
		rand.NewChaCha8([32]byte{byte(len(r.objects))}).Read(data)
		r.s3("PUT", path, data, o.headers...)
		r.objects[path] = data
	}
	r.addChunk()
	time.Sleep(5 * time.Second)
}

var requestID = regexp.MustCompile(`<requestId>[^<]*`)

// state reads every object, and returns what the API and the hypervisor say.
func (r *rig) state() string {
	r.t.Helper()
	for path, want := range r.objects {
		if !bytes.Equal(r.s3("GET", path, nil), want) {
			r.t.Errorf("%s has changed", path)
		}
	}
	r.wantChunks(traffic.Messages, len(r.chunks))
	r.wantChunks(traffic.Telemetry, len(r.chunks))
	out := r.s3("GET", "/bucket", nil)
	for _, kind := range []string{"Instances", "Volumes", "Images", "Snapshots", "NetworkInterfaces", "SecurityGroups"} {
		out = append(out, requestID.ReplaceAll(r.ok(r.tryEC2("Describe"+kind)), nil)...)
	}
	machines, err := r.cloud.Host("host").Driver.List(r.t.Context())
	r.must(err)
	for _, m := range machines {
		out = fmt.Append(out, m.ID, m.State, m.Boot)
	}
	return string(out)
}

func (r *rig) wantState(want string) {
	r.t.Helper()
	if got := r.state(); got != want {
		r.t.Fatalf("the cloud has changed:\n got %s\nwant %s", got, want)
	}
}

// tryMigrate asks the running front end to migrate.
func (r *rig) tryMigrate(url string) error {
	r.t.Helper()
	body, _ := json.Marshal(admin.DatabaseTarget{URL: url})
	w := httptest.NewRecorder()
	r.cloud.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest("POST", "/database/migrate", bytes.NewReader(body)))
	if !strings.Contains(w.Body.String(), `"report"`) {
		return errors.New(w.Body.String())
	}
	return nil
}

func (r *rig) migrate(url string) {
	r.t.Helper()
	r.must(r.tryMigrate(url))
	for _, w := range []*httptest.ResponseRecorder{r.tryEC2("CreateKeyPair&KeyName=late"),
		r.tryS3("PUT", "/bucket/late", []byte("lost"))} {
		if w.Code != http.StatusServiceUnavailable {
			r.t.Errorf("a write to the outdated copy: %d %s", w.Code, w.Body)
		}
	}
	for _, db := range r.traffic() {
		r.refused(db.Write(r.t.Context(), func(traffic.Tx) error { return nil }), "Unavailable")
	}
	if err := r.cloud.Wait(r.t.Context()); !errors.Is(err, config.ErrRestart) {
		r.t.Fatalf("the front end ended with %v", err)
	}
	r.restart(url)
}

// restart starts the front end as roles.Run does, and checks which database it uses.
func (r *rig) restart(url string) {
	r.t.Helper()
	r.must(r.cloud.FollowMigration(r.t.Context()))
	r.must(r.cloud.Start(r.t.Context()))
	time.Sleep(5 * time.Second)
	db, err := database.Find(config.Config{Dir: r.dir})
	_, missing := os.Stat(backup.Databases(r.dir).Store)
	if err != nil || (db == nil) != (url == "") || (missing == nil) != (url == "") {
		r.t.Fatalf("want the database %q; got %v, %v, and of SQLite: %v", url, db, err, missing)
	}
}

func (r *rig) database() *postgres.Database {
	db, err := postgres.Parse(r.url, "")
	r.must(err)
	return db
}

func (r *rig) sql(in postgres.Schema, text string) {
	r.t.Helper()
	c, err := r.database().Connect(r.t.Context(), in)
	r.must(err)
	r.must(errors.Join(c.Script(text), c.Close()))
}

// check returns what eucad check finds in the databases.
func (r *rig) check() (found []store.Problem) {
	r.t.Helper()
	db, err := database.Find(config.Config{Dir: r.dir})
	r.must(err)
	found, err = backup.CheckAll(r.t.Context(), r.dir, db)
	r.must(err)
	return found
}

func (r *rig) epoch() (epoch uint64) {
	r.must(r.cloud.Write(r.t.Context(), func(ctx context.Context, tx store.Tx) (err error) {
		epoch, err = tx.Epoch(ctx)
		return err
	}))
	return epoch
}

func TestThereAndBack(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		for _, url := range []string{r.url, ""} {
			want, epoch := r.state(), r.epoch()
			r.migrate(url)
			r.wantState(want)
			if r.epoch() <= epoch {
				t.Errorf("the epoch is still %d", epoch)
			}
			r.refused(r.tryMigrate(url), "already in")
			r.grow()
			if found := r.check(); len(found) > 0 {
				t.Errorf("check after the migration to %q: %v", url, found)
			}
		}
		if n := strings.Count(r.state(), "<name>running<"); n != 3 {
			t.Errorf("%d instances are running, want 3", n)
		}

		moved, _ := filepath.Glob(filepath.Join(r.dir, "moved-*", backup.StoreFile))
		_, err := schema.Open(moved[0])
		r.refused(err, "moved-to-postgresql")
		r.refused(r.tryMigrate(r.url), "has moved to SQLite")
		_, err = backup.Make(t.Context(), r.dir, r.database(), time.Now())
		r.refused(err, "has moved to SQLite")
		c := config.Config{Dir: r.dir, Database: r.url}
		if err := database.Prepare(t.Context(), &c); err != nil || c.Database != "" {
			t.Errorf("a leftover --database gives %q, %v", c.Database, err)
		}
	})
}

func TestRefusalsLeaveTheCloudWorking(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		setVersion := func(version string) {
			r.must(r.cloud.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
				return ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "other", Zone: zone, Version: version})
			}))
		}
		setVersion("0.9.0")
		r.refused(r.tryMigrate(r.url), "other (0.9.0)")
		setVersion(config.Version)

		r.sql(postgres.Control, `CREATE SCHEMA eucad_store; CREATE TABLE eucad_store.account (id text)`)
		r.refused(r.tryMigrate(r.url), "already holds a cloud")

		// This makes the copy fail, after the writers have paused.
		r.sql(postgres.Control, `DROP SCHEMA eucad_store CASCADE; CREATE SCHEMA eucad; CREATE TABLE eucad.fence (x int)`)
		r.refused(r.tryMigrate(r.url), "continues on its old database")
		r.grow()
		r.refused(database.Prepare(t.Context(), &config.Config{Dir: r.dir, Database: r.url}), "eucad database migrate")

		r.sql(postgres.Control, `DROP SCHEMA eucad CASCADE`)
		want := r.state()
		r.migrate(r.url)
		r.wantState(want)

		r.must(r.cloud.Stop())
		r.sql(postgres.Control, `DROP SCHEMA eucad, eucad_store, eucad_objects CASCADE`)
		r.refused(r.cloud.Start(t.Context()), "is empty, but")
	})
}

// A migration that ends before its commit leaves the source valid, and one that ends right after it the target.
// TestMigrationCrashPoints in scripts/model kills a process at every step.
func TestInterruptedMigration(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		for _, to := range []struct{ from, url string }{{"", r.url}, {r.url, ""}} {
			for _, commit := range []bool{false, true} {
				want := r.state()
				r.must(r.cloud.Stop())
				var m *database.Migration
				var err error
				if to.url == "" {
					m, err = database.ToSQLite(r.dir, pgtest.Term(t, r.database()), "")
				} else {
					m, err = database.ToPostgres(t.Context(), r.dir, admin.DatabaseTarget{URL: to.url})
				}
				r.must(err)
				_, err = m.Copy(t.Context())
				r.must(err)
				valid := to.from
				if commit {
					valid = to.url
					r.must(m.Commit(t.Context()))
					db, err := database.Find(config.Config{Dir: r.dir})
					if err == nil {
						_, err = backup.Make(t.Context(), r.dir, db, time.Now())
					}
					if err == nil {
						t.Error("the outdated copy was backed up")
					}
				}
				r.restart(valid)
				r.wantState(want)
				r.grow()
			}
		}
	})
}

func TestBackupCheckAndRestoreOnPostgres(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.migrate(r.url)
		r.grow()
		full, err := backup.MakeFull(t.Context(), r.dir, backup.Options{To: t.TempDir(), Database: r.database()},
			nil, time.Now())
		r.must(err)
		restore := func(into string) error {
			_, err := database.Restore(t.Context(), config.Config{Dir: r.dir, Database: into}, full.Path,
				backup.RestoreOptions{Rewind: true})
			return err
		}
		r.addChunk()
		r.s3("DELETE", "/bucket/1", nil)
		delete(r.objects, "/bucket/1")
		r.s3("PUT", "/bucket/newer", []byte("newer"))
		r.objects["/bucket/newer"] = []byte("newer")
		r.ok(r.tryEC2("CreateKeyPair&KeyName=newer"))
		r.must(r.cloud.Stop())

		r.sql(postgres.Store, `DELETE FROM vpc WHERE account_id = '`+r.account+`'`)
		if found := fmt.Sprint(r.check()); !strings.Contains(found, "vpc-") {
			t.Errorf("check finds %s in a cloud that has lost a VPC", found)
		}

		leader := pgtest.Term(t, r.database())
		election := r.database().Election()
		defer election.Close()
		beat := time.AfterFunc(time.Second, func() { election.Beat(t.Context(), leader, false) })
		defer beat.Stop()
		r.refused(restore(""), "stop eucad on all front ends")

		writer, err := leader.Writer(postgres.Store)
		r.must(err)
		defer writer.Close()
		for _, into := range []struct{ flag, url string }{{"", r.url}, {database.SQLite, ""}} {
			r.must(restore(into.flag))
			if err := writer.Exec(`DELETE FROM tag`); err == nil {
				t.Error("the silent leader can still write")
			}
			r.restart(into.url)
			r.must(errors.Join(r.cloud.Write(t.Context(), backuptest.Confirm), r.cloud.Stop()))
			r.restart(into.url)
			if state := r.state(); strings.Count(state, "<name>running<") != 2 {
				t.Errorf("after the restore into %q: %s", into.flag, state)
			}
			if keys := r.ok(r.tryEC2("DescribeKeyPairs")); bytes.Contains(keys, []byte("newer")) {
				t.Error("the store is not the backup's")
			}
			if found := r.check(); len(found) > 0 {
				t.Errorf("check after the restore into %q: %v", into.flag, found)
			}
			r.must(r.cloud.Stop())
		}
		if _, err := election.TakeOver(t.Context(), leaderOf(r, election), "late", ""); !errors.Is(err, postgres.ErrMoved) {
			t.Errorf("a takeover of the retired database: %v", err)
		}
	})
}

func TestRestoreIntoAnotherDatabase(t *testing.T) {
	other := pgtest.URL(t)
	withRig(t, func(t *testing.T, r *rig) {
		r.must(r.cloud.Stop())
		name := filepath.Join(r.dir, "name")
		r.must(os.WriteFile(name, []byte("a"), 0o600))
		path, err := backup.Make(t.Context(), r.dir, nil, time.Now())
		r.must(errors.Join(err, os.WriteFile(name, []byte("b"), 0o600)))
		restore := func(into string) error {
			_, err := database.Restore(t.Context(), config.Config{Dir: r.dir, Database: into}, path,
				backup.RestoreOptions{TakeOver: true})
			return err
		}

		m, err := database.ToPostgres(t.Context(), r.dir, admin.DatabaseTarget{URL: r.url})
		r.must(err)
		_, err = m.Copy(t.Context())
		r.must(err)
		r.refused(restore(r.url), "unfinished migration")
		r.must(m.Commit(t.Context()))

		// Another URL of the same database must not retire it.
		r.must(restore(strings.Replace(r.url, "postgres://", "postgresql://", 1)))
		election := r.database().Election()
		defer election.Close()
		leader := pgtest.Term(t, r.database())
		beat := time.AfterFunc(time.Second, func() { election.Beat(t.Context(), leader, false) })
		defer beat.Stop()
		r.refused(restore(other), "stop eucad on all front ends")

		r.must(restore(other))
		if _, err := election.TakeOver(t.Context(), leaderOf(r, election), "late", ""); !errors.Is(err, postgres.ErrMoved) {
			t.Errorf("a takeover of the former database: %v", err)
		}

		r.url = other
		r.sql(postgres.Objects, `DROP TABLE hold`) // a backup without content needs none
		_, err = backup.Make(t.Context(), r.dir, r.database(), time.Now())
		r.must(err)

		r.sql(postgres.Control, `DROP SCHEMA eucad, eucad_store, eucad_objects CASCADE`)
		r.must(restore(database.SQLite))
		if got, _ := os.ReadFile(name); string(got) != "b" {
			t.Errorf("the host b is now named %q", got)
		}
	})
}

func leaderOf(r *rig, e *postgres.Election) postgres.Leader {
	l, err := e.Leader(r.t.Context())
	r.must(err)
	return l
}
