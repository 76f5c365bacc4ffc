package autoscaling

import (
	"context"
	"encoding/json"
	"time"

	"eucad/store"
)

// A Refresh replaces a group's instances. It is a part of its Group until it ends.
type Refresh struct {
	ID, AccountID, Group string
	Status, Reason       string
	Started              time.Time
	Ended                time.Time       `json:",omitzero"`
	Launch               json.RawMessage `json:",omitempty"` // replaces the group's on success

	Healthy                           HealthyRange
	Warmup, CheckpointDelay, BakeTime time.Duration
	Checkpoints                       []int64 `json:",omitempty"`
	SkipMatching, AutoRollback        bool
	Protected, Standby                string   // what to do about such instances
	Alarms                            []string `json:",omitempty"`

	Progress   Progress
	Progressed time.Time // it fails if Progress does not advance for too long
	Reached    int       `json:",omitempty"` // the number of checkpoints
	Resume     time.Time `json:",omitzero"`  // after a checkpoint or baking
	Rollback   *Rollback `json:",omitempty"`
}

// Progress is that of a refresh in a group and in its warm pool.
type Progress struct{ Live, Warm Count }

// Sum returns the progress of the whole refresh.
func (p Progress) Sum() Count { return Count{p.Live.Total + p.Warm.Total, p.Live.Left + p.Warm.Left} }

// A Count says how many instances a refresh has to replace.
type Count struct{ Total, Left int64 }

// Percent returns the share that has been replaced.
func (c Count) Percent() int64 {
	if c.Total == 0 {
		return 100
	}
	return 100 * (c.Total - c.Left) / c.Total
}

// A Rollback records why and where a refresh was reversed.
type Rollback struct {
	Reason   string
	Started  time.Time
	Progress Progress
}

// Key sorts the newest refresh first.
func (r *Refresh) Key() string { return newestFirst(r.Started) + r.ID }

// Refreshes are those that have ended.
var Refreshes = store.NewTable(store.Noun{Kind: KindRefresh, NotLimited: "see PruneRefreshes"},
	func(r *Refresh) (id, account string) { return r.Key(), r.AccountID },
	store.Column[Refresh]{Name: "group_id", Value: func(r *Refresh) any { return r.Group }})

var refreshesOfGroup = Refreshes.Where("group_id = ?")

// RefreshesOf returns a group's past refreshes, the newest first.
func RefreshesOf(ctx context.Context, r store.Reader, group string) ([]Refresh, error) {
	return Refreshes.Query(ctx, r, refreshesOfGroup, group)
}

// PruneRefreshes deletes all but the newest of a group's past refreshes.
func PruneRefreshes(ctx context.Context, tx store.Tx, group string, keep int) error {
	all, err := RefreshesOf(ctx, tx, group)
	for _, r := range all[min(keep, len(all)):] {
		if err := Refreshes.Delete(ctx, tx, r); err != nil {
			return err
		}
	}
	return err
}
