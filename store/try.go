package store

import (
	"context"

	"eucad/store/cloud/charge"
)

// Try runs fn in a nested savepoint. If fn fails, its writes are rolled back and the transaction can go on.
func (tx Tx) Try(_ context.Context, fn func() error) error {
	c := tx.c
	if err := c.Exec(`SAVEPOINT try`); err != nil { // not queued: an earlier statement's error is not fn's
		return err
	}
	c.depth++
	defer func() { c.depth-- }()
	saved := c.saveMemory()
	err := fn()
	if err == nil {
		err = c.Exec(`RELEASE try`)
	}
	if err == nil || lost(err) {
		return err
	}
	c.rollBackMemory(saved)
	if undone := c.undo(`ROLLBACK TO try`, `RELEASE try`); undone != nil {
		return undone // not the Fault of fn, after which the caller would go on
	}
	return err
}

// A memoryMark is the part of a savepoint that the database does not hold.
type memoryMark struct {
	Savepoint
	changes, changed, used int
	effect                 charge.Effect
}

func (c *conn) saveMemory() memoryMark {
	m := memoryMark{Savepoint{c.depth, c.writeCount}, len(c.changes), c.changed, len(c.used), c.tally.Effect}
	for _, s := range c.states {
		s.Savepoint(m.Savepoint)
	}
	return m
}

func (c *conn) rollBackMemory(m memoryMark) {
	c.changes, c.changed, c.used = c.changes[:m.changes], m.changed, c.used[:m.used]
	c.tally.Effect = m.effect
	for _, s := range c.states {
		s.RollBack(m.Savepoint)
	}
}

// resetMemory drops what a failed batch has left in memory.
func (c *conn) resetMemory() {
	c.changes, c.changed, c.used = c.changes[:0], 0, nil
	for _, s := range c.states {
		s.Reset()
	}
}
