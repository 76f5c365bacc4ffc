package rescue

import (
	"context"

	"eucad/store"
	"eucad/store/module/ec2"
)

// Every is the time between passes.
const Every = rescueEvery

// Once runs one pass, for a caller that drives virtual time and does not call Run.
func (r *Rescuer) Once(ctx context.Context) error { return r.rescue(ctx) }

// Lose records that a node is unreachable, as Heard does, but logs no error: the caller has caused the failure.
func (r *Rescuer) Lose(ctx context.Context, name string) error {
	return r.db.Write(ctx, func(tx store.Tx) error {
		n, ok, err := ec2.Nodes.Find(ctx, tx, name)
		if err != nil || !ok || n.Lost {
			return err
		}
		n.Lost = true
		if err := ec2.Nodes.Put(ctx, tx, n); err != nil {
			return err
		}
		return NoteHeard(ctx, tx, name, false)
	})
}
