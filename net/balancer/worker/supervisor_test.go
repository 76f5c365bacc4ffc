package worker

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/net/balancer"
)

func TestChanges(t *testing.T) {
	f := newFixture(t)
	f.serve()
	pid, c := f.workers()[0], f.client(false)
	f.sick.Store(true)
	f.awaitHealth(balancer.Unhealthy)
	if post(c, "80") == nil {
		t.Error("the unhealthy target got a request")
	}
	f.sick.Store(false)

	f.node.Listeners = []balancer.Listener{listener(81)}
	f.apply()
	f.awaitHealth(balancer.Healthy)
	check(t, post(c, "81"))
	f.await("the old port closes", func() bool { return errors.Is(post(c, "80"), unix.ECONNREFUSED) })

	f.node.Listeners = []balancer.Listener{listener(8080), listener(82)}
	f.apply()
	f.await("the busy port is reported", func() bool { return strings.Contains(f.status.Load().Err, "port 8080") })
	check(t, post(c, "82"))

	f.node.Listeners = []balancer.Listener{{Protocol: balancer.HTTPS, Port: 443, Certificates: []string{"missing"}}}
	f.apply()
	f.await("the previous revision stays", func() bool {
		s := f.status.Load()
		return strings.Contains(s.Err, errRejected.Error()) && s.Rev == f.node.Rev-1
	})
	check(t, post(c, "82"))
	if got := f.workers(); !slices.Equal(got, []int{pid}) {
		t.Errorf("workers = %v, want %d throughout", got, pid)
	}

	f.node.Listeners = []balancer.Listener{listener(80)}
	f.newNamespace()
	f.apply()
	f.awaitExit(pid)
	f.awaitHealth(balancer.Healthy)
	check(t, post(c, "80"))
}

// freezeHealth leaves the target healthy only for a worker that has inherited that result.
func (f *fixture) freezeHealth() {
	f.node.Groups = slices.Clone(f.node.Groups)
	f.node.Groups[0].Check.UnhealthyThreshold = 1 << 30
	f.apply()
	f.awaitHealth(balancer.Healthy)
	f.sick.Store(true)
}

func TestWorkerComesBack(t *testing.T) {
	for _, signal := range []unix.Signal{unix.SIGKILL, unix.SIGSTOP} {
		t.Run(unix.SignalName(signal), func(t *testing.T) {
			f := newFixture(t)
			f.serve()
			f.freezeHealth()
			if signal == unix.SIGSTOP {
				f.replyTime = 5 * time.Second // a new worker must also start within it, on a busy machine
			}
			f.serve()
			for range 2 { // an adopted worker, and then a child
				pid := f.workers()[0]
				check(t, unix.Kill(pid, signal))
				f.awaitExit(pid)
				check(t, post(f.client(false), "80")) // the port stays open
			}
		})
	}
}

func (f *fixture) installBinary(content []byte) {
	f.binary = filepath.Join(f.t.TempDir(), "eucad")
	syscall.ForkLock.RLock() // a child that inherited the open file would make it busy
	defer syscall.ForkLock.RUnlock()
	check(f.t, os.WriteFile(f.binary, content, 0o700))
}

func TestRestartAndUpgrade(t *testing.T) {
	f := newFixture(t)
	f.serve()
	f.freezeHealth()
	old := f.workers()[0]
	progress, stop := f.load()
	slow := make(chan error, 1)
	go func() { slow <- post(f.client(false), "80/slow") }()
	<-f.slow

	f.stop()
	progress()
	f.serve()
	if got := f.workers(); !slices.Equal(got, []int{old}) {
		t.Fatalf("workers after a restart = %v, want %d", got, old)
	}

	f.installBinary([]byte("#!/bin/sh\nexit 1\n"))
	f.restart()
	f.apply()
	f.await("the old worker stands in for a broken one", func() bool {
		s := f.status.Load()
		return s.Err != "" && s.Rev == f.node.Rev
	})

	self, err := os.ReadFile("/proc/self/exe")
	check(t, err)
	f.installBinary(self)
	for range 2 { // the second supervisor finds the upgrade in progress
		f.serve()
		progress()
	}
	if got := f.workers(); len(got) != 2 || !slices.Contains(got, old) {
		t.Errorf("workers during the upgrade = %v, want %d and a new one", got, old)
	}
	f.slow <- true
	check(t, <-slow)
	f.awaitExit(old)
	progress()

	requests := stop() + 1
	f.supervisor.Apply(nil)
	f.await(fmt.Sprint(requests, " requests are logged"), func() bool {
		return f.logged.Load() == requests && len(f.workers()) == 0
	})
}

func TestStoppedWorkerLogsOpenConnections(t *testing.T) {
	for name, stopWorker := range map[string]func(*fixture){
		"deletion":      func(f *fixture) { f.supervisor.Apply(nil) },
		"new namespace": (*fixture).newNamespace,
		"drain timeout": func(f *fixture) {
			self, err := os.ReadFile("/proc/self/exe")
			check(f.t, err)
			f.installBinary(self)
			f.drainTime = 0
			f.serve()
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			tcp := listener(81)
			tcp.Protocol = balancer.TCP
			f.node.Listeners = append(f.node.Listeners, tcp)
			f.serve()
			pid, results := f.workers()[0], make(chan error, 2)
			for _, path := range []string{"80/hold", "81/hold"} {
				go func() { results <- post(f.client(false), path) }()
			}
			f.await("the target has both requests", func() bool { return f.held.Load() == 2 })
			stopWorker(f)
			f.awaitExit(pid)
			for range cap(results) {
				if <-results == nil {
					t.Error("a request succeeded without its target's response")
				}
			}
			f.supervisor.Apply(nil)
			f.await("the request and the TCP connection are logged", func() bool { return f.logged.Load() == 2 })
		})
	}
}

func TestBackoff(t *testing.T) {
	f := newFixture(t)
	starts := filepath.Join(t.TempDir(), "starts")
	f.installBinary([]byte("#!/bin/sh\necho >>" + starts + "\n"))
	f.restart()
	begun := time.Now()
	f.apply()
	f.await("three starts", func() bool { b, _ := os.ReadFile(starts); return len(b) >= 3 })
	if s, took := f.status.Load(), time.Since(begun); s.Rev != 0 || s.Err == "" || took < 3*minBackoff {
		t.Errorf("status %+v after three starts in %s", s, took)
	}
}

func TestWhileEucadIsDown(t *testing.T) {
	f := newFixture(t)
	f.serve()
	f.stop()
	pid := f.workers()[0]
	check(t, unix.Kill(pid, unix.SIGKILL))
	f.awaitExit(pid)
	f.serve()

	f.stop()
	f.sick.Store(true)
	f.await("the worker goes on checking", func() bool { return post(f.client(false), "80") != nil })

	// The node is deleted, and a dead worker's process ID now belongs to this test.
	pid = f.workers()[0]
	check(t, os.WriteFile(fmt.Sprintf("%s/%s.%d.0.0.0", f.dir, nodeID, os.Getpid()), nil, 0o600))
	f.restart()
	f.supervisor.Apply(nil)
	f.awaitExit(pid)
	f.await("only the log is left", func() bool { return len(f.workers()) == 0 && f.logged.Load() > 0 })
}

func TestUnknownConfigurationKeepsWorker(t *testing.T) {
	f := newFixture(t)
	f.serve()
	pid := f.workers()[0]
	progress, stop := f.load()
	f.restart()
	f.supervisor.Apply([]balancer.Node{{ID: nodeID}})
	progress()
	f.apply()
	f.awaitHealth(balancer.Healthy)
	stop()
	if now := f.workers(); len(now) != 1 || now[0] != pid {
		t.Errorf("the workers are %v, want %d", now, pid)
	}
}

func TestFullDisk(t *testing.T) {
	f := newFixture(t)
	check(t, unix.Mount("full", f.logDir, "tmpfs", 0, "size=4k"))
	defer unix.Unmount(f.logDir, unix.MNT_DETACH)
	check(t, os.WriteFile(f.logDir+"/filler", make([]byte, 4096), 0o600))
	for range 2 {
		f.serve()
		check(t, post(f.client(false), "80"))
		f.await("the loss is reported", func() bool {
			return strings.Contains(fmt.Sprint(f.troubles.All()), "no space left")
		})
	}
}

// expectFile ignores differences in white space.
func expectFile(t *testing.T, path string, parts ...string) {
	t.Helper()
	b, err := os.ReadFile(path)
	for _, want := range parts {
		if !strings.Contains(strings.Join(strings.Fields(string(b)), " "), want) {
			t.Errorf("%s lacks %q: %v\n%s", path, want, err, b)
		}
	}
}

func TestConfinement(t *testing.T) {
	f := newFixture(t)
	f.serve()
	pid := f.workers()[0]
	proc := fmt.Sprint("/proc/", pid)
	threads, err := os.ReadDir(proc + "/task")
	check(t, err)
	for _, thread := range threads {
		ids := strings.Repeat(fmt.Sprint(" ", firstUID+pid), 4)
		expectFile(t, proc+"/task/"+thread.Name()+"/status", "Uid:"+ids, "Gid:"+ids, "Groups: NStgid", "NoNewPrivs: 1",
			"CapPrm: 0000000000000000", "CapEff: 0000000000000000")
	}
	if files, err := os.ReadDir(proc + "/root"); err != nil || len(files) > 0 {
		t.Errorf("its root has %v, %v", files, err)
	}
	fds, _ := filepath.Glob(proc + "/fd/*")
	for _, fd := range fds {
		// The runtime reads its CPU limit from the cgroup.
		if to, _ := os.Readlink(fd); filepath.IsAbs(to) && to != os.DevNull && !strings.Contains(to, "/cpu.") {
			t.Errorf("it has %s open", to)
		}
	}
	expectFile(t, proc+"/limits", "Max processes 128 128")
	expectFile(t, proc+"/status", fmt.Sprint("NSsid: ", pid))
}

func TestCgroup(t *testing.T) {
	if !HasCgroups() {
		t.Skip("needs cgroup v2 with the cpu, memory and pids controllers")
	}
	f := newFixture(t)
	f.serve()
	pid := f.workers()[0]
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	check(t, err)
	_, group, _ := strings.Cut(strings.TrimSpace(string(b)), "0::")
	if group = cgroupRoot + group; !strings.Contains(group, nodeID) {
		t.Fatalf("the worker is in %s", group)
	}
	expectFile(t, group+"/memory.max", "536870912")
	expectFile(t, group+"/cpu.max", "200000 100000")
	expectFile(t, group+"/pids.max", "128")

	check(t, os.WriteFile(group+"/memory.max", []byte("0"), 0)) // as if it had outgrown its limit
	f.awaitExit(pid)
	check(t, post(f.client(false), "80"))
	f.await("the cgroup is removed", func() bool { return unix.Access(group, unix.F_OK) != nil })
}
