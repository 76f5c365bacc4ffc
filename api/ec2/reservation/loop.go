package reservation

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// Controller starts and ends reservations, moves their slots, and reports breaches to eucad doctor.
func Controller(e *action.Env) service.Controller {
	k := &keeper{Server: Server{Env: e}}
	return service.Controller{Name: "capacity reservations", On: []store.Kind{ec2.KindCapacityReservation},
		Every: 5 * time.Second, Due: k.due, Step: k.step, Suspended: service.Continue, InDoubt: service.Continue}
}

// allSlots is the item for repair, which weighs all accounts' reservations against each other.
var allSlots = store.Due{ID: "the reserved slots"}

// A keeper remembers its last repair, and does not repeat it until the store changes.
type keeper struct {
	Server
	rev      uint64
	breached atomic.Bool
}

func (k *keeper) due(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	due, next, err := ec2.ReservationsDue(ctx, rx)
	if !next.IsZero() || k.breached.Load() { // its rest also ends the sleep until the next date
		due = append(due, allSlots)
	}
	return due, err
}

func (k *keeper) step(ctx context.Context, item store.Due) error {
	if item != allSlots {
		return k.DB.Write(ctx, func(tx store.Tx) error { return step(ctx, tx, item.ID) })
	}
	rev := k.DB.Rev()
	if rev == k.rev {
		return nil
	}
	if err := k.repair(ctx); err != nil {
		return err
	}
	k.rev = rev
	return nil
}

// step advances a reservation. The end of a Capacity Block terminates instances, so it waits for paused deletions.
func step(ctx context.Context, tx store.Tx, id string) error {
	r, _, err := ec2.CapacityReservations.Find(ctx, tx, id)
	if err != nil {
		return err
	}
	if r.Block && r.Ongoing() && r.End.UnixMilli() <= tx.Now().UnixMilli() {
		if paused, err := deletion.Paused(ctx, tx.Rx); paused {
			return err
		}
	}
	return ec2.StepReservation(deletion.Exempt(ctx), tx, id)
}

// repair moves slots, and reports the reservations that still lack some.
func (k *keeper) repair(ctx context.Context) error {
	var breached []cloud.CapacityReservation
	err := k.DB.Write(ctx, func(tx store.Tx) error { return ec2.RepairReservations(ctx, tx, k.policy()) })
	if err != nil {
		return err
	}
	err = k.DB.Read(ctx, func(rx store.Rx) (err error) {
		breached, err = ec2.ReservationsBreached(ctx, rx)
		return err
	})
	if err != nil {
		return err
	}
	k.breached.Store(len(breached) > 0)
	problems := map[string]error{}
	for _, r := range breached {
		problems[r.ID] = fmt.Errorf("%d of the %d %s slots that account %s has reserved in %s are missing: %s",
			r.Missing, r.Count, r.Type, r.AccountID, r.Zone, r.Cause)
	}
	k.DB.Troubles().Among("the Capacity Reservation ", problems,
		"bring a node of the zone back into service, add one, or stop other instances; the slots then return")
	return nil
}
