package lead

import (
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/sql/postgres"
)

func TestRollbackWatch(t *testing.T) {
	type row struct{ term, beats int64 }
	for name, tt := range map[string]struct {
		rows []row // three seconds apart
		lost bool
	}{
		"takeovers":                     {[]row{{1, 50}, {2, 0}, {2, 3}, {3, 0}, {3, 1}, {3, 2}}, false},
		"abandoned heartbeats":          {[]row{{1, 50}, {1, 48}, {1, 48}, {1, 48}}, false},
		"abandoned takeovers":           {[]row{{1, 50}, {2, 0}, {3, 0}, {1, 50}, {1, 50}, {1, 50}}, false},
		"a glimpse of a former primary": {[]row{{2, 50}, {1, 90}, {1, 90}, {2, 58}, {1, 90}}, false},
		"an asynchronous standby":       {[]row{{1, 50}, {1, 45}, {1, 45}, {1, 45}, {2, 0}}, true},
		"a former primary that stays":   {[]row{{9, 90}, {7, 30}, {8, 0}, {9, 3}, {9, 100}}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w rollbackWatch
			for _, r := range tt.rows {
				w.observe(postgres.Leader{Term: r.term, Beats: r.beats})
				time.Sleep(3 * time.Second)
			}
			if (w.lost != nil) != tt.lost {
				t.Errorf("%s: got %v, want a loss: %v", name, w.lost, tt.lost)
			}
		})
	}
}

// The former leader takes over at once after a failover, so it is the one that must notice a short rollback.
func TestRollbackIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		time.Sleep(10 * beatEvery)
		for _, name := range names {
			c.host(name).database.SetCut(true)
		}
		time.Sleep(leaseTime + beatEvery)
		c.sql(`UPDATE leader SET beats = beats - 5`)
		for _, name := range names {
			c.host(name).database.SetCut(false)
		}
		c.awaitLeader("a")
		time.Sleep(2 * beatEvery)
		c.expect(c.admin("a", "GET", "/troubles", nil), 200, "had lost commits")
	})
}
