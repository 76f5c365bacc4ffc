package frontend

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/backup"
)

// A restored front end stays isolated across restarts, and a host that has connected stays known.
func TestIsolationLastsUntilTheHostConnects(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	head := s.join(peer.Cluster, "eucad-1b", "head")
	if err := head.head(""); err != nil {
		t.Fatal(err)
	}
	s.stop()
	path, err := backup.Make(t.Context(), s.cfg.Dir, nil, time.Now())
	if err == nil {
		_, err = backup.RestoreFrom(t.Context(), s.cfg.Dir, path, backup.RestoreOptions{Rewind: true}, time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	restart := func() error {
		s.stop()
		s.start()
		_, err := s.f.Hosts.Node(t.Context(), "head")
		return err
	}
	for range 2 {
		if err := restart(); err == nil || !strings.Contains(err.Error(), "head has not connected") {
			t.Errorf("a client of a head that has not connected: %v", err)
		}
	}
	told := errors.New("told")
	err = head.Watch(t.Context(), plan.PlanPath, "", func(string, json.RawMessage) error { return told })
	if err != told {
		t.Fatal(err)
	}
	if err := restart(); err != nil {
		t.Errorf("after the head has connected: %v", err)
	}
}
