package cloudwatch

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
	"uuid"

	"eucad/store"
	"eucad/store/cloud"
)

// Retention is how long history is kept. An account that reaches QuotaHistory loses its oldest items sooner.
const Retention = 30 * 24 * time.Hour

// scanBatch is how many rows a filtered listing reads at a time.
const scanBatch = 128

// The types of history items.
const (
	ConfigurationUpdate = "ConfigurationUpdate"
	StateUpdate         = "StateUpdate"
	ActionResult        = "Action"
)

// An Object is part of one of the JSON documents that AWS defines for alarms.
type Object map[string]any

// JSON encodes o, whose numbers must be finite.
func (o Object) JSON() []byte {
	b, _ := json.Marshal(o)
	return b
}

// Timestamp formats a time for an Object.
func Timestamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000-0700") }

// A Subject identifies an alarm's history, which outlives the alarm.
type Subject struct{ AccountID, Name, Type string }

// Subject returns that of the alarm's history.
func (a *Alarm) Subject() Subject { return Subject{a.AccountID, a.Name, a.Type()} }

// An Item is one entry in an alarm's history.
type Item struct {
	ID            string
	Alarm         Subject
	Time          time.Time
	Type, Summary string
	Data          json.RawMessage
}

// KindHistory is that of items, for store.DB.Watch.
const KindHistory store.Kind = "cloudwatch_history"

var history = store.NewTable(
	store.Noun{Kind: KindHistory, Unlisted: true, Uses: []store.Use{{Kind: "'" + QuotaHistory + "'", N: "1"}}},
	func(i *Item) (id, account string) { return i.ID, i.Alarm.AccountID },
	store.Column[Item]{Name: "name", Value: func(i *Item) any { return i.Alarm.Name }})

var (
	oldestOfAccount = history.Where("account_id = ?") + " LIMIT 2" // two, to catch up with a lowered quota
	oldestItems     = history.Where("id < ?") + " LIMIT ?"
)

// newID returns IDs that sort by t, and then in the order of the calls.
func newID(t time.Time) string { return idAt(t) + "-" + uuid.NewV7().String() }

func idAt(t time.Time) string { return fmt.Sprintf("%015d", max(t.UnixMilli(), 0)) }

// afterAllIDs sorts after any ID, and as a suffix of idAt, after those of that millisecond.
const afterAllIDs = "~"

// Record adds an item to the history.
func (s Subject) Record(ctx context.Context, tx store.Tx, itemType, summary string, data Object) error {
	if err := tx.Allow(ctx, s.AccountID, QuotaHistory, 1); cloud.FaultCode(err) == limitExceeded {
		if err := deleteItems(ctx, tx, oldestOfAccount, s.AccountID); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	return history.Add(ctx, tx, Item{newID(tx.Now()), s, tx.Now(), itemType, summary, data.JSON()})
}

func deleteItems(ctx context.Context, tx store.Tx, query string, args ...any) error {
	items, err := history.Query(ctx, tx, query, args...)
	for _, item := range items {
		if err := history.Delete(ctx, tx, item); err != nil {
			return err
		}
	}
	return err
}

// OldestItem returns the oldest item of all accounts, and whether there is one.
func OldestItem(ctx context.Context, rx store.Rx) (Item, bool, error) {
	return history.First(ctx, rx.Strict(), oldestItems, afterAllIDs, 1)
}

// ExpireItems deletes one batch of the items that are older than Retention.
func ExpireItems(ctx context.Context, tx store.Tx, now time.Time) error {
	return deleteItems(ctx, tx, oldestItems, idAt(now.Add(-Retention)), scanBatch)
}

// A HistoryFilter selects items. Name, From and To are optional.
type HistoryFilter struct {
	AccountID, Name string
	From, To        time.Time
	Ascending       bool
	Match           func(*Item) bool
}

// List returns at least limit items that follow the one whose ID is after, if there are so many.
func (f *HistoryFilter) List(ctx context.Context, rx store.Rx, after string, limit int) (found []Item, _ error) {
	low, high := idAt(f.From), afterAllIDs
	if !f.To.IsZero() {
		high = idAt(f.To) + afterAllIDs
	}
	condition, args := "account_id = ?", []any{f.AccountID}
	if f.Name != "" {
		condition, args = condition+" AND name = ?", append(args, f.Name)
	}
	query, cursor := history.Where(condition+" AND id > ? AND id < ?"), &low
	if !f.Ascending {
		query, cursor = query+" DESC", &high
	}
	if after != "" {
		*cursor = after
	}
	for {
		batch, err := history.Query(ctx, rx.Strict(), query+" LIMIT ?", append(args, low, high, scanBatch)...)
		for _, item := range batch {
			if *cursor = item.ID; f.Match(&item) {
				found = append(found, item)
			}
		}
		if len(batch) < scanBatch || len(found) >= limit {
			return found, err
		}
	}
}
