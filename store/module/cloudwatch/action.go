package cloudwatch

import (
	"context"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// An InstanceAction is an EC2 action that an alarm has started and that has no result yet.
type InstanceAction struct {
	ID         string // also its idempotency key
	Alarm      Subject
	ARN        string // the action's
	InstanceID string
	Origin     *cloud.Origin
	Created    time.Time
}

// KindAction is that of InstanceActions, for store.DB.Watch.
const KindAction store.Kind = "cloudwatch_action"

// InstanceActions holds the actions in the order in which they were started.
var InstanceActions = store.NewTable(store.Noun{Kind: KindAction, Unlisted: true},
	func(a *InstanceAction) (id, account string) { return a.ID, a.Alarm.AccountID })

// StartInstanceAction stores an action on the instance that the alarm watches.
func (a *Alarm) StartInstanceAction(ctx context.Context, tx store.Tx, arn string) error {
	return InstanceActions.Add(ctx, tx,
		InstanceAction{newID(tx.Now()), a.Subject(), arn, a.Config.Metric.InstanceID(), a.Config.Origin, tx.Now()})
}

// A Trigger asks a scaling policy of the alarm's account to act.
type Trigger struct {
	Alarm     *Alarm
	PolicyARN string
	Reading   Reading

	Refusal error // set by the Scaler: why the policy did not run
	Scaled  bool  // likewise: the policy changed its group
}

// A Reading is the data behind a metric alarm's state. Its JSON is a part of AWS's StateReasonData.
type Reading struct {
	Values    []float64 `json:"recentDatapoints"` // oldest first
	Threshold float64   `json:"threshold"`
	Time      time.Time `json:"-"` // when the period of the last value began
}

// A Scaler runs scaling policies. It gets simultaneous triggers together, because a group obeys only one of them.
type Scaler interface {
	// WouldScale reports whether Scale would change anything.
	WouldScale(context.Context, store.Rx, []*Trigger) (bool, error)
	Scale(context.Context, store.Tx, []*Trigger) error
}

// InstanceActionsDue lists all actions for a controller.
func InstanceActionsDue(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	return rx.Due(ctx, `SELECT id, account_id, 0 FROM `+string(KindAction)+` ORDER BY id`)
}

// Overtakes reports whether an earlier action on the same instance has no result yet.
func (a *InstanceAction) Overtakes(ctx context.Context, rx store.Rx) (bool, error) {
	earlier, err := InstanceActions.Query(ctx, rx, InstanceActions.Where("account_id = ? AND id < ?"),
		a.Alarm.AccountID, a.ID)
	return slices.ContainsFunc(earlier, func(e InstanceAction) bool { return e.InstanceID == a.InstanceID }), err
}
