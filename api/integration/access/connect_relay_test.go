package access

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"eucad/api/authz"
	"eucad/api/connect"
	"eucad/hyper/attach"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

// A stalledClient accepts no bytes, like an SSH client whose window is 0.
type stalledClient struct {
	net.Conn
	attached chan struct{}
	reason   error
}

func (*stalledClient) Describe() (source, agent string) { return "192.0.2.1", "stalled" }
func (*stalledClient) Check(context.Context) error      { return nil }

func (c *stalledClient) Ready() error {
	close(c.attached)
	_, err := io.WriteString(c, "ready")
	return err
}

func (c *stalledClient) End(reason error) {
	c.reason = reason
	c.Close()
}

func TestStalledClientIsEnded(t *testing.T) {
	s := newConnectSite(t)
	id := s.launch(s.Root, 1)[0]
	ends := func(message string, cause func(*connect.Server)) {
		server := connect.NewServer(connect.Options{DB: s.FrontEnd().DB(), Attach: s.FrontEnd().Guests.Attach,
			Trail: audit.Open(t.TempDir(), "test-1", nil),
			Identify: func(context.Context, cloud.Call) (*authz.Identity, error) {
				return &authz.Identity{Account: s.Root.Account}, nil
			}})
		conn, _ := net.Pipe()
		c, ended := &stalledClient{Conn: conn, attached: make(chan struct{})}, make(chan struct{})
		go func() {
			defer close(ended)
			grant := connect.NewGrant(id, cloud.Call{AccountID: s.Root.Account}, &authz.Caller{})
			server.Relay(t.Context(), grant, attach.Serial, c)
		}()
		select {
		case <-c.attached:
			cause(server)
		case <-ended:
		}
		select {
		case <-ended:
		case <-time.After(15 * time.Second):
			t.Fatalf("the stream is still open, want it to end with %q", message)
		}
		if got := connect.Explain(c.reason); !strings.Contains(got, message) {
			t.Errorf("the stream ended with %q, want %q", got, message)
		}
	}
	ends("restarting", func(server *connect.Server) {
		stopped, stop := context.WithCancel(t.Context())
		stop()
		go server.Run(stopped)
	})
	ends("turned off", func(*connect.Server) { s.Root.Query("ec2:DisableSerialConsoleAccess").OK() })
}
