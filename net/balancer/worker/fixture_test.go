package worker

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/net/balancer/spool"
	"eucad/net/balancer/stats"
	"eucad/net/link"
	"eucad/scripts/tier"
	"eucad/store/base/trouble"
)

func TestMain(m *testing.M) {
	Main()
	os.Exit(m.Run())
}

const nodeID = "eni-1"

// A fixture is a host with one node. Its clients and its target are on the loopback of the node's namespace.
type fixture struct {
	t           *testing.T
	ns          atomic.Pointer[link.NS]
	dir, logDir string
	binary      string
	replyTime   time.Duration
	drainTime   time.Duration
	node        balancer.Node
	troubles    trouble.List
	invoke      balancer.Invoker

	supervisor *Supervisor
	stop       func()

	status    atomic.Pointer[balancer.Status]
	forwarded atomic.Pointer[balancer.Health]
	logged    atomic.Int64 // lines
	sick      atomic.Bool  // the target fails its checks
	slow      chan bool    // a request for /slow sends, and then receives
	held      atomic.Int64 // requests for /hold, which get no response
	inKernel  atomic.Bool  // the kernel forwards a connection to the target
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFixture(t *testing.T) *fixture {
	if os.Geteuid() != 0 {
		t.Skip("workers and network namespaces need root")
	}
	t.Parallel()
	dir, err := os.MkdirTemp("", "w") // a socket's path must be short
	check(t, err)
	f := &fixture{t: t, dir: dir, logDir: t.TempDir(), binary: "/proc/self/exe", replyTime: time.Minute,
		drainTime: time.Hour, stop: func() {}, slow: make(chan bool)}
	f.node = balancer.Node{ID: nodeID, Config: balancer.Config{
		Kind: balancer.Classic, IdleTimeout: time.Minute, AccessLogs: time.Hour, // it uses only healthy targets
		Listeners: []balancer.Listener{listener(80)},
		Groups: []balancer.TargetGroup{{
			ID: "g", Protocol: balancer.HTTP,
			Targets: []balancer.Target{{ID: "t", Addr: netip.MustParseAddrPort("127.0.0.1:8080")}},
			Check: balancer.HealthCheck{Protocol: balancer.HTTP, Path: "/health", Interval: 100 * time.Millisecond,
				Timeout: time.Minute, HealthyThreshold: 2, UnhealthyThreshold: 2},
		}},
	}}
	f.newNamespace()
	t.Cleanup(func() {
		f.stop()
		check(t, removeAll(dir))
	})
	return f
}

func listener(port uint16) balancer.Listener {
	return balancer.Listener{Protocol: balancer.HTTP, Port: port,
		Default: balancer.Action{Forward: &balancer.Forward{Groups: []balancer.WeightedGroup{{ID: "g", Weight: 1}}}}}
}

func (f *fixture) newNamespace() {
	ns, err := link.NewNS()
	check(f.t, err)
	check(f.t, ns.Do(exec.Command("ip", "link", "set", "lo", "up").Run))
	var l net.Listener
	check(f.t, ns.Do(func() (err error) { l, err = net.Listen("tcp4", "127.0.0.1:8080"); return err }))
	target := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/health" && f.sick.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case r.URL.Path == "/slow":
			f.slow <- true
			<-f.slow
		case r.URL.Path == "/hold":
			f.held.Add(1)
			<-r.Context().Done()
		}
		io.WriteString(w, "target")
	})}
	go target.Serve(l)
	f.t.Cleanup(func() { f.stop(); target.Close(); ns.Close() })
	f.ns.Store(ns)
}

// restart replaces the supervisor, as a restart of eucad does.
func (f *fixture) restart() {
	f.stop()
	logs, err := spool.Open(spool.Options{Dir: f.logDir, MaxFile: maxLines, Troubles: &f.troubles})
	check(f.t, err)
	s, err := New(Options{Logs: logs, Troubles: &f.troubles, Invoke: f.invoke,
		Namespace: func(string) (ns *link.NS, err error) {
			err = f.ns.Load().Do(func() error { ns, err = link.Here(); return err })
			return ns, err
		},
		Forwarded: func(string) (stats.Counts, error) { return stats.Counts{}, nil },
		Idle: func(n balancer.Node) (ids []string, _ error) {
			for _, d := range n.Drains {
				if d.Target != "t" || !f.inKernel.Load() {
					ids = append(ids, d.ID)
				}
			}
			return ids, nil
		},
		Forward: func(_ context.Context, _ balancer.Node, h balancer.Health) error {
			f.forwarded.Store(&h)
			return nil
		},
		PostLog: func(_ context.Context, _ spool.File, gzipped []byte) error {
			r, err := gzip.NewReader(bytes.NewReader(gzipped))
			if err != nil {
				return err
			}
			lines, err := io.ReadAll(r)
			f.logged.Add(int64(bytes.Count(lines, []byte("\n"))))
			return err
		}})
	check(f.t, err)
	s.dir, s.binary, s.pollEvery, s.replyTime = f.dir, f.binary, 20*time.Millisecond, f.replyTime
	s.drainTime = f.drainTime
	f.status.Store(&balancer.Status{})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Run(ctx, func(s balancer.Status) { f.status.Store(&s) }) }()
	f.supervisor, f.stop = s, sync.OnceFunc(func() { cancel(); check(f.t, <-done) })
}

// apply sends f.node as a new revision.
func (f *fixture) apply() {
	f.node.Rev++
	f.supervisor.Apply([]balancer.Node{f.node})
}

// serve restarts the supervisor, and waits until the node serves.
func (f *fixture) serve() {
	f.t.Helper()
	f.restart()
	f.apply()
	f.awaitHealth(balancer.Healthy)
}

func (f *fixture) await(what string, done func() bool) {
	f.t.Helper()
	tier.Wait(f.t, time.Minute, what, func() error {
		if done() {
			return nil
		}
		return fmt.Errorf("status %+v, workers %v, %d log lines, troubles %v", f.status.Load(), f.workers(),
			f.logged.Load(), f.troubles.All())
	})
}

func (f *fixture) awaitHealth(want balancer.State) {
	f.t.Helper()
	f.await("the target is "+string(want), func() bool {
		s := f.status.Load()
		return s.Rev == f.node.Rev && s.Err == "" && s.Health["g"]["t"].State == want &&
			(*f.forwarded.Load())["g"]["t"].State == want
	})
}

// workers returns their process IDs.
func (f *fixture) workers() (pids []int) {
	entries, _ := os.ReadDir(f.dir)
	for _, e := range entries {
		var pid int
		if _, err := fmt.Sscanf(e.Name(), nodeID+".%d", &pid); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

func (f *fixture) awaitExit(pid int) {
	f.t.Helper()
	f.await("the worker exits", func() bool {
		_, err := os.Stat(fmt.Sprint("/proc/", pid))
		return err != nil
	})
}

func (f *fixture) client(keepAlive bool) *http.Client {
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: !keepAlive,
		DialContext: func(_ context.Context, _, addr string) (conn net.Conn, err error) {
			err = f.ns.Load().Do(func() error { conn, err = net.Dial("tcp4", addr); return err })
			return conn, err
		}}}
}

// post uses a method that the client does not retry.
func post(c *http.Client, portAndPath string) error {
	resp, err := c.Post("http://127.0.0.1:"+portAndPath, "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || string(body) != "target" {
		return fmt.Errorf("%s: %q, %v", resp.Status, body, err)
	}
	return nil
}

// load sends requests, which must all succeed, on new and reused connections. progress waits for more of them.
func (f *fixture) load() (progress func(), stop func() int64) {
	var clients sync.WaitGroup
	var sent atomic.Int64
	var stopped atomic.Bool
	for i := range 4 {
		clients.Go(func() {
			c := f.client(i > 0)
			defer c.CloseIdleConnections()
			for ; !stopped.Load(); sent.Add(1) {
				if err := post(c, "80"); err != nil {
					f.t.Errorf("under load: %v", err)
					return
				}
			}
		})
	}
	stop = func() int64 { stopped.Store(true); clients.Wait(); return sent.Load() }
	f.t.Cleanup(func() { stop() })
	return func() {
		goal := sent.Load() + 100
		f.await("more requests", func() bool { return sent.Load() > goal || f.t.Failed() })
	}, stop
}
