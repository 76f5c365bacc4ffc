package frontend

import (
	"context"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud/usage"
)

// awaitDowntime returns the first incident of i-1 with a cause.
func (p *poolSite) awaitDowntime(t *testing.T, cause string) (found usage.Incident) {
	t.Helper()
	eventually(t, func() bool {
		var all []usage.Incident
		p.must(p.f.DB().Service(t.Context(), p.account, time.Time{}, time.Now().Add(time.Hour),
			func(_ string, _ time.Time, s *usage.Service) { all = append(all, s.Incidents[usage.Availability]...) }))
		for _, in := range usage.Largest(usage.Availability, all, len(all)) {
			if in.Resource == "i-1" && strings.Contains(in.Cause, cause) {
				found = in
				return true
			}
		}
		return false
	})
	return found
}

func TestDowntimeOfRealVolumeServer(t *testing.T) {
	t.Parallel()
	p := newPoolSite(t)
	d := p.launched()
	p.write(func(tx store.Tx) error {
		tx.Meter(usage.Event{Account: p.account, ID: "i-1", N: 1, Kind: usage.Kind{What: usage.Instance, State: "running"}})
		return nil
	})

	// The front end and the volume server are one process, which is killed.
	const away = 300 * time.Millisecond
	path, killed := filepath.Join(t.TempDir(), "heartbeat"), time.Now()
	p.must(os.WriteFile(path, nil, 0o600))
	p.restart(func() {
		time.Sleep(away)
		p.here.Heartbeat = volume.OpenHeartbeat(path)
	})
	in := p.awaitDowntime(t, d.ID+" waited while its volume server")
	if got := time.Duration(in.Amount) * time.Millisecond; got < away || got > time.Since(killed)+time.Second {
		t.Errorf("a restart of %s has cost %s", away, got)
	}

	restrict := func(r block.Restriction) { p.must(p.here.Restrict(t.Context(), "", r)) }
	restrict(block.Restriction{IDs: map[string]bool{d.ID: true}, Leave: math.MaxInt64, For: time.Hour})
	written := make(chan error, 1)
	go func() {
		_, err := p.sector(d, "text")
		written <- err
	}()
	p.awaitDowntime(t, "over its disk-share")

	// Other hosts send the same details, and those of the last release only the IDs.
	head := p.join(peer.Cluster, "az1", "h2").creds
	older := peer.Handle(func(context.Context, struct{}) (map[string][]string, error) {
		return map[string][]string{"IDs": {d.ID}}, nil
	})
	got, err := p.serveVolumes(t, head, volume.Handler(p.here)).Stalls(t.Context())
	if err != nil || got.Volumes[d.ID] != block.StallOnShare || len(got.Gaps) != 1 || got.Gaps[0].Length < away {
		t.Errorf("a remote head reports %+v, %v", got, err)
	}
	got, err = p.serveVolumes(t, head, http.HandlerFunc(older)).Stalls(t.Context())
	if _, stalled := got.Volumes[d.ID]; err != nil || !stalled {
		t.Errorf("an older head reports %+v, %v", got, err)
	}
	restrict(block.Restriction{})
	p.must(<-written)

	p.restart(func() { p.must(os.Rename(p.pool, p.pool+"-unmounted")) })
	p.awaitDowntime(t, "its pool was missing")
}
