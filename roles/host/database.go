package host

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/store/base/clock"
	"eucad/store/base/file"
	"eucad/store/sql/postgres"
)

const (
	restartWait = 2 * time.Minute // for a migrated front end to answer again
	restartPoll = 100 * time.Millisecond
)

// MigrateDatabase moves the cloud of this host's front end to c.Database, which is a URL or database.SQLite. If the
// front end is running, it returns when that answers from the new database.
func MigrateDatabase(ctx context.Context, c config.Config, step func(string)) (report admin.DatabaseReport, err error) {
	to, err := databaseTarget(c)
	if err != nil {
		return report, err
	}
	conn, err := net.Dial("unix", filepath.Join(c.Dir, "eucad.sock"))
	if err != nil {
		lock, err := file.LockStateDir(ctx, c.Dir)
		if err != nil {
			return report, err
		}
		defer lock.Close()
		step("copying and verifying the store and the object index")
		return database.MigrateStopped(ctx, c.Dir, to)
	}
	conn.Close()
	client := admin.NewClient(c.Dir)
	before, err := client.DatabaseEngine(ctx)
	if err != nil {
		return report, err
	}
	if report, err = client.MigrateDatabase(ctx, to, step); err != nil {
		return report, err
	}
	step("restarting the front end")
	ctx, cancel := context.WithTimeout(ctx, restartWait)
	defer cancel()
	for clock.Sleep(ctx, clock.System, restartPoll) {
		if now, err := client.DatabaseEngine(ctx); err == nil && now != "" && now != before {
			return report, nil
		}
	}
	return report, fmt.Errorf("the cloud was migrated, but the front end does not answer yet (%w); see its log", ctx.Err())
}

func databaseTarget(c config.Config) (to admin.DatabaseTarget, err error) {
	if c.Database == database.SQLite {
		return to, nil
	}
	to.URL = c.Database
	if c.DatabasePasswordFile != "" { // the front end has another working directory
		if to.PasswordFile, err = filepath.Abs(c.DatabasePasswordFile); err != nil {
			return to, err
		}
	}
	_, err = postgres.Parse(to.URL, to.PasswordFile)
	return to, err
}
