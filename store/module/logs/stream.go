package logs

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"unicode/utf8"

	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// A Stream is the events of one source.
type Stream struct {
	Name                           string
	Created, First, Last, Ingested int64
}

var errNoStream error = &cloud.Fault{Code: NotFound, Msg: "The specified log stream does not exist."}

func orNoStream(err error) error {
	if errors.Is(err, sql.ErrNoRows) {
		return errNoStream
	}
	return err
}

func (l *Log) streamID(rx traffic.Rx, name string) (id int64, err error) {
	err = rx.Row(`SELECT id FROM logs_stream WHERE group_id = ? AND name = ?`, l.ID, name).Scan(&id)
	return id, orNoStream(err)
}

// CheckStream returns a Fault if a stream does not exist.
func (l *Log) CheckStream(ctx context.Context, name string) error {
	return l.DB.Read(ctx, func(rx traffic.Rx) error {
		_, err := l.streamID(rx, name)
		return err
	})
}

// CreateStream adds an empty stream.
func (l *Log) CreateStream(ctx context.Context, name string) error {
	return l.DB.Write(ctx, func(tx traffic.Tx) error {
		id, err := l.streamID(tx.Rx, name)
		if err == nil {
			return cloud.Faultf(AlreadyExists, "The specified log stream already exists")
		} else if !errors.Is(err, errNoStream) {
			return err
		}
		if err := l.charge(tx, &streamQuota, 1); err != nil {
			return err
		}
		err = tx.Row(`INSERT INTO logs_content (group_id, account_id, arn, counter, size, ingested, changed)
			VALUES (?, ?, ?, 1, 0, 0, 0)
			ON CONFLICT (group_id) DO UPDATE SET counter = logs_content.counter + 1 RETURNING counter`,
			l.ID, l.AccountID, l.ARN).Scan(&id)
		if err != nil {
			return err
		}
		return tx.Exec(`INSERT INTO logs_stream (group_id, id, name, created, first_at, last_at, ingested, backlog, due)
			VALUES (?, ?, ?, ?, 0, 0, 0, 0, 0)`, l.ID, id, name, tx.Now().UnixMilli())
	})
}

// A StreamQuery selects a page of streams.
type StreamQuery struct {
	Prefix             string
	ByTime, Descending bool
	After              Stream // its Name and Last; the zero Stream for the first page
	Limit              int
}

// ListStreams returns a page of streams.
func (l *Log) ListStreams(ctx context.Context, q StreamQuery) (all []Stream, err error) {
	query, args := `SELECT name, created, first_at, last_at, ingested FROM logs_stream WHERE group_id = ?`, []any{l.ID}
	if q.Prefix != "" {
		query, args = query+` AND name >= ? AND name < ?`, append(args, q.Prefix, q.Prefix+string(utf8.MaxRune))
	}
	order, follows, after := "name", "name > ?", []any{q.After.Name}
	if q.ByTime {
		order, follows, after = "last_at, name", "(last_at, name) > (?, ?)", []any{q.After.Last, q.After.Name}
	}
	if q.Descending {
		order, follows = strings.Replace(order, ",", " DESC,", 1)+" DESC", strings.Replace(follows, ">", "<", 1)
	}
	if q.After.Name != "" {
		query, args = query+" AND "+follows, append(args, after...)
	}
	err = l.DB.Read(ctx, func(rx traffic.Rx) error {
		return rx.Each(func(r sqldb.Row) error {
			all = append(all, Stream{})
			s := &all[len(all)-1]
			return r.Scan(&s.Name, &s.Created, &s.First, &s.Last, &s.Ingested)
		}, query+" ORDER BY "+order+" LIMIT ?", append(args, q.Limit)...)
	})
	return all, err
}
