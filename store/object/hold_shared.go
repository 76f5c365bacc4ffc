package object

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"time"

	"eucad/store/base/clock"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
)

// With PostgreSQL a backup may run on any host, so it holds deletions with a row. Unlike a lock, the
// row survives a failover of the database. It expires by the database's clock if the backup dies.
const (
	holdExpiry = `now() + interval '5 minutes'`
	holdRenew  = 20 * time.Second

	// holdRelease is how long a cancelled backup tries to release its hold. Without a synchronous standby,
	// a commit never returns.
	holdRelease = 5 * time.Second
)

var errHoldExpired = errors.New("the hold on deletions expired because the database was unreachable, so content " +
	"may have been deleted meanwhile; try again")

// A sharedHold is a row of the table hold, and what renews it.
type sharedHold struct {
	id      string
	c       *postgres.Conn
	stop    func()
	stopped chan struct{}
}

// HoldShared is Hold for an index in PostgreSQL. Closing the result returns an error if the hold
// was not in force all the time.
func HoldShared(ctx context.Context, db *postgres.Database) (io.Closer, error) {
	life, abandon := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() { time.AfterFunc(holdRelease, abandon) })
	c, err := db.Connect(life, postgres.Objects)
	if err != nil {
		return nil, err
	}
	h := &sharedHold{id: rand.Text(), c: c, stopped: make(chan struct{})}
	err = c.Exec(`DELETE FROM hold WHERE expires <= now()`)
	if err == nil {
		err = c.Exec(`INSERT INTO hold (id, expires) VALUES (?, `+holdExpiry+`)`, h.id)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("hold deletions: %w", err), c.Close())
	}
	ctx, h.stop = context.WithCancel(ctx)
	go func() {
		defer close(h.stopped)
		for clock.Sleep(ctx, clock.System, holdRenew) {
			// A failure is retried. An expired hold stays expired, and Close reports it.
			_ = c.Exec(`UPDATE hold SET expires = `+holdExpiry+` WHERE id = ? AND expires > now()`, h.id)
		}
	}()
	return h, nil
}

// Close releases the hold.
func (h *sharedHold) Close() error {
	h.stop()
	<-h.stopped
	defer h.c.Close()
	var valid bool
	check := func() error { return h.c.Row(`SELECT expires > now() FROM hold WHERE id = ?`, h.id).Scan(&valid) }
	err := check()
	if postgres.Unavailable(err) { // the connection may be from before a failover
		err = check()
	}
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return fmt.Errorf("confirm the hold on deletions: %w", err)
	}
	_ = h.c.Exec(`DELETE FROM hold WHERE id = ?`, h.id) // or it expires
	if !valid {
		return errHoldExpired
	}
	return nil
}

// heldShared reports whether a backup on any host holds deletions.
func (s *Store) heldShared() (held bool, err error) {
	err = s.view(s.life, func(c sqldb.Conn) error {
		return c.Row(`SELECT EXISTS (SELECT 1 FROM hold WHERE expires > now())`).Scan(&held)
	})
	return held, err
}
