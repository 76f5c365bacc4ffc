package control

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/rds/channel"
	"eucad/api/serviceguest"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
)

const (
	redialMin, redialMax = 100 * time.Millisecond, 3 * time.Second

	// upkeepEvery is how often an idle guest's clock, certificate and archive are brought up to date.
	upkeepEvery = 5 * time.Minute

	// Only a front end can renew a certificate, so it must outlast any outage of that.
	certificateLife, renewAfter = 365 * 24 * time.Hour, 30 * 24 * time.Hour
)

// A boot is one run of a guest on one node.
type boot struct {
	instance, node string
	number         uint64
}

// A report is what a session knows of its guest.
type report struct {
	status     *channel.Status // nil without a connection
	connection int             // counts them
	since      time.Time       // when the connection was made or lost
	phaseSince time.Time
	booted     time.Time // when it was found without orders
	hangs      bool      // its node has opened the port, but the supervisor does not answer
	unarchived time.Time // since when its log cannot be stored
	restoreErr error     // the archive lacks a piece that it needs
}

// A session keeps a connection to one guest. Its controller's mutex guards it.
type session struct {
	*controller
	boot    boot
	end     context.CancelFunc
	ordered chan struct{}

	report
	guest  guest
	orders *orders

	// Only its own goroutine uses these.
	certificate *tls.Certificate
	issuer      *x509.Certificate
}

func (s *session) run(ctx context.Context) {
	for delay := redialMin; ; delay = backoff.Next(delay, redialMin, redialMax) {
		g, err := s.dial(ctx, s.boot.instance)
		hangs := errors.Is(err, context.DeadlineExceeded)
		if err == nil {
			err, delay = s.serve(ctx, g), redialMin
		}
		if ctx.Err() != nil {
			return
		}
		slog.Debug("no connection to a database's guest", "instance", s.boot.instance, "err", err)
		s.mu.Lock()
		if s.status != nil {
			s.since = s.DB.Clock().Now()
		}
		s.status, s.guest, s.orders, s.hangs = nil, nil, nil, hangs
		s.mu.Unlock()
		signal(s.wake)
		if !clock.Sleep(ctx, s.DB.Clock(), delay) {
			return
		}
	}
}

// serve returns when the connection fails.
func (s *session) serve(ctx context.Context, g guest) error {
	defer g.Close()
	if err := g.setClock(ctx); err != nil {
		return err
	}
	all, ctx := errgroup.WithContext(ctx)
	changed := make(chan struct{}, 1)
	all.Go(func() error { return s.watch(ctx, g, changed) })
	all.Go(func() error { return s.instruct(ctx, g, changed) })
	all.Go(func() error { return s.transferLog(ctx, g, changed) })
	return all.Wait()
}

// watch passes each status on to the controller.
func (s *session) watch(ctx context.Context, g guest, changed chan<- struct{}) error {
	for seen := (channel.Status{}); ; {
		next, err := g.status(ctx, seen)
		if err != nil {
			return err
		}
		now := s.DB.Clock().Now()
		if next.Phase != seen.Phase {
			slog.Info("a database's server is in a new phase", "instance", s.boot.instance,
				"phase", cloud.Clip(string(next.Phase)))
		}
		s.mu.Lock()
		if s.status == nil {
			s.guest, s.since, s.hangs = g, now, false
			s.connection++
		}
		if next.Phase != seen.Phase {
			s.phaseSince = now
		}
		if next.Version == 0 {
			s.booted = now
		}
		s.status, seen = &next, next
		s.mu.Unlock()
		signal(s.wake)
		signal(changed)
	}
}

func (s *session) current() (*orders, *channel.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.orders, s.status
}

// instruct sends the desired state whenever the guest has another.
func (s *session) instruct(ctx context.Context, g guest, changed chan<- struct{}) error {
	var sent channel.Desired
	var chain string
	for upkept := s.DB.Clock().Now(); s.wait(ctx, upkeepEvery-s.elapsed(upkept), s.ordered); {
		if s.elapsed(upkept) >= upkeepEvery {
			upkept = s.DB.Clock().Now()
			if err := errors.Join(g.setClock(ctx), g.flush(ctx)); err != nil {
				return err
			}
		}
		o, status := s.current()
		if o == nil {
			continue
		}
		if chain != "" && o.chain != "" && chain != o.chain { // or the request for its next piece may wait for long
			if err := g.flush(ctx); err != nil {
				return err
			}
		}
		chain = cmp.Or(o.chain, chain)
		signal(changed)
		d := o.desired
		if err := s.certify(ctx, &d, o.names); err != nil {
			return err
		}
		refused := status.Version > sent.Version && d.Version > sent.Version
		if d.Echo = d.Digest(); d.Echo == sent.Echo && d.TLSCert == sent.TLSCert && !refused {
			continue
		}
		if d.Role == channel.Stopped && sent.Role == channel.Primary {
			s.refresh(ctx)
		}
		if err := g.apply(ctx, d); err != nil {
			return err
		}
		sent = d
	}
	return nil
}

// certify gives d a certificate. Its key is stored nowhere, so each front end issues its own.
func (s *session) certify(ctx context.Context, d *channel.Desired, names []string) error {
	if s.Guests.Simulated || len(names) == 0 {
		return nil
	}
	ca, err := serviceguest.Authority(ctx, s.DB)
	if err != nil {
		return err
	}
	if c := s.certificate; c == nil || !slices.Equal(c.Leaf.DNSNames, names) || !ca.Cert.Equal(s.issuer) ||
		time.Since(c.Leaf.NotBefore) > renewAfter {
		if s.certificate, err = s.Certify(ca, names, certificateLife); err != nil {
			return err
		}
		s.issuer = ca.Cert
	}
	key, err := x509.MarshalPKCS8PrivateKey(s.certificate.PrivateKey)
	d.TLSCert = string(authority.PEM(s.certificate.Leaf, ca.Cert))
	d.TLSKey = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	return err
}
