package series

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/traffic"
)

const (
	saveEvery  = time.Minute
	applyEvery = 5 * time.Minute // less often, because it rewrites the row of each set
	maxSealed  = 60 * shards     // logs that wait for a database that fails

	// maxApplied is the number of sets after which a save begins no further shard, unless memory is short. A round over
	// more than five times as many takes longer than applyEvery, so its work in each minute stays the same.
	maxApplied = 10_000

	// briefOutage is how long a planned restart may take without leaving a gap: clients retry for so long.
	briefOutage = 10 * time.Second
)

// state is the body of series_state.
type state struct {
	Generation int64     // the last that was frozen
	Saved      time.Time // nothing that arrived before is lost, but for the gaps
	Stopped    bool      // and nothing arrived afterwards
	MarkGroups []markGroup
	Marks      map[string]mark `json:",omitempty"` // by source, as version 0.11.0 wrote them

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
	st := state{Stopped: true}
	var journal []*log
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
	s.marks = st.takeMarks()
	s.state, s.sealed, s.loaded = st, journal, true
	s.recount()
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
	s.mu.Unlock()
	if !used && !s.db.Exists() {
		return time.Time{}, nil
	}
	if err := s.load(ctx); err != nil {
		return time.Time{}, err
	}
	if crowded || clock.Since(s.cloud.Clock(), s.lastSave) >= saveEvery {
		if s.freeze(false, s.sealDue) {
			defer wake(s.CompactWanted) // also after a failure, because it frees space
		}
	}
	err := s.writeJournal(ctx)
	if err == nil {
		err = s.applySealed(ctx)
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
	s.freeze(stopping, func() bool { return false })
	return s.writeJournal(ctx)
}

// freeze ends the active generation, and copies the state that belongs to it. Like the methods below it needs s.saving,
// which also allows reading s.sealed and its logs.
//
// It returns the result of seal, which it calls while no log has newer points: a set must get all of a generation.
func (s *Store) freeze(stopping bool, seal func() bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if logs := s.logs(); slices.ContainsFunc(logs, (*log).hasActive) {
		s.state.Generation++
		for _, l := range logs {
			l.freeze(s.state.Generation)
		}
	}
	s.fresh, s.lastSave = 0, s.cloud.Clock().Now()
	s.recount()
	result, now := seal(), s.cloud.Now()
	s.unsaved = &state{Generation: s.state.Generation, Saved: now, Stopped: stopping,
		MarkGroups: s.marks.groups(now.Unix()/minute - resendMinutes)}
	return result
}

// sealDue seals the logs whose turn it is, and reports whether compaction is due. It needs s.mu.
func (s *Store) sealDue() (compact bool) {
	if s.unsaved != nil || len(s.sealed) > 0 { // the database fails, and shed drops whole logs; or this is the start
		for shard := range shards {
			s.seal(shard)
		}
		s.lastRound, s.nextShard = s.lastSave, 0
		return true
	}
	for sets, size := 0, s.size; ; s.nextShard = (s.nextShard + 1) % shards {
		roundDue := s.lastSave.Sub(s.lastRound) >= applyEvery
		if size <= s.maxMemory/2 && (sets >= s.maxApplied || s.nextShard == 0 && (compact || !roundDue)) {
			return compact
		}
		if compact = true; s.nextShard == 0 {
			s.lastRound = s.lastSave
		}
		if l := s.seal(s.nextShard); l != nil {
			sets, size = sets+len(l.sets), size-l.size()
		}
	}
}

// seal returns the log that it has sealed, or nil.
func (s *Store) seal(shard int) *log {
	l := s.open[shard]
	if s.open[shard] = nil; l != nil && len(l.ends) > 0 {
		s.sealed = append(s.sealed, l)
	}
	return l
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
	logs := s.logs()
	data := make([][]byte, len(logs)) // an open log grows meanwhile
	for i, l := range logs {
		data[i] = l.data
	}
	s.mu.Unlock()
	body, err := json.Marshal(st)
	if err != nil {
		return err
	}
	err = s.db.Write(ctx, func(tx traffic.Tx) error {
		for i, l := range logs {
			if err := l.writeJournal(tx, data[i]); err != nil {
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
	for _, l := range logs {
		l.journaled = len(l.ends)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Saved, s.unsaved = st.Saved, nil
	return nil
}

// applySealed moves the sealed logs into the sets, and writes each set once.
func (s *Store) applySealed(ctx context.Context) error {
	if len(s.sealed) == 0 {
		return nil
	}
	var batch []*update
	for shard := range shards {
		logs := slices.DeleteFunc(slices.Clone(s.sealed), func(l *log) bool { return l.shard != shard })
		for u := range updatesOf(logs) {
			if batch = append(batch, u); len(batch) == batchSize {
				if err := s.apply(ctx, batch); err != nil {
					return err
				}
				batch = nil
			}
		}
	}
	if err := s.apply(ctx, batch); err != nil {
		return err
	}
	if err := s.db.Write(ctx, func(tx traffic.Tx) error { return deleteJournal(tx, s.sealed) }); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sealed = nil
	s.recount()
	return nil
}

// updatesOf yields the sets in sealed logs of one shard, in the order of their rows' keys.
func updatesOf(logs []*log) iter.Seq[*update] {
	holders := map[setID]*log{}
	for _, l := range logs {
		for id := range l.index {
			holders[id] = l
		}
	}
	return func(yield func(*update) bool) {
		for _, id := range slices.SortedFunc(maps.Keys(holders), func(a, b setID) int { return bytes.Compare(a[:], b[:]) }) {
			if !yield(&update{Resource: holders[id].resource(id), logs: logs}) {
				return
			}
		}
	}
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
		_, err := writeUpdates(tx, batch)
		return err
	})
}

// shed drops the oldest points that cannot be stored. Alarms and scaling need the newest.
func (s *Store) shed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.sealed) > maxSealed || len(s.sealed) > 0 && s.size-s.fresh > s.maxMemory*2/3 {
		oldest := slices.MinFunc(s.sealed, func(a, b *log) int { return cmp.Compare(a.last().number, b.last().number) })
		from, to := int64(never), int64(0)
		s.sealed = slices.DeleteFunc(s.sealed, func(l *log) bool {
			if l.last().number > oldest.last().number {
				return false
			}
			for id := range l.index {
				first, last := l.addPoints(nil, id, "", 0).span()
				from, to = min(from, first), max(to, last+minute)
			}
			return true
		})
		s.state.Dropped.note(from, to)
		s.recount()
	}
}
