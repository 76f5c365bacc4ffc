package replay

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

// reservationsEvery is the period of a live cloud's loop.
const reservationsEvery = 5 * time.Second

// reservationPass starts and ends the Capacity Reservations of a backup, and moves their slots.
func (r *run) reservationPass(ctx context.Context) pass {
	if r.opt.Backup == nil {
		return pass{}
	}
	var deadline *event
	return pass{every: reservationsEvery, kind: background, do: func() error {
		return r.db.Write(ctx, func(tx store.Tx) error {
			due, next, err := ec2.ReservationsDue(ctx, tx.Rx)
			for k := 0; err == nil && k < len(due); k++ {
				err = ec2.StepReservation(ctx, tx, due[k].ID)
			}
			if r.queue.cancel(deadline); err != nil || next.IsZero() {
				return err
			}
			deadline = r.after(max(next.Sub(tx.Now()), reservationsEvery), background, r.passes.reservations.do)
			return ec2.RepairReservations(ctx, tx, r.opt.Policy)
		})
	}}
}

// countMissingSlots adds the breaches of reservations at the end of the run to the result.
func (r *run) countMissingSlots(ctx context.Context) error {
	return r.db.Read(ctx, func(rx store.Rx) error {
		breached, err := ec2.ReservationsBreached(ctx, rx)
		for _, b := range breached {
			r.result.MissingSlots += b.Missing
		}
		return err
	})
}
