package keeper

import (
	"errors"
	"io/fs"
	"maps"
	"net"
	"os"
	"slices"
)

// ListenUnix returns the listener that is kept at path, or else keeps the one that create makes there. Closing it
// leaves the file in place, so that clients queue until the path is opened again, or until RemoveUnix.
func (s *Store) ListenUnix(path string, create func(path string) (*net.UnixListener, error)) (net.Listener, error) {
	if _, err := os.Lstat(path); err != nil { // clients could not find the kept socket
		s.dropUnix(path)
	}
	return open(Sockets{s, direct, unixNamespace}, path, net.FileListener, func() (net.Listener, error) {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) { // of a socket that was not kept
			return nil, err
		}
		l, err := create(path)
		if err != nil {
			return nil, err
		}
		l.SetUnlinkOnClose(false)
		return l, nil
	})
}

// UnixPaths returns the paths of the kept Unix sockets.
func (s *Store) UnixPaths() []string {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.sockets[unixNamespace]))
}

// RemoveUnix removes a socket's file, and stops keeping it.
func (s *Store) RemoveUnix(path string) {
	os.Remove(path)
	s.dropUnix(path)
}

func (s *Store) dropUnix(path string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sockets[unixNamespace][path] != nil {
		s.drop(unixNamespace, func(name string, _ *socket) bool { return name == path })
	}
}
