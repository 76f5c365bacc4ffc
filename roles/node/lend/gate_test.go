package lend

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const (
	testGuest = "i-0123456789abcdef0"
	guestPID  = 1 << 23 // above every real one
	guestArgs = "qemu\x00-name\x00guest=" + testGuest + ",debug-threads=on\x00-smbios\x00type=1,product=eucad,serial=1\x00"
)

// A batchNode is an open Gate with a procfs of its own.
type batchNode struct {
	*Gate
	t *testing.T
}

func onBatchNode(t *testing.T, name string, test func(*testing.T, batchNode)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := batchNode{&Gate{Dir: filepath.Join(t.TempDir(), "gate"), Proc: t.TempDir(), Clock: clock.System}, t}
			n.Kill = n.exit
			n.put("sys/kernel/random/boot_id", "first")
			n.check(n.Enable(Rebinder{}))
			n.check(n.Grant(t.Context(), "7", time.Time{}))
			test(t, n)
		})
	})
}

func (n batchNode) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n batchNode) put(name, text string) string {
	path := filepath.Join(n.Proc, name)
	n.check(os.MkdirAll(filepath.Dir(path), 0o700))
	n.check(os.WriteFile(path, []byte(text), 0o700))
	return path
}

func (n batchNode) qemu(state string, threads int, args string) {
	n.put(fmt.Sprint(guestPID, "/cmdline"), args)
	n.put(fmt.Sprint(guestPID, "/stat"), fmt.Sprint("1 (qemu-kvm) ", state, strings.Repeat(" 0", 16), " ", threads))
}

func (n batchNode) exit(pid int) error { return os.RemoveAll(filepath.Join(n.Proc, fmt.Sprint(pid))) }

func (n batchNode) reclaim(wantKilled ...string) {
	n.t.Helper()
	killed, err := n.Reclaim(n.t.Context())
	if left, _ := n.Guests(); err != nil || len(left) > 0 || !slices.Equal(killed, wantKilled) {
		n.t.Fatalf("the reclaim killed %v and left %v: %v; want it to kill %v", killed, left, err, wantKilled)
	}
	n.expectClosed()
}

func (n batchNode) expectClosed() {
	n.t.Helper()
	if _, err := n.BeginStart(testGuest); !errors.Is(err, ErrClosed) {
		n.t.Fatalf("start: %v, want it refused", err)
	}
}

// evict plays a live daemon for a while.
func (n batchNode) evict(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && clock.Sleep(n.t.Context(), n.Clock, time.Second); {
		n.heartbeat()
	}
}

func TestGateCloses(t *testing.T) {
	for name, event := range map[string]func(batchNode){
		"reboot":        func(n batchNode) { n.put("sys/kernel/random/boot_id", "second") },
		"revocation":    func(n batchNode) { n.check(n.Revoke()) },
		"damaged grant": func(n batchNode) { n.check(os.Truncate(n.path(grantFile), 12)) },
		"time limit": func(n batchNode) {
			n.check(n.Grant(n.t.Context(), "7", time.Now().Add(time.Hour)))
			time.Sleep(time.Hour)
		},
	} {
		onBatchNode(t, name, func(t *testing.T, n batchNode) {
			if s := n.State(time.Now()); s.State != cloud.LendingOpen || s.Job != "7" {
				t.Fatalf("with a grant, the state is %+v", s)
			}
			event(n)
			n.expectClosed()
		})
	}
}

func TestReclaim(t *testing.T) {
	onBatchNode(t, "another user's QEMU", func(t *testing.T, n batchNode) {
		n.qemu("S", 4, strings.ReplaceAll(guestArgs, "eucad", "other"))
		n.reclaim()
	})
	onBatchNode(t, "the daemon restarts and evicts", func(t *testing.T, n batchNode) {
		n.qemu("S", 4, guestArgs)
		go func() {
			n.evict(30 * time.Second)
			time.Sleep(20 * time.Second)
			n.evict(EvictionTime - 50*time.Second)
			n.exit(guestPID)
		}()
		n.reclaim()
	})
	onBatchNode(t, "the daemon is silent", func(t *testing.T, n batchNode) {
		n.qemu("S", 4, guestArgs)
		defer time.AfterFunc(2*DaemonTimeout, func() { n.exit(guestPID) }).Stop()
		n.reclaim(testGuest)
		if !n.TakeKilled(testGuest) || n.TakeKilled(testGuest) {
			t.Error("the daemon does not learn of the kill exactly once")
		}
	})
	onBatchNode(t, "the daemon cannot evict", func(t *testing.T, n batchNode) {
		n.qemu("S", 4, guestArgs)
		go n.evict(time.Hour)
		n.reclaim(testGuest)
	})
	onBatchNode(t, "the guest does not free its memory", func(t *testing.T, n batchNode) {
		n.qemu("S", 4, guestArgs)
		n.Kill = func(int) error { n.qemu("Z", 2, ""); return nil }
		if _, err := n.Reclaim(t.Context()); err == nil || !strings.Contains(err.Error(), testGuest) || n.heartbeat() {
			t.Errorf("reclaim: %v, want the guest named and the node not handed back", err)
		}
	})
	onBatchNode(t, "nobody reaps the guest", func(t *testing.T, n batchNode) {
		n.qemu("S", 4, guestArgs)
		n.Kill = func(int) error { n.qemu("Z", 1, ""); return nil }
		n.reclaim(testGuest)
	})
	onBatchNode(t, "the daemon freezes in a start that libvirt completes late", func(t *testing.T, n batchNode) {
		end, err := n.BeginStart(testGuest)
		n.check(err)
		n.Kill = func(pid int) error {
			if pid == os.Getpid() {
				end(false)
				time.AfterFunc(time.Minute, func() { n.qemu("S", 4, guestArgs) })
			}
			return n.exit(pid)
		}
		n.reclaim(testGuest)
	})
	onBatchNode(t, "an abandoned start comes to nothing", func(t *testing.T, n batchNode) {
		end, err := n.BeginStart(testGuest)
		n.check(err)
		end(false)
		n.reclaim()
	})
	onBatchNode(t, "an ordinary node keeps its guests", func(t *testing.T, n batchNode) {
		n.qemu("S", 4, guestArgs)
		n.check(n.Enable(Rebinder{})) // a restart
		n.check(n.Disable())
		if err := n.Enable(Rebinder{}); err == nil {
			t.Error("a node with guests became a batch node")
		}
		if killed, err := n.Reclaim(t.Context()); err != nil || len(killed) > 0 {
			t.Errorf("the reclaim killed %v: %v", killed, err)
		}
	})
}

func TestRebind(t *testing.T) {
	onBatchNode(t, "around the guests", func(t *testing.T, n batchNode) {
		n.reclaim()
		program := n.put("rebind", fmt.Sprintf("#!/bin/sh\ncd %s; echo $* >>log; ! [ -e %d -o -e fail -o -e %s ]\n",
			n.Proc, guestPID, n.path(grantFile)))
		n.check(n.Enable(Rebinder{program, []string{"a", "b"}}))
		n.check(n.Grant(t.Context(), "8", time.Time{}))
		n.qemu("S", 4, guestArgs)
		n.reclaim(testGuest)
		n.reclaim()

		fail := n.put("fail", "")
		if n.Grant(t.Context(), "9", time.Time{}) == nil {
			t.Error("the node opened without its devices")
		}
		if _, err := n.Reclaim(t.Context()); err == nil {
			t.Error("the node went back without its devices")
		}
		n.check(os.Remove(fail))
		n.reclaim()
		got, _ := os.ReadFile(filepath.Join(n.Proc, "log"))
		if want := "lend a b\nreclaim a b\nlend a b\nreclaim a b\nreclaim a b\n"; string(got) != want {
			t.Errorf("calls: %q, want %q", got, want)
		}

		n.check(os.Remove(program))
		if n.Grant(t.Context(), "10", time.Time{}) == nil {
			t.Error("the node opened without the program")
		}
		n.reclaim()
	})
}
