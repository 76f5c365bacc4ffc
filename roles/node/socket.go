package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/hyper/selinux"
	"eucad/net/sockbuf"
	"eucad/roles/node/disklimit"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
	"eucad/store/base/file"
)

// Volumes are the disks that a volume server has, in this process or on another host of the
// zone. Its methods may be called at once.
type Volumes interface {
	// Make makes a disk, or has it grow. What is there already stays as it is.
	Make(ctx context.Context, d hyper.Disk) error

	// Serve serves a disk to the hypervisor behind c until one of them hangs up. ctx ends it.
	// One without an Epoch was taken from its machine: all that is asked of it fails.
	// hyper.ErrWritesLost says that the guest is refused until Restarted is called, and
	// plan.ErrNoVolumeServer that c is unused.
	Serve(ctx context.Context, c net.Conn, d hyper.Disk) error

	// Restarted reports that the guest which had a disk open is powered off, so that it no
	// longer relies on writes that the server has lost.
	Restarted(ctx context.Context, d hyper.Disk) error
}

// sockets are where guests find their disks that a volume server has. QEMU knows nothing
// but its socket, and comes back to it for as long as it takes: eucad may start anew, and
// the server may be gone for a while, without the guest seeing more than a slow disk.
// After each refusal QEMU doubles its wait, up to 16 seconds, so its connection is left waiting instead.
type sockets struct {
	node    string
	dir     string
	volumes Volumes
	keeper  SocketKeeper
	log     *slog.Logger
	clock   clock.Clock

	unlimited bool // see Options.UnlimitedDisks

	// lost is called, perhaps repeatedly, for a machine whose volume server has lost its writes.
	lost func(machine string)

	// order, if set, wraps a machine's connections to delay their requests.
	order func(ctx context.Context, machine string, c net.Conn) net.Conn

	mu  sync.Mutex
	all map[string]*socket // by path

	inherited map[string][]string // the paths that an earlier process has left to the keeper, by machine
}

// A socket is where one guest finds one disk.
type socket struct {
	machine string
	limit   *disklimit.Limit   // the same for all of a machine's sockets
	cancel  context.CancelFunc // of connections
	made    int64              // bytes that the volume server has made; of who opens the disk

	mu   sync.Mutex
	disk hyper.Disk
	live net.Listener
	ctx  context.Context
}

func (s *sockets) init(o Options, log *slog.Logger, c clock.Clock) {
	s.node, s.clock, s.unlimited = o.Name, c, o.UnlimitedDisks
	s.dir, s.volumes, s.log, s.all = cmp.Or(o.Sockets, "/run/libvirt/eucad"), o.Volumes, log, map[string]*socket{}
	s.keeper, s.inherited = cmp.Or[SocketKeeper](o.SocketKeeper, unkept{}), map[string][]string{}
	for _, path := range s.keeper.UnixPaths() {
		_, id, _ := strings.Cut(filepath.Base(path), socketInfix)
		s.inherited[id] = append(s.inherited[id], path)
	}
}

const socketInfix = ".tunnelmigrate.dest."

// path returns where machine id finds a disk. Where AppArmor holds QEMU in, as on Debian, it
// lets a domain connect to sockets of such a name alone: libvirt's own for migrations.
func (s *sockets) path(id, disk string) string {
	return filepath.Join(s.dir, disk+socketInfix+id)
}

// open has the disks of a machine that are at a volume server be found, and made.
func (s *sockets) open(ctx context.Context, m *hyper.Machine) error {
	unmade := make([]*socket, len(m.Disks))
	for i := range m.Disks {
		d := &m.Disks[i]
		if d.Epoch == 0 {
			continue
		}
		d.Path = s.path(m.ID, d.ID)
		if s.volumes == nil { // a simulated machine, which opens nothing
			continue
		}
		k, err := s.listen(m, *d)
		if err != nil {
			return fmt.Errorf("socket of %s: %w", d.ID, err)
		}
		if k.made < d.SizeBytes && m.Power == hyper.On { // a guest can stop without its volume server
			unmade[i] = k
		}
	}
	// All sockets come first: a server can be slow after a restart.
	for i, d := range m.Disks {
		if k := unmade[i]; k != nil {
			if err := s.volumes.Make(ctx, d); err != nil {
				return fmt.Errorf("volume %s: %w", d.ID, err)
			}
			k.made = d.SizeBytes
		}
	}
	return nil
}

// restarted lets a machine that is powered off use its disks again after lost writes. It must be
// called after open and before every cold start.
func (s *sockets) restarted(ctx context.Context, m hyper.Machine) error {
	for _, d := range m.Disks {
		if d.Epoch == 0 || s.volumes == nil {
			continue
		}
		if err := s.volumes.Restarted(ctx, d); err != nil {
			return fmt.Errorf("volume %s: %w", d.ID, err)
		}
	}
	return nil
}

// leave has the disks that a machine is to let go of answer until it has, and notes them in its
// Leaving. Those that it had, and that the plan names not even so, were taken from it by force.
func (s *sockets) leave(m *hyper.Machine, had []string) error {
	if s.volumes == nil {
		return nil
	}
	had = slices.Clone(had)
	s.mu.Lock()
	for _, k := range s.all {
		if k.machine == m.ID {
			had = append(had, k.disk.ID)
		}
	}
	s.mu.Unlock()
	m.Leaving = slices.Clone(m.Leaving)
	for _, id := range had {
		if !slices.ContainsFunc(slices.Concat(m.Disks, m.Leaving), func(d hyper.Disk) bool { return d.ID == id }) {
			m.Leaving = append(m.Leaving, hyper.Disk{ID: id})
		}
	}
	for i := range m.Leaving {
		d := &m.Leaving[i]
		d.Path = s.path(m.ID, d.ID)
		if _, err := s.listen(m, *d); err != nil {
			return fmt.Errorf("socket of %s: %w", d.ID, err)
		}
	}
	return nil
}

// listen listens for the hypervisor of a machine.
func (s *sockets) listen(m *hyper.Machine, d hyper.Disk) (*socket, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.all[d.Path]; k != nil {
		k.update(d, s.node)
		k.limit.Set(m.Shares)
		return k, nil
	}
	return s.add(m, d)
}

// add opens a socket that is not open yet. s.mu is held.
func (s *sockets) add(m *hyper.Machine, d hyper.Disk) (*socket, error) {
	if err := file.MakeDir(s.dir, 0o711); err != nil {
		return nil, err
	}
	crash.Before("listen", d.Path)
	l, err := s.keeper.ListenUnix(d.Path, selinux.Listen)
	if err != nil {
		return nil, err
	}
	crash.After("listen", d.Path)
	if err := os.Chmod(d.Path, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	k := &socket{machine: m.ID, disk: d, live: l, limit: s.limitOf(m)}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	s.all[d.Path] = k
	go k.accept(s)
	return k, nil
}

// limitOf returns the limit for another socket of a machine. s.mu is held.
func (s *sockets) limitOf(m *hyper.Machine) *disklimit.Limit {
	for _, k := range s.all {
		if k.machine == m.ID {
			return k.limit
		}
	}
	limit := new(disklimit.Limit)
	limit.Set(m.Shares)
	return limit
}

// update notes what the disk is now. With another epoch or server the hypervisor has to reconnect.
func (k *socket) update(d hyper.Disk, node string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	// A new disk has no server in its plan until the node's own one has taken it.
	if d.Epoch != k.disk.Epoch || cmp.Or(d.Server, node) != cmp.Or(k.disk.Server, node) {
		k.cancel()
		k.ctx, k.cancel = context.WithCancel(context.Background())
	}
	k.disk = d
}

const (
	refusedWait = time.Second // before QEMU, which comes again at once, may
	answerRoom  = 2 << 20     // bytes that QEMU has yet to read: the answer to its largest request

	// A connection waits for a volume server that is down. The limit ends those that QEMU has given up.
	serverRetry, serverWait = 250 * time.Millisecond, 5 * time.Minute
)

// accept serves the hypervisor whenever it comes.
func (k *socket) accept(s *sockets) {
	for {
		c, err := k.live.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // such as for too many open files
			s.log.Error("a guest cannot reach its volume; its I/O is paused", "instance", k.machine, "err", err)
			clock.Sleep(context.Background(), s.clock, refusedWait)
			continue
		}
		sockbuf.Grow(c, answerRoom)
		k.mu.Lock()
		ctx, d := k.ctx, k.disk
		k.mu.Unlock()
		go func() {
			if !s.unlimited {
				c = k.limit.Conn(ctx, c)
			}
			defer c.Close()
			if s.order != nil {
				c = s.order(ctx, k.machine, c)
			}
			s.serve(ctx, k.machine, c, d)
		}()
	}
}

// serve serves one connection.
func (s *sockets) serve(ctx context.Context, machine string, c net.Conn, d hyper.Disk) {
	for waited := time.Duration(0); ; waited += serverRetry {
		err := s.volumes.Serve(ctx, c, d)
		if err == nil || ctx.Err() != nil {
			return
		}
		down := errors.Is(err, plan.ErrNoVolumeServer)
		if waited == 0 || !down {
			s.log.Warn("a guest cannot reach its volume; its I/O is paused", "instance", machine, "volume", d.ID, "err", err)
		}
		if errors.Is(err, hyper.ErrWritesLost) && s.lost != nil {
			s.lost(machine)
		}
		if !down {
			clock.Sleep(ctx, s.clock, refusedWait)
			return
		}
		if waited >= serverWait || !clock.Sleep(ctx, s.clock, serverRetry) {
			return
		}
	}
}

// keep closes the sockets of a machine's disks but those that it has.
func (s *sockets) keep(id string, disks []hyper.Disk) {
	have := make(map[string]bool, len(disks))
	for _, d := range disks {
		have[s.path(id, d.ID)] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for path, k := range s.all {
		if k.machine == id && !have[path] {
			k.close()
			delete(s.all, path)
			s.keeper.RemoveUnix(path)
		}
	}
	for _, path := range s.inherited[id] {
		if !have[path] {
			s.keeper.RemoveUnix(path)
		}
	}
	delete(s.inherited, id)
}

// close ends all connections. QEMU makes new ones, which wait in the kept sockets.
func (s *sockets) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.all {
		k.close()
	}
	clear(s.all)
}

func (k *socket) close() {
	k.live.Close()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.cancel()
}
