package control

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	maxHeader = 16 << 10
	maxError  = 2 << 10
	maxAnswer = 64 << 20 // above a function's largest result with its log

	// The windows limit what is buffered for a caller that does not read.
	streamWindow     = 512 << 10
	connectionWindow = 3 << 20

	pingAfter   = 15 * time.Second
	pingTimeout = 45 * time.Second // an emulated guest on a busy host is slow

	// A durable guest is asked for its metrics each minute. Pings in between would cost more than all else that it needs.
	durablePingAfter = 75 * time.Second
)

// A Client is one connection to a guest's supervisor. Its methods may be called concurrently.
type Client struct {
	port *hostPort
	conn *http.ClientConn
}

// Dial waits until the supervisor answers on conn, or ctx ends. The client owns conn, and Dial closes it on failure.
// Closing conn must interrupt its Read and Write. A new connection to a guest ends the previous one.
func Dial(ctx context.Context, conn io.ReadWriteCloser) (*Client, error) {
	return dialWith(ctx, conn, pingAfter)
}

// DialDurable is Dial for a guest whose failover does not depend on this connection. It notices a hang later.
func DialDurable(ctx context.Context, conn io.ReadWriteCloser) (*Client, error) {
	return dialWith(ctx, conn, durablePingAfter)
}

func dialWith(ctx context.Context, conn io.ReadWriteCloser, pingAfter time.Duration) (*Client, error) {
	r := bufio.NewReaderSize(conn, 32<<10)
	port := &hostPort{Reader: &pacedFrames{Reader: r}, conn: conn, done: make(chan struct{})}
	if err := greet(ctx, conn, r); err != nil {
		return nil, fmt.Errorf("wait for the guest's supervisor: %w", err)
	}
	t := &http.Transport{
		Protocols:              protocols(),
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return stream{port}, nil },
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHeader,
		HTTP2: &http.HTTP2Config{
			MaxReadFrameSize: 64 << 10, MaxReceiveBufferPerStream: streamWindow,
			MaxReceiveBufferPerConnection: connectionWindow, SendPingTimeout: pingAfter, PingTimeout: pingTimeout,
		},
	}
	defer context.AfterFunc(ctx, func() { port.Close() })()
	cc, err := t.NewClientConn(ctx, "http", "guest:80")
	if err != nil {
		port.Close()
		return nil, fmt.Errorf("connect to the guest's supervisor: %w", err)
	}
	return &Client{port, cc}, nil
}

// Ready returns when the guest has loaded its runtime. Until Configure, its memory may be saved as a template.
func (c *Client) Ready(ctx context.Context) error { return c.post(ctx, readyPath, nil) }

// Configure gives the guest its identity, and starts its network and scratch disk. Repeating it with the same host
// name and MAC address returns the first result; another identity is refused.
func (c *Client) Configure(ctx context.Context, id Identity) error {
	body, err := json.Marshal(id)
	if err != nil {
		return err
	}
	return c.post(ctx, configurePath, body)
}

func (c *Client) post(ctx context.Context, path string, body []byte) error {
	resp, err := Post(ctx, c, path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	return resp.Close()
}

// Post sends a request to a supervisor, and returns the body of its answer. Any status but 200 is an error.
func Post(ctx context.Context, rt http.RoundTripper, path string, body io.Reader) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://guest"+path, body)
	if err != nil {
		return nil, err
	}
	resp, err := rt.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxError))
	return nil, fmt.Errorf("%s: the guest answered %d: %q", path, resp.StatusCode, bytes.TrimSpace(text))
}

// RoundTrip sends a request to the guest's service. Reading more than 64 MiB of an answer fails.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := c.conn.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxAnswer)
	return resp, nil
}

// Done is closed when the connection has failed or was closed. A guest that hangs is noticed within a minute.
func (c *Client) Done() <-chan struct{} { return c.port.done }

// Close ends the connection and its requests.
func (c *Client) Close() error {
	err := c.port.Close()
	c.conn.Close()
	return err
}

// A hostPort is the host's end of the port, after the handshake.
type hostPort struct {
	io.Reader
	conn    io.WriteCloser
	closing sync.Once
	done    chan struct{}
}

func (h *hostPort) Write(p []byte) (int, error) {
	if _, err := h.conn.Write(escaped(p)); err != nil {
		h.Close()
		return 0, err
	}
	return len(p), nil
}

func (h *hostPort) Close() (err error) {
	h.closing.Do(func() {
		close(h.done)
		err = h.conn.Close()
	})
	return err
}
