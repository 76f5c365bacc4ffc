package control

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

const (
	listedTime = time.Hour   // for which a terminated instance is still listed and a posted console kept, as on EC2
	purgeEvery = time.Minute // between looks for those that need not be any more
	tokenTime  = 48 * time.Hour
	auditTime  = 90 * 24 * time.Hour
)

// listed tells since when instances are terminated, as waited does.
type listed struct {
	start  time.Time            // of the process, by what passes
	wall   time.Time            // and by the clock on the wall
	looked time.Time            // last
	seen   map[string]time.Time // by instance
}

// purge forgets what is no longer listed, now and then.
func (c *Control) purge(ctx context.Context) error {
	l := &c.listed
	if !l.looked.IsZero() && clock.Since(c.clock, l.looked) < purgeEvery {
		return nil
	}
	var all []string
	err := c.db.Read(ctx, func(rx store.Rx) (err error) {
		all, err = ec2.InstancesTerminated(ctx, rx)
		return err
	})
	if err != nil {
		return err
	}
	l.looked = c.clock.Now()
	gone := l.gone(all, l.looked)
	err = errors.Join(c.unlist(ctx, gone), c.expireConsoles(ctx), deletion.Gated(c.db, c.expireCalls)(ctx))
	if store.Unusable(err) || ctx.Err() != nil {
		return err
	}
	c.db.Troubles().Note("purging expired records", err, "run eucad check to verify the database")
	return nil
}

// unlist deletes instances that are terminated.
func (c *Control) unlist(ctx context.Context, gone []string) error {
	if len(gone) > 0 {
		slog.Debug("purging terminated instances", "count", len(gone))
	}
	return each(ctx, c.db, gone, func(id string) string { return id }, func(part []string) error {
		return c.db.Write(ctx, func(tx store.Tx) error {
			for _, id := range part {
				i, ok, err := ec2.Instances.Find(ctx, tx, id)
				if err == nil && ok && i.State == cloud.Terminated {
					err = ec2.Unlist(ctx, tx, i)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// expireCalls forgets client tokens, and drops lines of the audit trail, whose
// time is over: calls that end no instance leave them too.
func (c *Control) expireCalls(ctx context.Context) error {
	now := c.listed.notAfter(c.db.Now(), c.clock.Now())
	tokens, audit := now.Add(-tokenTime), now.Add(-auditTime)
	var some bool
	err := c.db.Read(ctx, func(rx store.Rx) (err error) {
		some, err = rx.CallsTooOld(ctx, tokens, audit)
		return err
	})
	if err != nil || !some {
		return err
	}
	return c.db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(tx.ExpireTokens(ctx, tokens), tx.ExpireAudit(ctx, audit))
	})
}

// expireConsoles forgets consoles that nobody may ask for any more.
func (c *Control) expireConsoles(ctx context.Context) error {
	then := c.listed.notAfter(c.db.Now(), c.clock.Now()).Add(-listedTime)
	var some bool
	err := c.db.Read(ctx, func(rx store.Rx) (err error) {
		some, err = ec2.ConsolesTooMany(ctx, rx, then)
		return err
	})
	if err != nil || !some {
		return err
	}
	return c.db.Write(ctx, func(tx store.Tx) error { return ec2.ExpireConsoles(ctx, tx, then) })
}

// gone returns which of all instances that are terminated were so listedTime ago.
func (l *listed) gone(all []string, now time.Time) (out []string) {
	seen := make(map[string]time.Time, len(all))
	for _, id := range all {
		at, ok := l.seen[id]
		if !ok {
			at = now
		}
		if seen[id] = at; now.Sub(at) > listedTime {
			out = append(out, id)
		}
	}
	l.seen = seen
	return out
}

// notAfter returns a time of the clock on the wall by which nothing that was
// stored since the process started looks older than it is, though that clock
// was set: now is what it says, and mono is the process's own.
func (l *listed) notAfter(now, mono time.Time) time.Time {
	if steady := l.wall.Add(mono.Sub(l.start)); steady.Before(now) {
		return steady
	}
	return now
}
