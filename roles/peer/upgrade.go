package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"time"

	"golang.org/x/sync/errgroup"
)

// Upgrade has the connection of a request speak another protocol from now on, which the
// caller asked for by Client.Connect. The server speaks first. The connection ends with
// the handler; the context of the request goes on until then.
func Upgrade(w http.ResponseWriter, r *http.Request, protocol string) (net.Conn, error) {
	if r.Header.Get("Upgrade") != protocol {
		return nil, Errorf(http.StatusUpgradeRequired, BadRequest, "%.100s is for the protocol %s", r.URL.Path, protocol)
	}
	version := w.Header().Get(versionHeader)
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	if err = c.SetDeadline(time.Time{}); err == nil {
		_, err = fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %s\r\n\r\n",
			protocol, versionHeader, version)
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("%w: the client disconnected: %w", context.Canceled, err)
	}
	return batched(c, c), nil
}

// Connect has the peer speak another protocol; see Upgrade. The caller closes the
// connection, which outlives ctx and c.
func (c *Client) Connect(ctx context.Context, path, protocol string) (net.Conn, error) {
	c = c.route()
	var conn net.Conn
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { conn = i.Conn }})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", protocol)
	res, err := c.do(c.bulk, req)
	if err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusSwitchingProtocols {
		res.Body.Close()
		return nil, c.explain(http.MethodGet, path, fmt.Errorf("the peer does not speak %s", protocol))
	}
	return batched(conn, res.Body), nil
}

// Splice has two connections be one, until either side has gone or ctx ends. Both are closed
// then: who is left has to come again.
func Splice(ctx context.Context, a, b io.ReadWriteCloser) error {
	end := func() {
		a.Close()
		b.Close()
	}
	defer context.AfterFunc(ctx, end)()
	var g errgroup.Group
	pass := func(to io.Writer, from io.Reader) {
		g.Go(func() error {
			defer end()
			_, err := io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, 256<<10))
			return err
		})
	}
	pass(a, b)
	pass(b, a)
	if err := g.Wait(); err != nil && ctx.Err() == nil && !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}
