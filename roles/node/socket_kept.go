package node

import (
	"maps"
	"net"
	"os"
	"slices"

	"eucad/hyper"
)

// A SocketKeeper keeps sockets open while eucad restarts; see keeper.Store.
type SocketKeeper interface {
	ListenUnix(path string, create func(path string) (*net.UnixListener, error)) (net.Listener, error)
	UnixPaths() []string
	RemoveUnix(path string)
}

// unkept is the SocketKeeper of a host that has no keeper.
type unkept struct{}

func (unkept) UnixPaths() []string    { return nil }
func (unkept) RemoveUnix(path string) { os.Remove(path) }

func (unkept) ListenUnix(path string, create func(string) (*net.UnixListener, error)) (net.Listener, error) {
	os.Remove(path) // of an eucad that died
	return create(path)
}

// resume serves the inherited sockets of a running machine. It calls neither the hypervisor nor a volume server.
func (s *sockets) resume(m *hyper.Machine) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.inherited[m.ID]) == 0 {
		return
	}
	for _, d := range slices.Concat(m.Disks, m.Leaving) {
		if d.Path = s.path(m.ID, d.ID); s.all[d.Path] == nil && slices.Contains(s.inherited[m.ID], d.Path) {
			_, _ = s.add(m, d) // the machine's worker tries again, and reports the error
		}
	}
}

// heirs returns the machines that have inherited sockets.
func (s *sockets) heirs() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.inherited))
}

// resumeDisks ends the stall of running guests after a restart, without waiting for a worker to reach each of them.
// a.mu is held.
func (a *Agent) resumeDisks() {
	for _, id := range a.sockets.heirs() {
		m := a.machines[id]
		if m != nil && m.known.State == hyper.Running && !m.want.Ended && m.want.From == "" && !m.outran() {
			a.sockets.resume(&m.want.Machine)
		}
	}
}

// removeDeadSockets removes those of guests that have ended while eucad was down. No worker may run yet.
func (a *Agent) removeDeadSockets() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range a.sockets.heirs() {
		if m := a.machines[id]; !isAlive(a.others[id]) && (m == nil || !m.alive()) {
			a.sockets.keep(id, nil)
		}
	}
}
