// Package keeper keeps listening sockets open while eucad restarts. The kernel then queues requests instead of refusing
// them, and the next eucad answers them at once, without waiting for a retransmission.
//
// A Store passes a duplicate of each socket to the keeper, a small process that outlives eucad and never reads from
// them. The next Store fetches them, and then replaces the keeper with one of its own binary. It also replaces a keeper
// that dies. A host without sockets has no keeper.
//
// systemd's file descriptor store would do the same, but not every host has systemd, and before version 254 it drops
// the sockets between a stop and a start.
package keeper

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/base/trouble"
)

// Dir has the keeper's control socket. Like the routers, it belongs to the host rather than to a state directory.
const Dir = "/run/eucad-sockets"

// A Store has the sockets that outlive this process. A nil Store opens sockets and keeps none.
type Store struct {
	path     string
	troubles *trouble.List
	added    chan struct{}
	stop     context.CancelFunc
	running  sync.WaitGroup

	mu      sync.Mutex
	sockets map[uint64]map[string]*socket // by namespace and name
	keeper  *client                       // nil if none runs
}

type socket struct {
	file *os.File
	user syscall.Conn // the duplicate that a server got; nil before that
}

func (s *socket) inUse() bool {
	return s.user != nil && control(s.user, func(int) error { return nil }) == nil
}

// Open returns a Store with the sockets of the previous one. A host may have only one at a time.
func Open(dir string, troubles *trouble.List) (*Store, error) {
	s, err := fetch(dir)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s.troubles, s.stop = troubles, stop
	s.running.Go(func() { s.supervise(ctx) })
	return s, nil
}

func fetch(dir string) (*Store, error) {
	var host unix.Stat_t // network namespaces count as separate hosts
	if err := unix.Stat("/proc/self/ns/net", &host); err != nil {
		return nil, fmt.Errorf("identify the network namespace: %w", err)
	}
	s := &Store{path: filepath.Join(dir, fmt.Sprint(host.Ino)), added: make(chan struct{}, 1),
		sockets: map[uint64]map[string]*socket{}}
	var err error
	s.keeper, err = connect(s.path, func(k key, f *os.File) { s.add(k, f) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.ECONNREFUSED) {
		slog.Warn("cannot fetch sockets from their keeper; requests that waited for this restart are lost", "err", err)
	}
	return s, nil
}

// Remove ends the host's keeper, and closes its sockets. No Store may be open.
func Remove(dir string) error {
	s, err := fetch(dir)
	if err != nil {
		return err
	}
	s.retain(nil)
	_ = os.Remove(dir) // unless other hosts share it
	return nil
}

// Close leaves the sockets to the keeper.
func (s *Store) Close() error {
	if s == nil {
		return nil
	}
	s.stop()
	s.running.Wait()
	if !s.releaseProgram() && !s.keeper.sync() {
		s.replaceKeeper()
	}
	s.keeper.close()
	var errs []error
	for _, byName := range s.sockets {
		for _, socket := range byName {
			errs = append(errs, socket.file.Close())
		}
	}
	return errors.Join(errs...)
}

// releaseProgram changes to a keeper that lets a script overwrite the binary of a stopped eucad. That one takes as much
// memory as the binary is large, so it is not used while eucad runs.
func (s *Store) releaseProgram() (ok bool) {
	if len(s.sockets) == 0 {
		return false
	}
	defer os.Remove(s.path + ".new")
	next, err := start(s.path+".new", copiedProgram)
	return err == nil && s.handOver(next) == nil
}

// Retain closes the unused sockets of all namespaces but those given. They would keep a deleted namespace alive.
// It leaves the API and the Unix sockets to their owners.
func (s *Store) Retain(namespaces ...Sockets) {
	if s == nil {
		return
	}
	wanted := map[uint64]bool{unixNamespace: true, apiNamespace: true}
	for _, n := range namespaces {
		wanted[n.inode] = true
	}
	s.retain(wanted)
}

func (s *Store) retain(wanted map[uint64]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for inode := range s.sockets {
		if !wanted[inode] {
			s.sweep(inode)
		}
	}
	s.endIdleKeeper()
}

// add takes ownership of f. s.mu is held.
func (s *Store) add(k key, f *os.File) *socket {
	if s.sockets[k.namespace] == nil {
		s.sockets[k.namespace] = map[string]*socket{}
	}
	added := &socket{file: f}
	s.sockets[k.namespace][k.name] = added
	s.keeper.send(message{opKeep, k, f})
	select {
	case s.added <- struct{}{}:
	default:
	}
	return added
}

// sweep closes a namespace's unused sockets, and returns when their addresses are free. s.mu is held.
func (s *Store) sweep(namespace uint64) {
	s.drop(namespace, func(_ string, kept *socket) bool { return !kept.inUse() })
}

// drop stops keeping some of a namespace's sockets. s.mu is held.
func (s *Store) drop(namespace uint64, unwanted func(name string, kept *socket) bool) {
	byName := s.sockets[namespace]
	before := len(byName)
	for name, socket := range byName {
		if unwanted(name, socket) {
			socket.file.Close()
			delete(byName, name)
			s.keeper.send(message{op: opDrop, key: key{namespace, name}})
		}
	}
	if len(byName) == 0 {
		delete(s.sockets, namespace)
	}
	if len(byName) < before {
		s.keeper.sync()
		s.endIdleKeeper()
	}
}

// endIdleKeeper ends the keeper if it has nothing to keep. s.mu is held.
func (s *Store) endIdleKeeper() {
	if len(s.sockets) == 0 {
		s.keeper.kill()
		s.keeper.close()
		s.keeper = nil
		os.Remove(s.path)
	}
}

// supervise sees that a keeper of this binary runs while there are sockets, until ctx ends.
func (s *Store) supervise(ctx context.Context) {
	var pause time.Duration
	s.mu.Lock()
	if s.keeper != nil { // the requests that wait come first
		pause = time.Second
	}
	s.mu.Unlock()
	for clock.Sleep(ctx, clock.System, pause) {
		changed, ok := s.replaceKeeper()
		if !ok {
			pause = backoff.Next(pause, time.Second, time.Minute)
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
		pause = 10 * time.Millisecond
	}
}

// replaceKeeper starts a keeper if one is needed. If it succeeds, the channel says when to call it again.
func (s *Store) replaceKeeper() (changed <-chan struct{}, ok bool) {
	s.mu.Lock()
	needed := len(s.sockets) > 0
	s.mu.Unlock()
	changed = s.added
	var err error
	if needed {
		var next *client
		if next, err = start(s.path+".new", ownProgram); err == nil {
			changed, err = next.gone, s.handOver(next)
		}
		os.Remove(s.path + ".new")
	}
	s.troubles.Note("the keeper of sockets", err,
		"check free memory and space in /run; until then, API, DNS and metadata requests fail while eucad restarts")
	return changed, err == nil
}

// handOver ends the present keeper only when the next one has all sockets, so eucad may die at any step.
func (s *Store) handOver(next *client) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for namespace, byName := range s.sockets {
		for name, socket := range byName {
			next.send(message{opKeep, key{namespace, name}, socket.file})
		}
	}
	err := errors.New("it did not accept the sockets")
	if next.sync() {
		err = os.Rename(s.path+".new", s.path)
	}
	spare := next
	if err == nil {
		spare, s.keeper = s.keeper, next
	}
	spare.kill()
	spare.close()
	s.endIdleKeeper()
	return err
}
