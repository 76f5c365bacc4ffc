package application

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"eucad/api/service/loadtest"
	"eucad/api/service/servicetest"
	"eucad/api/ssm/agenttest"
	"eucad/api/ssm/channel"
	"eucad/roles/peer"
)

func clientWith(dial func(address string) (net.Conn, error)) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DialTLSContext: func(_ context.Context, _, address string) (net.Conn, error) { return dial(address) }}}
}

// bareRelay copies messages between its first two WebSockets.
func bareRelay(b *testing.B) (url string) {
	var arrived atomic.Int32
	ends := [2]chan *websocket.Conn{make(chan *websocket.Conn, 1), make(chan *websocket.Conn, 1)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		own, err := websocket.Accept(w, r, nil)
		n, ctx := arrived.Add(1)-1, context.Background()
		ends[n] <- own
		for other := <-ends[1-n]; err == nil; {
			kind, frame, readErr := own.Read(ctx)
			if err = readErr; kind == websocket.MessageBinary {
				err = other.Write(ctx, kind, frame)
			}
		}
	}))
	b.Cleanup(server.Close)
	return strings.Replace(server.URL, "http", "ws", 1)
}

// BenchmarkForwardedPort downloads, because the plugin limits uploads to 1 MB a second by itself.
func BenchmarkForwardedPort(b *testing.B) {
	const size = 4 << 20
	s, url := newPluginSite(b), bareRelay(b)
	ours := s.forward()
	conn, err := agenttest.Dial(b.Context(), nil, url, nil, "token")
	s.Must(err)
	bare := s.connectTunnel(agenttest.NewEnd(b.Context(), channel.TypeOutput, conn), ours.session,
		s.runPlugin("bare", "token", url))
	var took [2]time.Duration
	for b.Loop() {
		for n, c := range []*tunnel{bare, ours} {
			start := time.Now()
			s.transfer(c, c.far, size)
			took[n] += time.Since(start)
		}
	}
	b.ReportMetric(float64(b.N*size>>20)/took[1].Seconds(), "MiB/s")
	b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "x-bare")
}

// newFleet returns the unconnected agents of running instances, and a subnet with space for spare more.
func newFleet(b *testing.B, size, spare int) (s *agentSite, subnet string, agents []*agenttest.Agent) {
	site, subnet := newLargeSite(b)
	s = newAgentSite(site)
	s.vpc = s.do("ec2:DescribeSubnets SubnetId.1=" + subnet).Field("vpcId")
	s.tag(s.vpc, "eucad:aws-names", "regional")
	for n := range (size + spare) / 128 {
		s.addHost(fmt.Sprint("more", n), "test-1a")
	}
	var launched strings.Builder
	for range size / 100 {
		launched.WriteString(s.do(runInstances(100, subnet) + " IamInstanceProfile.Name=agent").OK().Body)
	}
	s.awaitRunning(int64(size))
	for _, id := range regexp.MustCompile(`<instanceId>([^<]+)`).FindAllStringSubmatch(launched.String(), -1) {
		agents = append(agents, s.Agent(strings.Clone(id[1])))
	}
	return s, subnet, agents
}

// BenchmarkCommandGrowth runs a command until all results are stored, on 100 instances and on 1,000.
func BenchmarkCommandGrowth(b *testing.B) {
	var sites [2]*agentSite
	for n, size := range []int{100, 1000} {
		s, _, agents := newFleet(b, size, 0)
		for _, a := range agents {
			orders, err := a.Connect(b.Context())
			s.Must(err)
			go func() {
				for o := range orders {
					a.Acknowledge(o.JobID, channel.JobAccepted)
					a.Reply(o.JobID, "Success", "done")
				}
			}()
		}
		sites[n] = s
	}
	var costs [2]cost
	for b.Loop() {
		for n, s := range sites {
			costs[n].measure(s.scalingSite, func() {
				id := s.ssm("SendCommand", shellScript+`"Targets": [{"Key": "InstanceIds", "Values": ["*"]}]`).OK().
					Field("CommandId")
				for !strings.Contains(s.ssm("ListCommands", `"CommandId": %q`, id).OK().Body, "Success") {
					time.Sleep(5 * time.Millisecond)
				}
			})
		}
	}
	costs[1].report(b, costs[0], "100")
}

// An abandonedConn stays open and silent once it is marked, so that the client's memory above it can be freed.
type abandonedConn struct {
	net.Conn
	marked atomic.Bool
}

func (c *abandonedConn) Write(p []byte) (int, error) {
	if c.marked.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(p)
}

func (c *abandonedConn) Close() error {
	if c.marked.Load() {
		return nil
	}
	return c.Conn.Close()
}

// remoteGuests returns a client that connects as a guest on another host does: its TLS runs inside the node's.
func (s *agentSite) remoteGuests(last *atomic.Pointer[abandonedConn]) *http.Client {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, err := peer.Upgrade(w, r, "s3"); err == nil {
			s.FrontEnd().Endpoints.ServeS3(r.Context(), servicetest.RelayConn{Conn: c, Port: 443}, s.vpc,
				netip.MustParseAddr("10.0.0.9"))
		}
	}))
	s.t.Cleanup(server.Close)
	return clientWith(func(address string) (net.Conn, error) {
		tcp, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			return nil, err
		}
		c := &abandonedConn{Conn: tcp}
		last.Store(c)
		config := &tls.Config{ServerName: strings.TrimSuffix(address, ":443"), InsecureSkipVerify: true}
		node := tls.Client(c, config)
		_, err = io.WriteString(node, "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: s3\r\n\r\n")
		_, readErr := node.Read(make([]byte, 512))
		return tls.Client(node, config), cmp.Or(err, readErr)
	})
}

// holdElsewhere moves connections to another process until ctx ends, so that this one has only the server's files.
func (s *agentSite) holdElsewhere(ctx context.Context, conns []net.Conn) {
	holder := exec.CommandContext(ctx, "sleep", "3600")
	for _, c := range conns {
		file, err := c.(*net.TCPConn).File()
		s.Must(cmp.Or(err, c.Close()))
		defer file.Close()
		holder.ExtraFiles = append(holder.ExtraFiles, file)
	}
	s.Must(holder.Start())
	s.t.Cleanup(func() { holder.Wait() })
}

// BenchmarkIdleAgents measures the heap and stacks of 10,000 connected agents, and launches before, during and after
// their connection. Meanwhile one agent sends the pings and heartbeats of all.
func BenchmarkIdleAgents(b *testing.B) {
	const size, launches = 10_000, 8000
	s, subnet, agents := newFleet(b, size, 3*launches)
	var last atomic.Pointer[abandonedConn]
	client, running := s.remoteGuests(&last), int64(size)
	launch := func() float64 {
		start := time.Now()
		loadtest.AtOnce(8, func() {
			for range launches / 8 {
				s.do(runInstances(1, subnet)).OK()
			}
		})
		running += launches
		s.awaitRunning(running)
		return time.Since(start).Seconds()
	}
	without, before := launch(), loadtest.LiveMemory()
	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	var conns []net.Conn
	for _, a := range agents {
		remote := *a
		remote.Client = client
		conn, err := remote.Open(b.Context(), "control", a.Instance)
		s.Must(err)
		last.Load().marked.Store(true)
		conn.Close()
		if conns = append(conns, last.Load().Conn); len(conns) == 1000 {
			s.holdElsewhere(ctx, conns)
			conns = nil
		}
	}
	each := (loadtest.LiveMemory() - before) / size
	s.ssm("GetConnectionStatus", `"Target": %q`, agents[1].Instance).OK(`"connected"`)

	_, err := agents[0].Connect(ctx)
	s.Must(err)
	for period, call := range map[time.Duration]func(){
		54 * time.Second: func() { agents[0].Send("ping", nil) },
		5 * time.Minute:  func() { agents[0].Call(ctx, "UpdateInstanceInformation") },
		10 * time.Minute: func() { agents[0].Call(ctx, "ListInstanceAssociations") },
	} {
		go func() {
			for tick := time.Tick(period / size); ctx.Err() == nil; <-tick {
				call()
			}
		}()
	}
	with := launch()
	stop()
	loadtest.LiveMemory()
	b.ReportMetric(each/1024, "KiB/agent")
	b.ReportMetric((without+launch())/2/with, "x-none")
}
