package keeper

import (
	"net"
	"sync"
)

// An API is the listener of a front end. It is kept only on request: if the cloud has other front ends, clients and
// health checks need the refusal to turn to those.
type API struct {
	sockets Sockets

	mu   sync.Mutex
	name string
	live *net.TCPListener
}

// API returns the Store's API. Call it once.
func (s *Store) API() *API { return &API{sockets: Sockets{store: s, inode: apiNamespace}} }

// Listen returns the listener that the previous Store has kept at address, or else a new one, which is not kept yet.
func (a *API) Listen(address string) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.name = "tcp " + at.String()
	l, err := a.reuse()
	a.sockets.Sweep() // that of an earlier address
	if l == nil && err == nil {
		l, err = net.ListenTCP("tcp", at)
	}
	if err != nil {
		return nil, err
	}
	a.live = l.(*net.TCPListener)
	return listener{a.live}, nil
}

// reuse returns nil if no listener is kept. a.mu is held.
func (a *API) reuse() (net.Listener, error) {
	s := a.sockets.store
	if s == nil {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return reuseKept(s, key{apiNamespace, a.name}, net.FileListener)
}

// Keep decides whether the listener outlives this process.
func (a *API) Keep(keep bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, k := a.sockets.store, key{apiNamespace, a.name}
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !keep:
		s.drop(k.namespace, func(string, *socket) bool { return true })
	case s.sockets[k.namespace][k.name] == nil && a.live != nil:
		if f, err := duplicate(a.live); err == nil { // otherwise it is closed, because the front end stops
			s.add(k, f).user = a.live
		}
	}
}
