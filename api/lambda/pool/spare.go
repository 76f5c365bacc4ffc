package pool

import (
	"log/slog"

	"eucad/api/serviceguest"
)

// Spares are each account's own, so that they count toward its quota, and a guest never changes accounts.
type spareKey struct{ account, pack string }

// A spare is a guest that waits for a function. Whoever removes it from Pool.spares owns it.
type spare struct {
	ready chan struct{} // closed once guest is set, or stays nil
	guest *serviceguest.Guest
	taken chan struct{}
}

// spareFor returns the key of the spare that suits a function, if one does. A spare is in the companion's VPC.
func spareFor(f *Function) (spareKey, bool) {
	size, _ := sizeFor(f)
	return spareKey{f.Account, f.Pack}, size == standardSize && len(f.Network.Subnets) == 0
}

// Prepare starts a spare guest for functions like f, unless there is one or it does not fit.
func (p *Pool) Prepare(f *Function) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.prepare(f)
}

func (p *Pool) prepare(f *Function) {
	key, ok := spareFor(f)
	if !ok || p.spares[key] != nil {
		return
	}
	s := &spare{ready: make(chan struct{}), taken: make(chan struct{})}
	p.spares[key] = s
	spec := f.Spec()
	spec.Extra = true
	p.spawn(func() { p.keepSpare(key, s, spec) })
}

func (p *Pool) keepSpare(key spareKey, s *spare, spec serviceguest.Spec) {
	guest, err := p.keeper.Start(p.life, spec)
	s.guest = guest
	close(s.ready)
	if err != nil {
		slog.Debug("no spare guest for functions", "account", key.account, "err", err)
	} else {
		expiry := p.clock.NewTimer(spareTime)
		defer expiry.Stop()
		select {
		case <-s.taken:
		case <-expiry.C():
		case <-guest.Outdated():
		case <-guest.Done():
		case <-p.life.Done():
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spares[key] == s {
		p.removeSpare(key)
		if guest != nil {
			guest.End("it was a spare that no function needed")
		}
	}
}

// removeSpare returns nil if there is none. p.mu is held.
func (p *Pool) removeSpare(key spareKey) *spare {
	s := p.spares[key]
	if s != nil {
		delete(p.spares, key)
		close(s.taken)
	}
	return s
}

// obtain returns a guest for a function. It waits for a spare that is still starting, which is ahead of a new guest.
func (p *Pool) obtain(f *Function, spec serviceguest.Spec) (*serviceguest.Guest, error) {
	if key, ok := spareFor(f); ok {
		p.mu.Lock()
		s := p.removeSpare(key)
		p.mu.Unlock()
		if s != nil {
			if <-s.ready; s.guest != nil && s.guest.Err() == nil {
				return s.guest, nil
			}
		}
	}
	return p.keeper.Start(p.life, spec)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
