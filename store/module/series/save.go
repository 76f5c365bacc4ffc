package series

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

const (
	saveEvery  = time.Minute
	applyEvery = 5 * time.Minute // less often, because it rewrites the row of each set
	maxFrozen  = 60              // generations that wait for a database that fails

	// briefOutage is how long a planned restart may take without leaving a gap: clients retry for so long.
	briefOutage = 10 * time.Second
)

// state is the body of series_state.
type state struct {
	Generation int64     // the last that was frozen
	Saved      time.Time // nothing that arrived before is lost, but for the gaps
	Stopped    bool      // and nothing arrived afterwards
	Marks      map[string]mark

	Outages Gaps // of the front end
	Refused Gaps // Put failed
	Dropped Gaps // resources' points did not fit into memory, or were too old to be resent
}

// load reads what the previous front end left, unless that was done.
func (s *Store) load(ctx context.Context) (err error) {
	s.loading.Lock()
	defer s.loading.Unlock()
	if s.loaded {
		return nil
	}
	st := state{Stopped: true, Marks: map[string]mark{}}
	var journal []*generation
	if s.db.Exists() {
		err = s.db.Read(ctx, func(rx traffic.Rx) (err error) {
			journal, err = readJournal(rx, &st)
			return err
		})
	}
	if err == nil && st.Saved.IsZero() { // the cloud is new, upgraded, or restored without its metrics
		st.Saved, err = s.founded(ctx)
	}
	if err != nil {
		return fmt.Errorf("load the metrics' journal: %w", err)
	}
	if !st.Stopped || s.started.Sub(st.Saved) > briefOutage {
		st.Outages.note(st.Saved.Unix(), s.started.Unix()+1)
		st.Dropped.note(st.Saved.Unix(), s.started.Unix()-hour)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	st.Refused, st.Dropped = union(st.Refused, s.state.Refused), union(st.Dropped, s.state.Dropped)
	s.state, s.frozen, s.loaded = st, journal, true
	return nil
}

// founded returns when the oldest account was created.
func (s *Store) founded(ctx context.Context) (time.Time, error) {
	oldest := s.started
	err := s.cloud.Read(ctx, func(rx store.Rx) error {
		accounts, err := store.Accounts.All(ctx, rx)
		for _, a := range accounts {
			if !a.Created.IsZero() && a.Created.Before(oldest) {
				oldest = a.Created
			}
		}
		return err
	})
	return oldest, err
}

func readJournal(rx traffic.Rx, st *state) (journal []*generation, err error) {
	var body string
	var checksum int64
	switch err = rx.Row(`SELECT body, checksum FROM series_state`).Scan(&body, &checksum); {
	case errors.Is(err, sql.ErrNoRows):
		return nil, nil
	case err != nil:
	case traffic.Intact(checksum, []byte(body)):
		err = json.Unmarshal([]byte(body), st)
	default: // all the past then counts as a gap
		slog.Error("the record of gaps in metrics is damaged")
		err = rx.Row(lastGeneration).Scan(&st.Generation)
	}
	if err != nil {
		return nil, err
	}
	err = rx.Each(func(r sqldb.Row) error {
		var number int64
		var data []byte
		if err := r.Scan(&number, &data, &checksum); err != nil {
			return err
		}
		if len(journal) == 0 || journal[len(journal)-1].number != number {
			g := newGeneration()
			g.number, g.journaled, journal = number, true, append(journal, g)
		}
		err := errDamaged
		if traffic.Intact(checksum, data) {
			err = journal[len(journal)-1].decodePart(data)
		}
		if err != nil {
			slog.Error("recent metrics of resources are lost", "err", err)
			st.Dropped.note(st.Saved.Unix()-resendMinutes*minute, st.Saved.Unix())
		}
		return nil
	}, `SELECT generation, data, checksum FROM series_journal ORDER BY generation`)
	return journal, err
}

// Saved returns a time before which all that was reported is durable.
func (s *Store) Saved(ctx context.Context) (time.Time, error) {
	err := s.load(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Saved, err
}

// Save stores the points that are in memory, if that is due. It returns when to call it again, or the zero time while
// the cloud has no metrics.
func (s *Store) Save(ctx context.Context) (time.Time, error) {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	used, crowded := s.used, s.crowded()
	apply := s.memory() >= s.maxMemory/3 || clock.Since(s.cloud.Clock(), s.lastApply) >= applyEvery
	s.mu.Unlock()
	if !used && !s.db.Exists() {
		return time.Time{}, nil
	}
	if err := s.load(ctx); err != nil {
		return time.Time{}, err
	}
	if crowded || clock.Since(s.cloud.Clock(), s.lastSave) >= saveEvery {
		s.freeze(false)
		if apply {
			defer wake(s.CompactWanted) // also after a failure, because it frees space
		}
	}
	err := s.writeJournal(ctx)
	if err == nil && apply {
		if err = s.applyJournal(ctx); err == nil {
			s.lastApply = s.lastSave
		}
	}
	if err != nil && ctx.Err() == nil {
		s.shed()
	}
	return s.cloud.Now().Add(saveEvery - clock.Since(s.cloud.Clock(), s.lastSave)), err
}

// Stop makes the points in memory durable. It leaves them in the journal, so that a handover is quick.
func (s *Store) Stop(ctx context.Context) error { return s.flush(ctx, true) }

// Flush is Stop for a caller that may continue.
func (s *Store) Flush(ctx context.Context) error { return s.flush(ctx, false) }

func (s *Store) flush(ctx context.Context, stopping bool) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	used := s.used
	s.mu.Unlock()
	if !used && !s.db.Exists() {
		return nil
	}
	if err := s.load(ctx); err != nil {
		return err
	}
	s.freeze(stopping)
	return s.writeJournal(ctx)
}

// freeze ends the active generation, and copies the state that belongs to it. Like the methods below it needs s.saving,
// which also allows reading s.frozen.
func (s *Store) freeze(stopping bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.active.buffers) > 0 {
		s.state.Generation++
		s.active.number = s.state.Generation
		s.frozen, s.active = append(s.frozen, s.active), newGeneration()
	}
	now := s.cloud.Now()
	maps.DeleteFunc(s.state.Marks, func(_ string, m mark) bool { return m.Newest < now.Unix()/minute-resendMinutes })
	s.unsaved = &state{Generation: s.state.Generation, Saved: now, Stopped: stopping, Marks: maps.Clone(s.state.Marks)}
	s.lastSave = s.cloud.Clock().Now()
}

func (s *Store) writeJournal(ctx context.Context) error {
	st := s.unsaved
	if st == nil {
		return nil
	}
	// Find a full database before the work of encoding, which each retry would repeat.
	if err := s.db.Write(ctx, traffic.Tx.CheckSpace); err != nil {
		return err
	}
	s.mu.Lock()
	st.Outages, st.Refused, st.Dropped = s.state.Outages, s.state.Refused, s.state.Dropped
	s.mu.Unlock()
	body, err := json.Marshal(st)
	if err != nil {
		return err
	}
	var rows [][]any
	for _, g := range s.frozen {
		if !g.journaled {
			for part, data := range g.encodeParts() {
				rows = append(rows, []any{g.number, part, data, traffic.Checksum(data)})
			}
		}
	}
	err = s.db.Write(ctx, func(tx traffic.Tx) error {
		for _, row := range rows {
			err := tx.Exec(`INSERT INTO series_journal (generation, part, data, checksum) VALUES (?, ?, ?, ?)
				ON CONFLICT DO NOTHING`, row...)
			if err != nil {
				return err
			}
		}
		return tx.Exec(`INSERT INTO series_state (id, body, checksum) VALUES (1, ?, ?)
			ON CONFLICT (id) DO UPDATE SET body = excluded.body, checksum = excluded.checksum`,
			string(body), traffic.Checksum(body))
	})
	if err != nil {
		return err
	}
	for _, g := range s.frozen {
		g.journaled = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Saved, s.unsaved = st.Saved, nil
	return nil
}

// applyJournal moves all frozen generations into the sets, and writes each set once.
func (s *Store) applyJournal(ctx context.Context) error {
	if len(s.frozen) == 0 {
		return nil
	}
	for batch := range batches(s.frozen...) {
		if err := s.apply(ctx, batch); err != nil {
			return err
		}
	}
	err := s.db.Write(ctx, func(tx traffic.Tx) error {
		return tx.Exec(`DELETE FROM series_journal WHERE generation <= ?`, s.frozen[len(s.frozen)-1].number)
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = nil
	return nil
}

// apply writes updates, but not those of deleted accounts, whose rows may have been removed already.
func (s *Store) apply(ctx context.Context, batch []*update) error {
	owners := map[string]bool{}
	for _, u := range batch {
		owners[u.account] = true
	}
	var accounts map[string]*cloud.Account
	err := s.cloud.Read(ctx, func(rx store.Rx) (err error) {
		accounts, err = store.Accounts.Among(ctx, rx, slices.Collect(maps.Keys(owners)))
		return err
	})
	if err != nil {
		return err
	}
	batch = slices.DeleteFunc(batch, func(u *update) bool {
		return accounts[u.account] == nil || accounts[u.account].State != cloud.AccountActive
	})
	return s.db.Write(ctx, func(tx traffic.Tx) error {
		_, err := writeUpdates(tx, batch, s.frozen...)
		return err
	})
}

// shed drops the oldest points that cannot be stored. Alarms and scaling need the newest.
func (s *Store) shed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.frozen) > maxFrozen || len(s.frozen) > 0 && s.memory()-s.active.size > s.maxMemory*2/3 {
		from, to := int64(never), int64(0)
		for _, b := range s.frozen[0].buffers {
			first, last := s.frozen[0].points(b, "").span()
			from, to = min(from, first), max(to, last+minute)
		}
		s.state.Dropped.note(from, to)
		s.frozen = slices.Delete(s.frozen, 0, 1)
	}
}
