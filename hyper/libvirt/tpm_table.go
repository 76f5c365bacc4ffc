package libvirt

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// A tpmTable caches the records of a host's TPMs, and watches their files.
type tpmTable struct {
	changes chan struct{}

	mu      sync.Mutex
	all     map[string]*tpm
	inotify *os.File // nil until a machine has a TPM
	fd      int      // of inotify
}

// A tpm has its own lock, because volume I/O waits for it while a driver call may hold the machine's.
type tpm struct {
	sync.Mutex
	record  tpmRecord
	watched bool
}

func newTPMTable() *tpmTable {
	return &tpmTable{changes: make(chan struct{}, 1), all: map[string]*tpm{}}
}

// lock returns a machine's entry, locked.
func (s *tpmTable) lock(id string) *tpm {
	s.mu.Lock()
	t := s.all[id]
	if t == nil {
		t = &tpm{}
		s.all[id] = t
	}
	s.mu.Unlock()
	t.Lock()
	return t
}

func (s *tpmTable) forget(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, id)
}

// watch signals changes whenever a file in dir is replaced, until dir is deleted.
func (s *tpmTable) watch(dir string) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inotify == nil {
		if s.fd, err = unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK); err != nil {
			return err
		}
		s.inotify = os.NewFile(uintptr(s.fd), "inotify")
		go s.forward(s.inotify)
	}
	_, err = unix.InotifyAddWatch(s.fd, dir, unix.IN_MOVED_TO)
	return err
}

func (s *tpmTable) forward(inotify *os.File) {
	for events := make([]byte, 4096); ; {
		if _, err := inotify.Read(events); err != nil {
			return
		}
		select {
		case s.changes <- struct{}{}:
		default:
		}
	}
}

func (s *tpmTable) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inotify != nil {
		s.inotify.Close()
		s.inotify = nil
	}
}
