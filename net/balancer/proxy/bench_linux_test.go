package proxy

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/net/balancer"
	"eucad/scripts/tier"
)

const (
	childVariable = "EUCAD_TEST_PROXY"
	childMemory   = 256 << 20
	benchClients  = 32
)

// TestMain can also be a proxy, with its Node on standard input and its socket as descriptor 3.
func TestMain(m *testing.M) {
	if os.Getenv(childVariable) == "" {
		os.Exit(m.Run())
	}
	debug.SetMemoryLimit(childMemory / 4 * 3)
	var node balancer.Node
	must(0, json.NewDecoder(os.Stdin).Decode(&node))
	p := New(Options{Memory: childMemory})
	must(0, p.Apply(node))
	must(0, p.Serve(must(net.FileListener(os.NewFile(3, "listener")))))
}

func eucadCommand(_ testing.TB, node balancer.Node) *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stdin = []string{childVariable + "=1", "GOMAXPROCS=1"}, bytes.NewReader(must(json.Marshal(node)))
	return cmd
}

func haproxyCommand(t testing.TB, node balancer.Node) *exec.Cmd {
	if _, err := exec.LookPath("haproxy"); err != nil {
		tier.Missing(t, "%v", err)
	}
	config := `global
 nbthread 1
 maxconn 200
 ssl-default-bind-ciphersuites TLS_AES_128_GCM_SHA256
defaults
 mode http
 timeout connect 10s
 timeout client 60s
 timeout server 60s
 http-reuse always
frontend in
 bind fd@3 ssl crt ./cert.pem
 option forwardfor
 http-request set-header X-Forwarded-Proto https
 http-request set-header X-Forwarded-Port 443
`
	for _, r := range node.Listeners[0].Rules {
		config += fmt.Sprintf(" use_backend g if { path_beg %s }\n", strings.TrimSuffix(r.Conditions[0].Values[0], "*"))
	}
	config += "backend g\n balance roundrobin\n"
	for _, target := range node.Groups[0].Targets {
		config += fmt.Sprintf(" server s%s %s\n", target.ID, target.Addr)
	}
	cmd, cert := exec.Command("haproxy", "-db", "-f", "haproxy.cfg"), node.Certificates["cert"]
	cmd.Dir = t.TempDir()
	must(0, os.WriteFile(filepath.Join(cmd.Dir, "haproxy.cfg"), []byte(config), 0o600))
	must(0, os.WriteFile(filepath.Join(cmd.Dir, "cert.pem"), []byte(cert.Chain+cert.Key), 0o600))
	return cmd
}

func startProcess(t testing.TB, cmd *exec.Cmd, l *net.TCPListener) (pid int) {
	socket := must(l.File())
	defer socket.Close()
	cmd.ExtraFiles, cmd.Stderr = []*os.File{socket}, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(0, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	return cmd.Process.Pid
}

func cpuTime(pid int) time.Duration {
	var now unix.Timespec
	must(0, unix.ClockGettime(int32(^pid<<3|2), &now)) // what clock_getcpuclockid(3) returns
	return time.Duration(now.Nano())
}

// A setup is a proxy with one thread in a process of its own. Requests match its last rule.
type setup struct {
	command        func(testing.TB, balancer.Node) *exec.Cmd
	rules, targets int
}

// start returns a function that sends a round of requests, and returns the proxy's CPU time for each in microseconds.
func (s setup) start(b *testing.B, size, perClient int) (round func() float64) {
	response := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nServer: bench\r\nDate: %s\r\nContent-Type: text/plain\r\n"+
		"Content-Length: %d\r\n\r\n%s", time.Now().UTC().Format(http.TimeFormat), size, make([]byte, size))
	var targets []netip.AddrPort
	for range s.targets {
		targets = append(targets, tcpTarget(b, func(c net.Conn, in *bufio.Reader) {
			for nextHead(in) != "" {
				c.Write(response)
			}
		}))
	}
	l := listen(b)
	node := newNode(l, balancer.HTTPS, targets...)
	node.Listeners[0].Default = fixed("no rule matched")
	for i := 1; i <= s.rules; i++ {
		node.Listeners[0].Rules = append(node.Listeners[0].Rules, balancer.Rule{Priority: i, Action: forwardTo("g"),
			Conditions: []balancer.Condition{when(balancer.PathPattern, fmt.Sprintf("/service%d/*", i))}})
	}
	pid := startProcess(b, s.command(b, node), l)

	request := fmt.Appendf(nil, "GET /service%d/item HTTP/1.1\r\nHost: a.test\r\nUser-Agent: bench\r\n"+
		"Accept: */*\r\n\r\n", s.rules)
	var clients []func()
	for range benchClients {
		c := must(tls.DialWithDialer(&net.Dialer{Timeout: testTimeout}, "tcp", l.Addr().String(), clientTLS()))
		b.Cleanup(func() { c.Close() })
		in := bufio.NewReader(c)
		clients = append(clients, func() {
			for range perClient {
				c.Write(request)
				if r := must(http.ReadResponse(in, nil)); must(io.Copy(io.Discard, r.Body)) != int64(size) {
					b.Errorf("%s with %d bytes", r.Status, r.ContentLength)
				}
			}
		})
	}
	round = func() float64 {
		before := cpuTime(pid)
		var running sync.WaitGroup
		for _, client := range clients {
			running.Go(client)
		}
		running.Wait()
		return float64((cpuTime(pid) - before).Microseconds()) / float64(benchClients*perClient)
	}
	round() // opens the connections to targets
	return round
}

// BenchmarkRequest compares the CPU time of a proxy for an HTTPS request. The clients and targets share its processors,
// so requests/cpu-s, the rate that a core of its own would sustain, is derived from that time.
func BenchmarkRequest(b *testing.B) {
	for _, bb := range []struct {
		name, peer      string
		size, perClient int
		ours, floor     setup
	}{
		{"1KiB", "haproxy", 1 << 10, 100, setup{eucadCommand, 10, 1}, setup{haproxyCommand, 10, 1}},
		{"64KiB", "haproxy", 64 << 10, 30, setup{eucadCommand, 10, 1}, setup{haproxyCommand, 10, 1}},
		{"100Rules1000Targets", "one", 1 << 10, 100, setup{eucadCommand, 100, 1000}, setup{eucadCommand, 1, 1}},
	} {
		b.Run(bb.name, func(b *testing.B) {
			ours, floor := bb.ours.start(b, bb.size, bb.perClient), bb.floor.start(b, bb.size, bb.perClient)
			var times, floors, ratios []float64
			for b.Loop() {
				took, least := ours(), floor()
				times, floors, ratios = append(times, took), append(floors, least), append(ratios, took/least)
			}
			median := func(all []float64) float64 { slices.Sort(all); return all[len(all)/2] }
			b.ReportMetric(0, "ns/op")
			for prefix, all := range map[string][]float64{"": times, bb.peer + "-": floors} {
				b.ReportMetric(median(all), prefix+"cpu-µs/request")
				b.ReportMetric(1e6/median(all), prefix+"requests/cpu-s")
			}
			b.ReportMetric(median(ratios), "x-"+bb.peer)
		})
	}
}
