package ec2

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/sql/rowjson"
)

// Bounds of an instance's history.
const (
	eventsMax    = 100      // older ones go
	eventTextMax = 1 << 10  // bytes of an event's text
	historyMax   = 64 << 10 // bytes of all events; older ones go
)

// Note adds events to the history of instance id. One that is there already
// (of this kind and text, for this start) is not added again: reports repeat.
// The change feed does not tell of it.
func Note(ctx context.Context, tx store.Tx, id string, events ...cloud.Event) error {
	text, added, err := historyWith(ctx, tx, id, events)
	if err != nil || !added {
		return err
	}
	return tx.Exec(ctx, `UPDATE instance SET history = ? WHERE id = ?`, text, id)
}

// historyWith returns the text of an instance's history with those of the events that are new, and whether any is.
func historyWith(
	ctx context.Context, tx store.Tx, id string, events []cloud.Event,
) (text string, added bool, err error) {
	text, all, err := readHistory(ctx, tx.Rx, id)
	if err != nil {
		return "", false, err
	}
	had := len(all)
	for _, e := range events {
		if len(e.Text) > eventTextMax {
			e.Text = strings.ToValidUTF8(e.Text[:eventTextMax], "")
		}
		if !known(all, e) {
			all = append(all, e)
		}
	}
	if text, err = appendHistory(text, all[had:]); err != nil {
		return "", false, fmt.Errorf("write history of %s: %w", id, err)
	}
	return text, len(all) > had, nil
}

func known(all []cloud.Event, e cloud.Event) bool {
	if e.Kind == cloud.EventMigration || e.Kind == cloud.EventMoved { // an instance can take the same route again
		return false
	}
	for _, o := range slices.Backward(all) {
		if e.Kind == cloud.EventMigrationFailed && (o.Kind == cloud.EventMigration ||
			o.Kind == cloud.EventConsolidation || o.Kind == cloud.EventMoved) {
			break // earlier failures belong to another migration
		}
		if o.Kind == e.Kind && o.Boot == e.Boot && o.Text == e.Text {
			return true
		}
	}
	return false
}

// History returns the events of instance id, oldest first.
func History(ctx context.Context, rx store.Rx, id string) ([]cloud.Event, error) {
	_, all, err := readHistory(ctx, rx, id)
	return all, err
}

// readHistory returns the stored text of a history, which has a line for each event, and the events.
func readHistory(ctx context.Context, rx store.Rx, id string) (text string, all []cloud.Event, err error) {
	err = rx.Row(ctx, `SELECT history FROM instance WHERE id = ?`, id).Scan(&text)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil, nil
	}
	if err != nil {
		return "", nil, err
	}
	for line := range strings.Lines(text) {
		var e cloud.Event
		if err := rowjson.Unmarshal([]byte(line), &e); err != nil {
			return "", nil, fmt.Errorf("read history of %s: %w", id, err)
		}
		all = append(all, e)
	}
	return text, all, nil
}

// appendHistory adds events to the text of a history, and drops the oldest ones that have no room.
func appendHistory(text string, events []cloud.Event) (string, error) {
	lines := append(make([]byte, 0, len(text)+512*len(events)), text...)
	for n := range events {
		line, err := rowjson.Append(lines, &events[n])
		if err != nil {
			return "", err
		}
		lines = append(line, '\n')
	}
	text = string(lines)
	for n := strings.Count(text, "\n"); n > eventsMax || len(text) > historyMax; n-- {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text, nil
}
