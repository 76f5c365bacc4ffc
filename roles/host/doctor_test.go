package host

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/store/base/trouble"
)

// noLibvirt is a host whose guests nobody can tell.
type noLibvirt struct{}

func (noLibvirt) Orphans(context.Context) ([]string, error) {
	return nil, errors.New("libvirtd does not answer")
}

func (noLibvirt) RemoveOrphan(context.Context, string) error { return nil }

// What is known to be wrong is told though the hypervisor does not answer.
func TestDoctorWithoutLibvirt(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "eucad") // a socket's path has at most 108 bytes
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	l, err := net.Listen("unix", filepath.Join(dir, "eucad.sock"))
	if err != nil {
		t.Fatal(err)
	}
	var troubles trouble.List
	troubles.Set("row instance i-1", errors.New("damaged"), "")
	mux := http.NewServeMux()
	mux.Handle("GET /troubles", admin.TroublesHandler(&troubles))
	admin.HandleOrphans(mux, noLibvirt{})
	s := &http.Server{Handler: mux}
	go s.Serve(l)
	defer s.Close()

	var bad []string
	for _, f := range askRunning(t.Context(), dir) {
		if !f.OK {
			bad = append(bad, f.What)
		}
	}
	if all := strings.Join(bad, "\n"); len(bad) != 2 || !strings.Contains(all, "row instance i-1") ||
		!strings.Contains(all, "libvirtd") {
		t.Errorf("wrong is %q; want the row, and libvirtd", bad)
	}
}

func TestEmulationIsOnlyANote(t *testing.T) {
	t.Parallel()
	installed, trial := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(trial, "up.env"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, dir, device string
		note              bool
	}{
		{"no device", installed, filepath.Join(installed, "kvm"), true},
		{"trial cloud", trial, os.DevNull, true},
		{"unused device", installed, os.DevNull, false},
	} {
		if f := emulationFinding("slow", tt.dir, tt.device); f.OK != tt.note || f.Note != tt.note || f.Fix == "" {
			t.Errorf("%s: %+v, want a note = %t", tt.name, f, tt.note)
		}
	}
}
