package database

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"eucad/roles/config"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/dbcopy"
	"eucad/store/object"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
)

// SQLite is what a command line has in place of a URL to name the other engine.
const SQLite = "sqlite"

// Restore restores a backup into c.Database, which is a URL or SQLite; without it, into the engine that c.Dir uses.
// The caller holds the directory's lock, except for a dry run.
func Restore(ctx context.Context, c config.Config, from string, o backup.RestoreOptions) (backup.Restored, error) {
	if o.DryRun {
		if exists(filepath.Join(c.Dir, journalFile)) && !o.TakeOver {
			return backup.Restored{}, errors.New("a migration of the database is unfinished, and a dry run cannot " +
				"finish it: repeat eucad database migrate, or add --take-over to ignore it")
		}
	} else if err := finish(ctx, c.Dir); err != nil && !o.TakeOver { // what the journal needs may be lost
		return backup.Restored{}, fmt.Errorf("finish the migration of the database: %w; if that cannot work any "+
			"more, add --take-over", err)
	}
	recorded := config.Config{Dir: c.Dir, DatabasePasswordFile: c.DatabasePasswordFile}
	if err := recorded.ResolveDatabase(); err != nil {
		return backup.Restored{}, err
	}
	c.Database, c.DatabasePasswordFile = cmp.Or(c.Database, recorded.Database, SQLite), recorded.DatabasePasswordFile
	o.OneOfSeveral, o.ChangesEngine = recorded.Database != "", c.Database != cmp.Or(recorded.Database, SQLite)
	var err error
	switch {
	case c.Database != SQLite:
		err = intoPostgres(ctx, c, recorded, &o)
	case recorded.Database != "":
		err = outOfPostgres(ctx, recorded, &o)
	}
	if err != nil {
		return backup.Restored{}, err
	}
	done, err := backup.RestoreFrom(ctx, c.Dir, from, o, time.Now())
	if o.DryRun {
		return done, err
	}
	if err == nil {
		err = remove(c.Dir, journalFile)
	}
	if err == nil && c.Database == SQLite && recorded.Database != "" {
		err = leave(c.Dir, recorded.Database)
	}
	return done, err
}

// intoPostgres has a restore replace the content of c.Database. recorded is what the directory has used.
func intoPostgres(ctx context.Context, c, recorded config.Config, o *backup.RestoreOptions) error {
	db, err := postgres.Parse(c.Database, c.DatabasePasswordFile)
	if err != nil {
		return err
	}
	has, err := db.HasCloud(ctx)
	if err != nil {
		return err
	}
	own := c.Database == recorded.Database
	if has && !own && !o.TakeOver {
		return fmt.Errorf("the database %s holds a cloud, and %s is not one of its front ends; name an empty "+
			"database, or add --take-over to replace that cloud", db, c.Dir)
	}
	var former formerDatabase
	if !own && recorded.Database != "" {
		if former, err = findFormer(ctx, recorded); err != nil {
			return err
		}
	}
	if has && !own {
		if err := refuseAbandonedCopy(ctx, c.Dir, db); err != nil {
			return err
		}
	}
	seen, err := fenceUnless(ctx, db, o.DryRun)
	if err != nil {
		return err
	}
	if has {
		o.Export = exporter(db)
	}
	if former.db != nil {
		o.ExportFormer = func(ctx context.Context, to dbcopy.Files) error {
			_, err := dbcopy.Export(ctx, former.db, to)
			return err
		}
	}
	o.Import = func(ctx context.Context, from dbcopy.Files) error {
		id := rand.Text()
		if _, err := dbcopy.Import(ctx, from, db, seen, id); err != nil {
			return fmt.Errorf("restore into %s: %w", db, explainLeader(err))
		}
		former.retire(ctx, id)
		if err := c.RecordDatabase(); err != nil {
			return err
		}
		return remove(c.Dir, leftFile)
	}
	return nil
}

// refuseAbandonedCopy refuses a database that an unfinished migration from dir has filled. A restore would keep that
// copy's object index and KMS keys, although the directory has newer ones.
func refuseAbandonedCopy(ctx context.Context, dir string, db *postgres.Database) error {
	j, _ := readJournal(dir) // Restore has reported a damaged one, or was told to ignore it
	if j.ID == "" || !hasStore(dir) {
		return nil
	}
	election := db.Election()
	defer election.Close()
	if seen, err := election.Leader(ctx); err != nil || seen.Copied != j.ID {
		return err
	}
	return fmt.Errorf("the database %s holds the copy of an unfinished migration; drop it and create it empty", db)
}

// outOfPostgres has a restore into SQLite retire the database that the directory has used.
func outOfPostgres(ctx context.Context, recorded config.Config, o *backup.RestoreOptions) error {
	db, err := postgres.Parse(recorded.Database, recorded.DatabasePasswordFile)
	var seen postgres.Leader
	var has bool
	if err == nil {
		has, err = db.HasCloud(ctx)
	}
	switch {
	case err != nil && !o.TakeOver:
		return fmt.Errorf("%w; if the database is gone for good, add --take-over", err)
	case !has:
		return nil
	}
	switch seen, err = fenceUnless(ctx, db, o.DryRun); {
	case errors.Is(err, postgres.ErrMoved): // by an earlier attempt
		return nil
	case err != nil:
		return err
	}
	if !hasStore(recorded.Dir) { // or an earlier attempt has left one
		o.Export = exporter(db)
	}
	o.Installed = func(ctx context.Context) error { return explainLeader(db.MarkMoved(ctx, seen.Term, rand.Text())) }
	return nil
}

// fenceUnless is fence, which a dry run skips because it ends the leader's term.
func fenceUnless(ctx context.Context, db *postgres.Database, dryRun bool) (postgres.Leader, error) {
	if dryRun {
		return postgres.Leader{}, nil
	}
	return fence(ctx, db, nil)
}

func exporter(db *postgres.Database) func(context.Context, dbcopy.Files) error {
	return func(ctx context.Context, to dbcopy.Files) error {
		if _, err := dbcopy.ExportOriginal(ctx, db, to); err != nil {
			return fmt.Errorf("save what the restore would replace: %w; restore into an empty database with "+
				"--database URL instead", err)
		}
		return nil
	}
}

// TakeOver is backup.TakeOver for either engine. The caller holds the directory's lock.
func TakeOver(ctx context.Context, c config.Config) error {
	if c.Database == SQLite {
		return errors.New("--database sqlite needs a backup to restore; see eucad database migrate")
	}
	if err := Prepare(ctx, &c); err != nil {
		return err
	}
	if c.Database == "" {
		return backup.TakeOver(ctx, c.Dir)
	}
	db, err := postgres.Parse(c.Database, c.DatabasePasswordFile)
	if err != nil {
		return err
	}
	if has, err := db.HasCloud(ctx); !has {
		return cmp.Or(err, fmt.Errorf("the database %s holds no cloud", db))
	}
	_, err = fence(ctx, db, func(term *postgres.Term) error {
		records, err := schema.Open(filepath.Join(c.Dir, backup.StoreFile), store.WithPostgres(term))
		if err != nil {
			return err
		}
		err = records.Write(ctx, func(tx store.Tx) error { return tx.EndIsolation(ctx, "") })
		if err := errors.Join(err, records.Close()); err != nil {
			return err
		}
		index, err := term.Writer(postgres.Objects)
		if err != nil {
			return err
		}
		return errors.Join(object.TakeOver(index), index.Close())
	})
	return err
}
