package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// ErrNoRoute says that the eucad on this host does not serve a request.
var ErrNoRoute = errors.New("is not a front end, or is an older version; run this command on the front end")

// ErrNotRunning says that nothing listens on the admin socket.
var ErrNotRunning = errors.New("eucad is not running")

// A Client talks to the eucad that runs in a directory on this host.
type Client struct {
	dir  string
	http *http.Client
}

// NewClient returns a Client of the eucad that runs in dir.
func NewClient(dir string) *Client {
	sock := filepath.Join(dir, "eucad.sock")
	return &Client{dir, &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "unix", sock)
		},
	}}}
}

// Do sends a request and returns the answer's body, or what the answer says went wrong.
func (c *Client) Do(ctx context.Context, method, path string, body io.Reader, length int64) (io.ReadCloser, error) {
	if h, ok := ctx.Value(handlerKey{}).(http.Handler); ok {
		c = NewLocalClient(h)
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://eucad"+path, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set(operatorHeader, url.QueryEscape(cmp.Or(os.Getenv("SUDO_USER"), os.Getenv("USER"))))
	if length > 0 {
		r.ContentLength = length
	}
	resp, err := c.http.Do(r)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return nil, fmt.Errorf("%w in %s; %s", ErrNotRunning, c.dir, StartAdvice(c.dir))
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w on the admin socket in %s; run the command as root", fs.ErrPermission, c.dir)
	case err != nil:
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		e := &Error{}
		if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(e); err != nil || e.Message == "" {
			if resp.StatusCode == http.StatusNotFound {
				return nil, fmt.Errorf("the eucad in %s %w", c.dir, ErrNoRoute)
			}
			return nil, fmt.Errorf("eucad answered %s", resp.Status)
		}
		return nil, e
	}
	return resp.Body, nil
}

// Call sends a request without a body and reads the JSON answer into v.
func (c *Client) Call(ctx context.Context, method, path string, v any) error {
	body, err := c.Do(ctx, method, path, nil, 0)
	if err != nil {
		return err
	}
	defer body.Close()
	return json.NewDecoder(body).Decode(v)
}

// Import sends a file of size bytes, or -1, to a route that makes an image or a pack of it. It returns the last
// line of the response, which has the result, and passes the others to show.
func (c *Client) Import(
	ctx context.Context, route string, q url.Values, file io.Reader, size int64, show func(Progress),
) (Progress, error) {
	q.Set("size", strconv.FormatInt(size, 10))
	body, err := c.Do(ctx, "POST", route+"?"+q.Encode(), file, size)
	if err != nil {
		return Progress{}, err
	}
	defer body.Close()
	for lines := json.NewDecoder(body); ; {
		var p Progress
		switch err := lines.Decode(&p); {
		case err != nil:
			return p, fmt.Errorf("the import was interrupted: %w", err)
		case p.Error != nil:
			return p, p.Error
		case p.last():
			return p, nil
		}
		show(p)
	}
}
