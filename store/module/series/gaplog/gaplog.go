// Package gaplog remembers when eucad failed to measure a resource, so that alarms know it after a restart too.
//
// Gaps are rare, and every evaluation of an alarm asks for them. So all are in memory, and the telemetry database has a
// copy with one row for each subject.
package gaplog

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"eucad/store/module/series"
	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

const (
	retention = 8 * 24 * time.Hour // alarms look back a week
	maxGaps   = 100                // of a subject; beyond that, the oldest two become one
)

// Module is the log's table.
var Module = traffic.Module{
	Name: "gaplog",
	Schemas: []string{`CREATE TABLE gaplog (
		account_id TEXT NOT NULL,
		subject TEXT NOT NULL,
		gaps TEXT NOT NULL,
		PRIMARY KEY (account_id, subject)
	) STRICT;`},
	Tables: []traffic.Table{{Name: "gaplog", Key: "account_id, subject"}},
}

// A Subject is what a gap concerns. The zero Subject is the whole cloud.
type Subject struct{ Account, Name string }

// A Log has one writer. Of may be called concurrently.
type Log struct {
	db      *traffic.DB
	unsaved map[Subject]bool

	mu   sync.Mutex
	gaps map[Subject]series.Gaps
}

// Load reads the log. It does not create the database.
func Load(ctx context.Context, db *traffic.DB) (*Log, error) {
	l := &Log{db: db, unsaved: map[Subject]bool{}, gaps: map[Subject]series.Gaps{}}
	if !db.Exists() {
		return l, nil
	}
	return l, db.Read(ctx, func(rx traffic.Rx) error {
		return rx.Each(func(r sqldb.Row) error {
			var s Subject
			var text string
			var gaps series.Gaps
			err := r.Scan(&s.Account, &s.Name, &text)
			if json.Unmarshal([]byte(text), &gaps) != nil || len(gaps) == 0 { // a damaged row may have said anything
				gaps, l.unsaved[s] = series.Gaps{{To: db.Clock().Wall()}}, true
			}
			l.gaps[s] = gaps
			return err
		}, `SELECT account_id, subject, gaps FROM gaplog`)
	})
}

// Of returns the gaps of a subject, in order.
func (l *Log) Of(s Subject) series.Gaps {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.gaps[s]
}

// Add records a gap.
func (l *Log) Add(s Subject, gap series.Gap) {
	var before, after series.Gaps
	for _, g := range l.Of(s) {
		switch {
		case g.To.Before(gap.From):
			before = append(before, g)
		case g.From.After(gap.To):
			after = append(after, g)
		default:
			gap.From = slices.MinFunc([]time.Time{g.From, gap.From}, time.Time.Compare)
			gap.To = slices.MaxFunc([]time.Time{g.To, gap.To}, time.Time.Compare)
		}
	}
	l.set(s, append(append(before, gap), after...))
}

// Fill records that the data of some time has arrived.
func (l *Log) Fill(s Subject, filled series.Gap) {
	gaps := l.Of(s)
	if gaps == nil {
		return
	}
	var rest series.Gaps
	for _, g := range gaps {
		if !g.From.Before(filled.To) || !g.To.After(filled.From) {
			rest = append(rest, g)
			continue
		}
		if g.From.Before(filled.From) {
			rest = append(rest, series.Gap{From: g.From, To: filled.From})
		}
		if g.To.After(filled.To) {
			rest = append(rest, series.Gap{From: filled.To, To: g.To})
		}
	}
	l.set(s, rest)
}

func (l *Log) set(s Subject, gaps series.Gaps) {
	if len(gaps) > maxGaps {
		gaps[1].From = gaps[0].From
		gaps = gaps[1:]
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Equal(l.gaps[s], gaps) {
		return
	}
	if l.gaps[s], l.unsaved[s] = gaps, true; gaps == nil {
		delete(l.gaps, s)
	}
}

// Save writes what has changed, and forgets the subjects that have only old gaps.
func (l *Log) Save(ctx context.Context) error {
	oldest := l.db.Clock().Wall().Add(-retention)
	for s, gaps := range l.gaps {
		if gaps[len(gaps)-1].To.Before(oldest) {
			l.set(s, nil)
		}
	}
	if len(l.unsaved) == 0 {
		return nil
	}
	err := l.db.Write(ctx, func(tx traffic.Tx) (err error) {
		for s := range l.unsaved {
			if gaps := l.gaps[s]; gaps == nil {
				err = tx.Exec(`DELETE FROM gaplog WHERE account_id = ? AND subject = ?`, s.Account, s.Name)
			} else {
				text, _ := json.Marshal(gaps) // of times
				err = tx.Exec(`INSERT INTO gaplog (account_id, subject, gaps) VALUES (?, ?, ?)
					ON CONFLICT (account_id, subject) DO UPDATE SET gaps = excluded.gaps`, s.Account, s.Name, string(text))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		l.unsaved = map[Subject]bool{}
	}
	return err
}
