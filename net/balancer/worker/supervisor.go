package worker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"eucad/net/balancer"
	"eucad/net/balancer/spool"
	"eucad/net/balancer/stats"
	"eucad/net/link"
	"eucad/store/base/trouble"
)

// Options configure a Supervisor.
type Options struct {
	// Namespace opens a node's network namespace.
	Namespace func(id string) (*link.NS, error)

	// Forward programs what the kernel forwards for a node.
	Forward func(context.Context, balancer.Node, balancer.Health) error

	// Forwarded returns what the kernel has forwarded for a node since the last call.
	Forwarded func(id string) (stats.Counts, error)

	// Idle returns the IDs of a node's Drains to whose targets the kernel forwards no connection.
	Idle func(balancer.Node) ([]string, error)

	// Invoke passes a node's call of a Lambda function to the front end.
	Invoke balancer.Invoker

	Logs     *spool.Spool
	PostLog  spool.Post
	Troubles *trouble.List
}

// A Supervisor is the balancer.Driver of a real host.
type Supervisor struct {
	opt    Options
	dir    string // of the control sockets
	binary string

	pollEvery time.Duration
	replyTime time.Duration // a worker that misses it twice in a row is killed
	drainTime time.Duration // for which a replaced worker keeps its connections, such as WebSockets

	want    atomic.Pointer[[]balancer.Node]
	wake    wakeup
	traffic sync.Map // *stats.Recorder by node
}

var _ balancer.Driver = (*Supervisor)(nil)

// A wakeup has a capacity of one.
type wakeup chan struct{}

func (s wakeup) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// New returns a Supervisor, which touches no worker before its first Apply.
func New(opt Options) (*Supervisor, error) {
	dir, err := socketDir()
	return &Supervisor{opt: opt, dir: dir, binary: "/proc/self/exe", pollEvery: time.Second,
		replyTime: 10 * time.Second, drainTime: time.Hour, wake: make(wakeup, 1)}, err
}

// socketDir is in /run, which a full disk does not affect and a reboot empties. Each network namespace is a host of its
// own.
func socketDir() (string, error) {
	var ns unix.Stat_t
	if err := unix.Stat("/proc/self/ns/net", &ns); err != nil {
		return "", fmt.Errorf("identify the network namespace: %w", err)
	}
	return fmt.Sprintf("/run/eucad-balancers/%d", ns.Ino), nil
}

// Apply implements balancer.Driver.
func (s *Supervisor) Apply(nodes []balancer.Node) {
	s.want.Store(&nodes)
	s.wake.send()
}

// Run implements balancer.Driver. It calls report from one goroutine for each node.
func (s *Supervisor) Run(ctx context.Context, report func(balancer.Status)) error {
	found, err := findProcesses(s.dir)
	if err != nil {
		return fmt.Errorf("find the workers of load balancers: %w", err)
	}
	nodes := map[string]*node{}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.opt.Logs.Run(ctx, s.opt.PostLog) })
	start := func(id string, want *balancer.Node) {
		n, adopted := newNode(s, id, want, report), found[id]
		delete(found, id)
		nodes[id] = n
		running.Go(func() {
			n.run(ctx, adopted)
			n.done.Store(true)
			s.wake.send() // the node may be wanted again
		})
	}
	for {
		select {
		case <-ctx.Done():
			for _, processes := range found {
				for _, p := range processes {
					p.release()
				}
			}
			return nil
		case <-s.wake:
		}
		want := map[string]*balancer.Node{}
		for id := range found {
			want[id] = nil
		}
		for _, n := range *s.want.Load() {
			want[n.ID] = &n
		}
		for id, n := range nodes {
			if n.set(want[id]); n.done.Load() {
				delete(nodes, id)
			}
		}
		for id, w := range want {
			if nodes[id] == nil && (w == nil || w.Rev != 0) && ctx.Err() == nil {
				start(id, w)
			}
		}
	}
}

// Remove kills all workers of this host. No Supervisor may run meanwhile.
func Remove() error {
	dir, err := socketDir()
	if err != nil {
		return err
	}
	defer os.Remove(filepath.Dir(dir)) // unless another network namespace uses it
	return removeAll(dir)
}

func removeAll(dir string) error {
	found, err := findProcesses(dir)
	for _, processes := range found {
		for _, p := range processes {
			err = errors.Join(err, p.kill())
		}
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
