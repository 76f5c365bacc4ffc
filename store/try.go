package store

import "context"

// Try runs fn in a nested savepoint. If fn fails, its writes are rolled back and the transaction can go on.
func (tx Tx) Try(_ context.Context, fn func() error) error {
	c := tx.c
	wrote, changes, changed, used, claims := c.wrote, len(c.changes), c.changed, len(c.used), len(c.pools.claims)
	if err := c.Exec(`SAVEPOINT try`); err != nil { // not queued: an earlier statement's error is not fn's
		return err
	}
	// A failure that wrote nothing keeps the cached nodes: a full cloud refuses many attempts.
	c.wrote = false
	defer func() {
		if c.fleet != nil && wrote { // they include what the transaction wrote before
			c.fleet.own = true
		}
		c.wrote = true
	}()
	err := fn()
	if err == nil {
		err = c.Exec(`RELEASE try`)
	}
	if err == nil || lost(err) {
		return err
	}
	if c.wrote {
		c.changes, c.changed, c.used = c.changes[:changes], changed, c.used[:used]
		c.fleet = nil
		kept := c.pools.claims[:claims]
		c.pools.claims = c.pools.claims[claims:]
		c.pools.rollBack()
		c.pools.claims = kept
	}
	if undone := c.undo(`ROLLBACK TO try`, `RELEASE try`); undone != nil {
		return undone // not the Fault of fn, after which the caller would go on
	}
	return err
}
