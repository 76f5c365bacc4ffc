package admin

import (
	"context"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/storetest"
)

func TestCheckupsAreSharedAndDoNotWaitForSlowHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs, hosts := 0, make(chan struct{})
		none := func(context.Context) ([]Finding, error) { return nil, nil }
		db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		s := &Server{DB: db, SinglePoints: none, Doctor: func(context.Context) []Finding {
			runs++
			<-hosts
			return []Finding{{What: "slow"}}
		}}
		s.Capacities, s.FrontEnds, s.Clusters = noCapacities{}, noFrontEnds{}, func() []string { return nil }
		go s.RunCheckups(t.Context())
		ask := func(method string, running bool, findings, wantRuns int) {
			t.Helper()
			c, _ := s.checkup(httptest.NewRequest(method, "/", nil))
			synctest.Wait()
			if c.Running != running || len(c.Findings) != findings || runs != wantRuns {
				t.Fatalf("%s: %+v after %d runs, want running %v with %d findings after %d", method, c, runs, running,
					findings, wantRuns)
			}
		}
		ask("GET", true, 0, 1)
		ask("POST", true, 0, 1)
		hosts <- struct{}{}
		synctest.Wait()
		ask("GET", false, 1, 1)
		<-time.After(checkupLifetime + time.Second) // of the bubble's clock
		ask("GET", true, 1, 2)
		close(hosts)
		synctest.Wait()
		ask("POST", false, 1, 3)
	})
}

type (
	noCapacities struct{}
	noFrontEnds  struct{ FrontEnds }
)

func (noCapacities) Refresh(context.Context) {}
func (noCapacities) All() []Capacity         { return nil }
func (noCapacities) Findings() []Finding     { return nil }
func (noFrontEnds) List() []FrontEnd         { return nil }
