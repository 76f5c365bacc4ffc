package peer

import (
	"bufio"
	"context"
	"crypto/tls"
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
	c, err := upgrade(w, r, protocol, "")
	if err != nil {
		return nil, err
	}
	return batched(c, c), nil
}

// upgrade adds lines to the header of the response.
func upgrade(w http.ResponseWriter, r *http.Request, protocol, lines string) (net.Conn, error) {
	if r.Header.Get("Upgrade") != protocol {
		return nil, Errorf(http.StatusUpgradeRequired, BadRequest, "%.100s is for the protocol %s", r.URL.Path, protocol)
	}
	version := w.Header().Get(versionHeader)
	c, unused, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	*unused.Reader, *unused.Writer = bufio.Reader{}, bufio.Writer{} // or the server keeps 8 KiB until the handler ends
	if err = c.SetDeadline(time.Time{}); err == nil {
		_, err = fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %s\r\n%s\r\n",
			protocol, versionHeader, version, lines)
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("%w: the client disconnected: %w", context.Canceled, err)
	}
	return c, nil
}

// Connect has the peer speak another protocol; see Upgrade. The caller closes the
// connection, which outlives ctx and c. It breaks when a Failover leaves its route, because a frozen host would hold
// it open.
func (c *Client) Connect(ctx context.Context, path, protocol string) (net.Conn, error) {
	return c.connect(ctx, path, protocol, false)
}

func (c *Client) connect(ctx context.Context, path, protocol string, offerRecords bool) (net.Conn, error) {
	c = c.route()
	ctx, stop := until(ctx, c.chosen.left)
	defer stop()
	var conn net.Conn
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { conn = i.Conn }})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", protocol)
	if offerRecords {
		req.Header.Set(recordsHeader, recordFormat)
	}
	res, err := c.do(c.bulk, req)
	if err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusSwitchingProtocols {
		res.Body.Close()
		return nil, c.explain(http.MethodGet, path, fmt.Errorf("the peer does not speak %s", protocol))
	}
	stream := batched(conn, res.Body)
	if offerRecords && res.Header.Get(recordsHeader) == recordFormat {
		if stream, err = startRecords(conn.(*tls.Conn)); err != nil {
			return nil, c.explain(http.MethodGet, path, err)
		}
	}
	if c.chosen.left == nil {
		return stream, nil
	}
	onRoute, release := until(context.Background(), c.chosen.left)
	keep := context.AfterFunc(onRoute, func() { stream.Close() })
	return &routedConn{stream, func() { keep(); release() }}, nil
}

// A routedConn watches its route until it is closed.
type routedConn struct {
	net.Conn
	release func()
}

func (c *routedConn) Close() error {
	c.release()
	return c.Conn.Close()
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
			return copyGrowing(to, from)
		})
	}
	pass(a, b)
	pass(b, a)
	if err := g.Wait(); err != nil && ctx.Err() == nil && !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// copyGrowing copies until EOF. It takes a large buffer only for bulk data, because agents' connections idle for hours.
func copyGrowing(to io.Writer, from io.Reader) error {
	for buffer := make([]byte, recordSize/2); ; {
		n, err := from.Read(buffer)
		if n > 0 {
			if _, err := to.Write(buffer[:n]); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case n == len(buffer) && n < batchSize:
			buffer = make([]byte, batchSize)
		}
	}
}
