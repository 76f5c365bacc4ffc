package database

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"eucad/roles/config"
	"eucad/store/sql/postgres"
)

// formerTime bounds each use of a former database, which may be broken in any way.
const formerTime = leaderSilence + 10*time.Second

// A formerDatabase is the one that a directory used before a restore into another. It is often lost, so it prevents
// the restore only by having a live leader.
type formerDatabase struct {
	db   *postgres.Database // nil if there is nothing to retire
	term int64
}

func findFormer(ctx context.Context, recorded config.Config) (formerDatabase, error) {
	ctx, cancel := context.WithTimeout(ctx, formerTime)
	defer cancel()
	db, err := postgres.Parse(recorded.Database, recorded.DatabasePasswordFile)
	var seen postgres.Leader
	if err == nil {
		election := db.Election()
		defer election.Close()
		seen, err = awaitNoLeader(ctx, election)
	}
	switch {
	case errors.Is(err, errLiveLeader):
		return formerDatabase{}, err
	case err != nil:
		warnNotRetired(err)
	case seen.Term > 0 && seen.Moved == "":
		return formerDatabase{db, seen.Term}, nil
	}
	return formerDatabase{}, nil
}

// retire keeps front ends that still have the former URL from leading a second cloud. id names the restored copy.
func (f formerDatabase) retire(ctx context.Context, id string) {
	if f.db == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, formerTime)
	defer cancel()
	election := f.db.Election()
	defer election.Close()
	now, err := election.Leader(ctx)
	if err == nil && now.Copied != id { // or both URLs name one database
		err = f.db.MarkMoved(ctx, f.term, id)
	}
	if err != nil {
		warnNotRetired(err)
	}
}

func warnNotRetired(err error) {
	slog.Warn("cannot mark the former database as outdated; make sure that no front end uses it again", "err", err)
}
