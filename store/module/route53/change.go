package route53

import (
	"context"
	"time"

	"eucad/store"
)

// keptChanges is the number of an account's changes that GetChange knows.
const keptChanges = 5000

// A Change is the receipt for a change of a zone.
type Change struct {
	ID, AccountID string
	Serial        int64
	Comment       string `json:",omitempty"`
	Submitted     time.Time
	Pending       bool `json:",omitempty"` // a live host may not have it yet
}

// Changes holds the latest changes of each account.
var Changes = store.NewTable(
	store.Noun{Kind: KindChange, NotLimited: "each new change replaces the oldest"},
	func(c *Change) (id, account string) { return c.ID, c.AccountID },
	store.Column[Change]{Name: "serial", Value: func(c *Change) any { return c.Serial }},
	store.Column[Change]{Name: "pending", Value: func(c *Change) any { return c.Pending }},
)

const lastChange = "SELECT body FROM " + string(KindChange) + " WHERE account_id = ? ORDER BY serial DESC LIMIT 1"

var (
	numberedChange = Changes.Where("account_id = ? AND serial = ?")
	pendingChanges = Changes.Where("pending = 1")
)

// AddChange stores the receipt for what this transaction does to z.
func (z *Zone) AddChange(ctx context.Context, tx store.Tx, comment string) (*Change, error) {
	last, _, err := Changes.First(ctx, tx, lastChange, z.AccountID)
	if err != nil {
		return nil, err
	}
	c := Change{ID: newID("C"), AccountID: z.AccountID, Serial: last.Serial + 1, Comment: comment,
		Submitted: tx.Now(), Pending: true}
	oldest, full, err := Changes.First(ctx, tx, numberedChange, z.AccountID, c.Serial-keptChanges)
	if full {
		err = Changes.Delete(ctx, tx, oldest)
	}
	if err != nil {
		return nil, err
	}
	return &c, Changes.Add(ctx, tx, c)
}

// PendingChanges returns the changes that are not known to be on all live hosts.
func PendingChanges(ctx context.Context, r store.Reader) ([]Change, error) {
	return Changes.Query(ctx, r, pendingChanges)
}

// MarkInSync records that all live hosts have these changes. It skips those that no longer exist.
func MarkInSync(ctx context.Context, tx store.Tx, ids []string) error {
	found, err := Changes.Among(ctx, tx, ids)
	for _, id := range ids {
		if c := found[id]; c != nil && err == nil {
			c.Pending = false
			err = Changes.Put(ctx, tx, *c)
		}
	}
	return err
}
