// Package monitor brings the load and the text logs of databases to CloudWatch, once a minute.
package monitor

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"eucad/api/rds/server/observe"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/rds"
	"eucad/store/module/series"
)

const (
	// sampleAt is when in each minute the guests are asked, so that their answers count for that minute.
	sampleAt = 50 * time.Second

	passTime = 45 * time.Second // what is left of the logs waits for the next pass
)

// A Monitor reads the guests that serve DB instances.
type Monitor struct {
	service.Deps
	Series *series.Store

	// Guest is that of control.Manager.
	Guest func(database, server string) http.RoundTripper

	next time.Time // zero while the cloud has no database
}

// Loop returns the background work.
func (m *Monitor) Loop() service.Loop {
	return service.Loop{Name: "database metrics", Until: m.pass, On: []store.Kind{rds.KindDatabase}}
}

func (m *Monitor) pass(ctx context.Context) (time.Time, error) {
	now := m.DB.Now()
	if now.Before(m.next) && m.next.Sub(now) <= time.Minute { // unless the clock was set back
		return m.next, nil
	}
	byAccount, err := m.readDatabases(ctx)
	if err != nil {
		return time.Time{}, err
	}
	due := !m.next.IsZero()
	m.next = time.Time{}
	if len(byAccount) > 0 {
		m.next = now.Add(-sampleAt).Truncate(time.Minute).Add(time.Minute + sampleAt)
	}
	if due {
		m.visitAll(ctx, byAccount, now)
	}
	return m.next, nil
}

// readDatabases returns those that have instances.
func (m *Monitor) readDatabases(ctx context.Context) (map[string][]*rds.Database, error) {
	byAccount := map[string][]*rds.Database{}
	return byAccount, m.DB.Read(ctx, func(rx store.Rx) error {
		all, err := rds.Databases.All(ctx, rx)
		for _, d := range all {
			if len(d.Members) > 0 {
				byAccount[d.AccountID] = append(byAccount[d.AccountID], &d)
			}
		}
		return err
	})
}

// visitAll asks all guests at once, so that none can delay another. An account exports one log at a time, which limits
// the memory that its guests can take.
func (m *Monitor) visitAll(ctx context.Context, byAccount map[string][]*rds.Database, now time.Time) {
	ctx, cancel := m.DB.Clock().WithTimeout(ctx, passTime)
	defer cancel()
	var visits sync.WaitGroup
	for _, databases := range byAccount {
		var exporting sync.Mutex
		for _, d := range databases {
			for n := range d.Members {
				if i := m.Reach(d, &d.Members[n]); i != nil {
					visits.Go(func() { m.visit(ctx, i, now, &exporting) })
				}
			}
		}
	}
	visits.Wait()
}

func (m *Monitor) visit(ctx context.Context, i *Instance, now time.Time, exporting *sync.Mutex) {
	s, err := ask[observe.Sample](ctx, i, observe.SamplePath, nil, maxList)
	if err == nil {
		m.record(i, &s, now)
		exporting.Lock()
		defer exporting.Unlock()
		err = m.export(ctx, i, known(s.Files))
	}
	if err != nil { // a tenant can cause that, and the controller notices a guest that has failed
		slog.Debug("a database's metrics or logs are late", "account", i.database.AccountID, "database", i.database.ID,
			"err", err)
	}
}
