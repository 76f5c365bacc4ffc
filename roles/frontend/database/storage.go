package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"eucad/roles/config"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/identity"
	"eucad/store/postgres"
	"eucad/store/schema"
)

// AcceptStorage is identity.FrontEnd.Accept on either engine. The caller holds the directory's lock.
func AcceptStorage(ctx context.Context, c config.Config, which string) error {
	if err := Prepare(ctx, &c); err != nil {
		return err
	}
	accept := func(term *postgres.Term) error {
		records, err := schema.Open(backup.Databases(c.Dir).Store, store.WithPostgres(term))
		if err != nil {
			return err
		}
		return errors.Join(identity.FrontEnd{Dir: c.Dir, Term: term}.Accept(ctx, records, which), records.Close())
	}
	if c.Database == "" {
		if !hasStore(c.Dir) {
			return fmt.Errorf("there is no front end in %s; specify its state directory with --dir", c.Dir)
		}
		return accept(nil)
	}
	db, err := postgres.Parse(c.Database, c.DatabasePasswordFile)
	if err != nil {
		return err
	}
	if has, err := db.HasCloud(ctx); !has {
		return cmp.Or(err, fmt.Errorf("the database %s holds no cloud", db))
	}
	seen, err := fence(ctx, db, accept)
	if err == nil && seen.Term == 0 {
		err = fmt.Errorf("no front end has used the database %s yet; start eucad once", db)
	}
	return err
}
