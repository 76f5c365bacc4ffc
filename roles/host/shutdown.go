package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"eucad/hyper/libvirt"
	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/roles/node"
	"eucad/store/base/file"
)

// nodeSocket, in Config.Dir, takes the request to shut guests down. It is apart from the
// admin API, which audits its requests: a host must shut down with a full or damaged store too.
const nodeSocket = "node.sock"

// startWait is for an eucad that holds its directory but does not listen yet, as it does when the
// host reboots right after an upgrade. eucad-guests.service allows for it.
const startWait = time.Minute

// serveShutdown answers ShutDownGuests until ctx ends.
func (h *host) serveShutdown(ctx context.Context, dir string) error {
	l, err := listen.Unix(filepath.Join(dir, nodeSocket))
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /shutdown", func(w http.ResponseWriter, _ *http.Request) {
		done, err := h.agent.ShutDownGuests(ctx) // continues if the caller is killed
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		json.NewEncoder(w).Encode(done)
	})
	s := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { s.Close() })()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// ShutDownGuests shuts down all guests of this host so that they start again with eucad. It
// returns those that shut down cleanly and those whose power was cut.
func ShutDownGuests(ctx context.Context, c config.Config) (clean, forced []string, err error) {
	for start := time.Now(); ; {
		done, err := requestShutdown(ctx, c.Dir)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
			done, err = shutDownWithoutDaemon(ctx, c) // waits for the lock, which paces this loop
		}
		if !errors.Is(err, file.ErrLocked) || time.Since(start) > startWait {
			return done.Clean, done.Forced, err
		}
	}
}

func requestShutdown(ctx context.Context, dir string) (done node.Shutdown, err error) {
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, nodeSocket))
		},
	}}
	req, err := http.NewRequestWithContext(ctx, "POST", "http://eucad/shutdown", nil)
	if err != nil {
		return done, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return done, fmt.Errorf("ask the eucad in %s to shut guests down: %w", dir, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
		return done, errors.New(strings.TrimSpace(string(text)))
	}
	return done, json.NewDecoder(resp.Body).Decode(&done)
}

// shutDownWithoutDaemon handles a host whose eucad was stopped first. Guests that wait for their
// volumes lose power at the deadline; libvirt-guests would wait five minutes for each in turn.
func shutDownWithoutDaemon(ctx context.Context, c config.Config) (done node.Shutdown, err error) {
	dir := filepath.Join(c.Dir, "node")
	machines, err := os.ReadDir(filepath.Join(dir, "machines"))
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(machines) == 0 {
		return done, nil
	}
	lock, err := file.LockStateDir(ctx, c.Dir)
	if err != nil {
		return done, err
	}
	defer lock.Close()
	d, err := libvirt.Open(libvirt.Options{Dir: dir, Socket: c.Libvirt})
	if err != nil {
		return done, err
	}
	defer d.Close()
	return node.ShutDownGuests(ctx, d)
}
