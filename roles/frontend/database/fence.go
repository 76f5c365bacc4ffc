package database

import (
	"context"
	"errors"
	"fmt"
	"time"

	"eucad/store/base/clock"
	"eucad/store/sql/postgres"
)

const (
	// leaderSilence is how long a leader must have sent no heartbeat to count as dead, as for a takeover.
	leaderSilence = 10 * time.Second
	leaderPoll    = 250 * time.Millisecond

	restoreHolder = "eucad restore"
)

var errLiveLeader = errors.New("stop eucad on all front ends first")

// fence waits until db is known to have no live leader, and ends every earlier term. It calls fn, unless that is nil,
// in a term of its own. The result is the leader row, which changes if a front end leads after that.
func fence(ctx context.Context, db *postgres.Database, fn func(*postgres.Term) error) (postgres.Leader, error) {
	election := db.Election()
	defer election.Close()
	seen, err := awaitNoLeader(ctx, election)
	if err != nil || seen.Term == 0 {
		return seen, err
	}
	term, err := election.TakeOver(ctx, seen, restoreHolder, "")
	if err != nil {
		return seen, explainLeader(err)
	}
	if fn != nil {
		err = fn(term)
	}
	if err := errors.Join(err, election.Resign(ctx, term)); err != nil {
		return seen, err
	}
	if seen, err = election.Leader(ctx); err == nil && seen.Term != term.Number {
		err = explainLeader(postgres.ErrNotElected)
	}
	return seen, err
}

func awaitNoLeader(ctx context.Context, election *postgres.Election) (postgres.Leader, error) {
	first, err := election.Leader(ctx)
	if err != nil || first.Holder == "" || first.Moved != "" {
		return first, err
	}
	for range leaderSilence / leaderPoll {
		if !clock.Sleep(ctx, clock.System, leaderPoll) {
			return first, ctx.Err()
		}
		now, err := election.Leader(ctx)
		switch {
		case err != nil || now.Holder == "":
			return now, err
		case now != first:
			return now, fmt.Errorf("the front end %s leads this cloud; %w", now.Holder, errLiveLeader)
		}
	}
	return first, nil
}

func explainLeader(err error) error {
	if errors.Is(err, postgres.ErrNotElected) {
		return errors.New("a front end has taken the lead meanwhile; stop eucad on all front ends, and try again")
	}
	return err
}
