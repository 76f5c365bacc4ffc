package host

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/store/base/file"
)

// An eucad that is starting holds its directory before it listens.
func TestShutdownWaitsForStartingDaemon(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "s") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := os.MkdirAll(filepath.Join(dir, "node/machines/i-1"), 0o700); err != nil {
		t.Fatal(err)
	}
	lock, err := file.LockStateDir(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	daemon := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"Clean": ["i-1"]}`)
	})}
	defer daemon.Close()
	defer time.AfterFunc(file.LockWait*3/2, func() {
		if l, err := listen.Unix(filepath.Join(dir, nodeSocket)); err == nil {
			daemon.Serve(l)
		}
	}).Stop()

	clean, _, err := ShutDownGuests(t.Context(), config.Config{Dir: dir})
	if err != nil || !slices.Equal(clean, []string{"i-1"}) {
		t.Errorf("ShutDownGuests = %v, %v; want the daemon's answer", clean, err)
	}
}
