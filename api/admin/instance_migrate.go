package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A LiveMigration is the state of an instance's latest live migration, whoever started it.
type LiveMigration struct {
	State   string    `json:"state"`
	Text    string    `json:"text"`              // continues a sentence that begins with the instance
	Percent int64     `json:"percent,omitempty"` // of its memory that was sent
	At      time.Time `json:"at"`
}

// The states of a LiveMigration.
const (
	MigrationRunning   = "migrating"
	MigrationCompleted = "completed"
	MigrationFailed    = "failed"
)

// isReplaced is why a disposable guest is not migrated.
const isReplaced = "it is a service guest, which is replaced instead"

// migrateInstance answers POST /instances/{id}/migrate. Without the parameter to, the policy chooses the node.
// GET /instances/{id} has the progress and the outcome.
func (s *Server) migrateInstance(r *http.Request) (Instance, error) {
	ctx, to := audited(r, "MigrateInstance"), r.FormValue("to")
	return s.changeInstance(ctx, r.PathValue("id"), func(tx store.Tx, i *cloud.Instance) error {
		if i.Disposable() {
			return cloud.Faultf("OperationNotPermitted", "%s cannot be live-migrated: %s.", i.ID, isReplaced)
		}
		if to != "" {
			if _, err := findNode(ctx, tx.Rx, to); err != nil {
				return err
			}
		}
		refusal, err := ec2.MigrateInstance(ctx, tx, i, to, s.Policy)
		if err == nil && refusal != "" {
			err = cloud.Faultf("OperationNotPermitted", "%s cannot be live-migrated: %s.", i.ID, refusal)
		}
		return err
	})
}

// lastMigration returns nil if there was none. It reads only the store, so the outcome survives a takeover.
func lastMigration(ctx context.Context, rx store.Rx, i *cloud.Instance) (*LiveMigration, error) {
	if to := i.Next(); to != "" {
		return &LiveMigration{State: MigrationRunning, Text: "is live-migrating from " + i.Node + " to " + to,
			Percent: i.PercentSent(), At: i.Relocation.Since}, nil
	}
	history, err := ec2.History(ctx, rx, i.ID)
	for _, e := range slices.Backward(history) {
		switch e.Kind {
		case cloud.EventMoved:
			return &LiveMigration{State: MigrationCompleted, Text: "moved " + e.Text, At: e.At}, nil
		case cloud.EventMigrationFailed:
			return &LiveMigration{State: MigrationFailed, Text: "could not be live-migrated " + e.Text, At: e.At}, nil
		case cloud.EventMigration, cloud.EventConsolidation:
			return &LiveMigration{State: MigrationFailed, At: e.At,
				Text: "stopped or lost its node during the live migration " + e.Text}, nil
		}
	}
	return nil, err
}
