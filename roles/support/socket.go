package support

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
)

const (
	// Socket, in the state directory, is where a running eucad serves its parts to its own user.
	Socket = "debug.sock"

	// Path is where a head or node serves them to the front end.
	Path = "/report"
)

// Fetch returns the parts of the eucad that runs in dir.
func Fetch(ctx context.Context, dir string) (parts []Part, _ error) {
	client := http.Client{Timeout: HostTime, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, Socket))
		},
	}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://eucad"+Path, nil)
	if err != nil {
		return nil, err
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("eucad is not running, hangs, or is an older release: %w", errors.Unwrap(err))
	}
	defer res.Body.Close()
	err = json.NewDecoder(res.Body).Decode(&parts)
	return parts, err
}
