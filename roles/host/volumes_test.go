package host

import (
	"context"
	"errors"
	"testing"

	"eucad/roles/config"
	"eucad/roles/peer/volume"
)

func TestVolumeServerReportsItsRestart(t *testing.T) {
	t.Parallel()
	c := config.Default()
	c.Dir = t.TempDir()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for restarts := range 2 {
		s, err := openVolumes(t.Context(), c, "h1", volume.Snapshots{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		stalls, err := volume.StallsOf(t.Context(), s.Server)
		if err = errors.Join(err, s.run(ended), s.close()); err != nil || len(stalls.Gaps) != restarts {
			t.Errorf("after %d restarts: gaps %v, %v", restarts, stalls.Gaps, err)
		}
	}
}
