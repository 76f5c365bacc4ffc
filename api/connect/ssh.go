package connect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/hyper/attach"
	"eucad/net/guard"
)

const (
	// UserSuffix follows the instance's ID in the SSH user name.
	UserSuffix = ".port0"

	loginTime    = 30 * time.Second // from accepting a connection to its shell request
	goodbyeTime  = 2 * time.Second  // for the last message to reach the client
	acceptPause  = 100 * time.Millisecond
	maxAuthTries = 20 // an agent offers each of its keys
)

// grantKey finds the Grant in a connection's permissions.
type grantKey struct{}

// ServeSSH serves serial consoles on l until ctx ends. It closes l.
func (s *Server) ServeSSH(ctx context.Context, l net.Listener, hostKey ssh.Signer) error {
	secure := ssh.SupportedAlgorithms()
	config := &ssh.ServerConfig{ServerVersion: "SSH-2.0-eucad", MaxAuthTries: maxAuthTries,
		PublicKeyCallback: s.findGrant, PublicKeyAuthAlgorithms: secure.PublicKeyAuths,
		Config: ssh.Config{KeyExchanges: secure.KeyExchanges, Ciphers: secure.Ciphers, MACs: secure.MACs}}
	config.AddHostKey(hostKey)

	l = guard.New().Listen(l, guard.Source)
	context.AfterFunc(ctx, func() { l.Close() })
	var conns sync.WaitGroup
	defer conns.Wait()
	for {
		conn, err := l.Accept()
		if err == nil {
			conns.Go(func() { s.serveConn(ctx, conn, config) })
			continue
		}
		select { // the process may be out of file descriptors for a moment
		case <-ctx.Done():
			return nil
		case <-time.After(acceptPause):
			slog.Debug("cannot accept an SSH connection", "err", err)
		}
	}
}

// findGrant accepts a key that was pushed for the instance in the user name. Package ssh then verifies that the
// client has the private key.
func (s *Server) findGrant(conn ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
	if instance, ok := strings.CutSuffix(conn.User(), UserSuffix); ok {
		if g := s.keys.find(instance, key, false, time.Now()); g != nil {
			return &ssh.Permissions{ExtraData: map[any]any{grantKey{}: g}}, nil
		}
	}
	return nil, errors.New("the key was not pushed for this instance in the last minute")
}

// serveConn serves one shell session, and refuses everything else that SSH can do.
func (s *Server) serveConn(ctx context.Context, raw net.Conn, config *ssh.ServerConfig) {
	var workers sync.WaitGroup
	defer workers.Wait()
	defer raw.Close()
	raw.SetDeadline(time.Now().Add(loginTime))
	keepOnShutdown := context.AfterFunc(ctx, func() { raw.Close() })
	defer keepOnShutdown()
	conn, channels, requests, err := ssh.NewServerConn(raw, config)
	if err != nil {
		slog.Debug("SSH login failed", "from", raw.RemoteAddr(), "err", err)
		return
	}
	guard.Trust(guard.Context(ctx, raw))
	workers.Go(func() { ssh.DiscardRequests(requests) })

	// A session lasts until the client closes it or Run ends it, which tells the user why.
	session, closed := context.WithCancel(context.WithoutCancel(ctx))
	defer closed()
	shell := make(chan ssh.Channel, 1)
	workers.Go(func() {
		defer closed()
		serveChannels(channels, shell, closed, &workers)
	})
	select {
	case <-session.Done():
	case channel := <-shell:
		keepOnShutdown()
		raw.SetDeadline(time.Time{})
		g := conn.Permissions.ExtraData[grantKey{}].(*Grant)
		s.Relay(session, g, attach.Serial, &sshClient{channel, conn, raw, g.instance})
		conn.Wait() // closing first could reset the connection before the client has read the last message
	}
}

// serveChannels accepts the connection's first session. It sends it to shell when the client asks for a shell,
// and calls closed when the session ends.
func serveChannels(channels <-chan ssh.NewChannel, shell chan<- ssh.Channel, closed func(), workers *sync.WaitGroup) {
	accepted := false
	for c := range channels {
		if accepted || c.ChannelType() != "session" {
			c.Reject(ssh.Prohibited, "a connection carries only one serial console")
			continue
		}
		channel, requests, err := c.Accept()
		if accepted = err == nil; !accepted {
			continue
		}
		workers.Go(func() {
			defer closed()
			started := false
			for r := range requests {
				start := r.Type == "shell" && !started
				r.Reply(start || r.Type == "pty-req", nil) // a serial line has no terminal modes to set
				if start {
					started = true
					shell <- channel
				}
			}
		})
	}
}

// An sshClient is a Client over an SSH session.
type sshClient struct {
	ssh.Channel
	conn     ssh.ConnMetadata
	raw      net.Conn
	instance string
}

func (c *sshClient) Describe() (source, agent string) {
	source, _, _ = net.SplitHostPort(c.raw.RemoteAddr().String())
	return source, string(c.conn.ClientVersion())
}

// Ready writes to standard output, because OpenSSH may print standard error after the guest's first bytes.
func (c *sshClient) Ready() error {
	_, err := fmt.Fprintf(c,
		"Connected to the serial console of %s. Press Enter for a prompt. To leave, press Enter and type ~.\r\n",
		c.instance)
	return err
}

func (*sshClient) Check(context.Context) error { return nil }

func (c *sshClient) End(reason error) {
	time.AfterFunc(goodbyeTime, func() { c.raw.Close() }) // a deadline does not apply to waiting for the client's window
	var exit struct{ Status uint32 }
	if !errors.Is(reason, errClientLeft) {
		exit.Status = 1
		fmt.Fprintf(c.Stderr(), "\r\n%s\r\n", Explain(reason))
	}
	c.SendRequest("exit-status", false, ssh.Marshal(exit))
	c.Close()
}
