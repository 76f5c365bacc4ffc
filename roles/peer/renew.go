package peer

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"eucad/roles/loop"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/cloud/authority"
)

const (
	// renewLook bounds how long Run sleeps at once: timers stand still while a
	// host is suspended, the life of its certificate does not. The clock may also be set.
	renewLook = 10 * time.Second

	renewRetryMin = 10 * time.Second
	renewRetryMax = 10 * time.Minute
)

// Run renews the certificate whenever that is due, and tries again until it works, also when it has expired
// meanwhile. renew is Client.Renew, or for a front end Authority.RenewOwn.
func (c *Credentials) Run(ctx context.Context, renew func(context.Context, RenewRequest) (Issued, error)) error {
	at, wait := c.renewAt(), renewRetryMin
	for ctx.Err() == nil {
		if !c.due(at) {
			wait = renewRetryMin
			select {
			case <-time.After(min(time.Until(at), renewLook)):
			case <-c.wake:
			case <-ctx.Done():
			}
			continue
		}
		if err := c.Renew(ctx, renew); err == nil {
			at = c.renewAt()
			slog.Info("certificate renewed", "host", c.id.String(), "until", c.Certificate().NotAfter)
		} else if ctx.Err() == nil {
			left := time.Until(c.Certificate().NotAfter).Round(time.Second)
			slog.Warn("certificate not renewed", "host", c.id.String(), "left", left, "err", err)
		}
		if c.due(at) { // also after a success, if this host's clock is wrong
			loop.Pause(ctx, clock.System, wait)
			wait = backoff.Next(wait, renewRetryMin, renewRetryMax)
		}
	}
	return nil
}

// due reports whether the certificate has reached its renewal time, is from a CA that was replaced, or is not yet
// valid because it was issued while a clock was ahead.
func (c *Credentials) due(at time.Time) bool {
	now, ca := time.Now(), c.authorities().newest()
	return !now.Before(at) || now.Before(c.Certificate().NotBefore) ||
		ca.Equal(c.replaced.Load()) || c.Welcome().OutgoingCA == authority.Fingerprint(ca)
}

// renewAt is just after half of the certificate's life, not at the same moment
// on all hosts of a cloud that started together.
func (c *Credentials) renewAt() time.Time {
	leaf := c.Certificate()
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	return leaf.NotBefore.Add(life/2 + rand.N(life/20+1))
}

// Renew renews the certificate once.
func (c *Credentials) Renew(ctx context.Context, renew func(context.Context, RenewRequest) (Issued, error)) error {
	csr, err := newCSR(c.key)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	is, err := renew(ctx, RenewRequest{Certificate: c.Certificate().Raw, CSR: csr})
	if err != nil {
		return err
	}
	return c.update(is)
}
