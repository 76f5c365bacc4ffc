package frontend

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
)

// attackVar has this test's binary be a crowd of strangers: "KIND ADDRESS KEY".
const attackVar = "EUCAD_TEST_ATTACK"

// An attack is what a stranger does with one connection after the other, as fast as it can.
type attack struct {
	kind string
	do   func(c net.Conn, to, key string)
}

var attacks = []attack{
	{"connects", func(net.Conn, string, string) {}},
	{"silent", func(c net.Conn, _, _ string) { io.Copy(io.Discard, c) }},
	{"bodies", func(c net.Conn, _, _ string) {
		fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 65536\r\n\r\n%s", strings.Repeat("a", 65535))
		io.Copy(io.Discard, c)
	}},
	{"unsigned", func(c net.Conn, _, _ string) {
		r, _ := http.NewRequest("GET", "http://x/?Action=DescribeInstances", nil)
		repeat(c, r)
	}},
	{"guesses", func(c net.Conn, to, key string) {
		r, _ := sigv4test.Post("http://"+to, "Action=DescribeInstances", key, "a guess")
		repeat(c, r)
	}},
}

// repeat sends a request until it is not answered.
func repeat(c net.Conn, r *http.Request) {
	for in := bufio.NewReader(c); ; {
		if r.GetBody != nil {
			r.Body, _ = r.GetBody()
		}
		if r.Write(c) != nil {
			return
		}
		answer, err := http.ReadResponse(in, r)
		if err != nil {
			return
		}
		io.Copy(io.Discard, answer.Body)
	}
}

// beStrange attacks until the process is killed. It takes the time that nobody
// else wants, for strangers have computers of their own.
func beStrange(how string) {
	var kind, to, key string
	fmt.Sscan(how, &kind, &to, &key)
	a := attacks[slices.IndexFunc(attacks, func(a attack) bool { return a.kind == kind })]
	syscall.Setpriority(syscall.PRIO_PROCESS, 0, 19)
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	for range 512 {
		go func() {
			for {
				if c, err := from.Dial("tcp", to); err == nil {
					a.do(c, to, key)
					c.Close()
				}
			}
		}()
	}
	select {}
}

// BenchmarkStrangers measures calls of a signed client, on one connection and on a
// new one each, while strangers attack, in turns with an idle cloud's. MiB is what
// the process has more at the end. The crowd has a CPU of its own, for its work is none
// of eucad's. Where it only connects, a new connection waits in the kernel's queue behind
// the crowd's, which is what x-idle-new shows.
func BenchmarkStrangers(b *testing.B) {
	theirs := leaveCPU(b)
	s := newSite(b)
	var cred admin.Credentials
	for admin.NewClient(s.cfg.Dir).Call(b.Context(), "GET", "/accounts/admin/credentials", &cred) != nil {
		time.Sleep(time.Millisecond) // until it is in service
	}
	call := func(c *http.Client) time.Duration {
		r, err := sigv4test.Post(cred.Endpoint, "Action=DescribeVpcs&Version=2016-11-15", cred.AccessKeyID,
			cred.SecretAccessKey)
		if err != nil {
			b.Fatal(err)
		}
		began := time.Now()
		answer, err := c.Do(r)
		if err != nil {
			b.Fatal(err)
		}
		defer answer.Body.Close()
		if _, err := io.Copy(io.Discard, answer.Body); err != nil || answer.StatusCode != http.StatusOK {
			b.Fatal(answer.Status, err)
		}
		return time.Since(began)
	}
	clients := map[string]*http.Client{
		"kept": {Transport: &http.Transport{}}, "new": {Transport: &http.Transport{DisableKeepAlives: true}},
	}
	for _, a := range attacks {
		b.Run(a.kind, func(b *testing.B) {
			var before, after runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&before)
			ctx, cancel := context.WithCancel(b.Context())
			crowd := exec.CommandContext(ctx, "taskset", "-c", fmt.Sprint(theirs), os.Args[0])
			crowd.Env = []string{fmt.Sprintf("%s=%s %s %s", attackVar, a.kind, s.f.Sockets.API.Addr(), cred.AccessKeyID)}
			crowd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			if err := crowd.Start(); err != nil {
				b.Fatal(err)
			}
			defer crowd.Wait()
			defer cancel()
			took := map[string][]time.Duration{}
			for range max(b.N, 10) { // fewer turns say nothing
				for state, signal := range map[string]syscall.Signal{"idle": syscall.SIGSTOP, "attacked": syscall.SIGCONT} {
					if err := crowd.Process.Signal(signal); err != nil {
						b.Fatal(err)
					}
					time.Sleep(50 * time.Millisecond) // until what it did is done
					for range 20 {
						for name, c := range clients {
							took[state+name] = append(took[state+name], call(c))
						}
					}
				}
			}
			runtime.GC()
			runtime.ReadMemStats(&after)
			for name := range clients {
				b.ReportMetric(median(took["attacked"+name]).Seconds()/median(took["idle"+name]).Seconds(), "x-idle-"+name)
			}
			b.ReportMetric(float64(median(took["idlekept"]).Microseconds()), "µs-idle")
			b.ReportMetric((held(&after)-held(&before))/(1<<20), "MiB")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// leaveCPU has this process leave one of its CPUs, if it has several, and returns which.
func leaveCPU(b *testing.B) (last int) {
	var all unix.CPUSet
	if err := unix.SchedGetaffinity(0, &all); err != nil {
		b.Fatal(err)
	}
	for left := all.Count(); left > 0; last++ {
		if all.IsSet(last) {
			left--
		}
	}
	last--
	rest := all
	if rest.Clear(last); rest.Count() == 0 {
		return last
	}
	run := func(cpus *unix.CPUSet) {
		threads, err := os.ReadDir("/proc/self/task") // new ones run where the one that makes them does
		if err != nil {
			b.Fatal(err)
		}
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name())
			if err := unix.SchedSetaffinity(id, cpus); err != nil && !errors.Is(err, unix.ESRCH) { // it may have ended
				b.Fatal(err)
			}
		}
	}
	run(&rest)
	b.Cleanup(func() { run(&all) })
	return last
}

// held is how many bytes the process has of its host.
func held(m *runtime.MemStats) float64 { return float64(m.Sys) - float64(m.HeapReleased) }

func median(d []time.Duration) time.Duration {
	slices.Sort(d)
	return d[len(d)/2]
}
