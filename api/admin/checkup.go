package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// checkupLifetime is how long a result is used. A checkup asks every host, and open pages ask for it all the time.
	checkupLifetime = time.Minute

	// watchedLifetime is that for eucad status, metrics and notifications. Lost hosts and full pools do not depend on it.
	watchedLifetime = 5 * time.Minute

	// checkupWait is how long after the start of a checkup requests still wait for it, so that a dead host
	// does not hold them up.
	checkupWait = 300 * time.Millisecond
)

// A Checkup is what eucad doctor finds on all hosts.
type Checkup struct {
	Findings []Finding `json:"findings"`
	Finished time.Time `json:"finished,omitzero"` // zero until the first one has finished
	Running  bool      `json:"running"`           // a newer one is under way
}

// checkups has the last Checkup, which all requests share.
type checkups struct {
	once   sync.Once
	wanted chan struct{}

	mu      sync.Mutex
	last    Checkup
	started time.Time
	done    chan struct{} // closed when the running one has finished
}

func (c *checkups) requests() chan struct{} {
	c.once.Do(func() { c.wanted = make(chan struct{}, 1) })
	return c.wanted
}

// get returns the last Checkup, and starts a new one if that is older than lifetime. It waits for a running one until
// that has taken wait.
func (c *checkups) get(ctx context.Context, lifetime, wait time.Duration) Checkup {
	c.mu.Lock()
	if !c.last.Running && time.Since(c.last.Finished) >= lifetime {
		c.last.Running, c.started, c.done = true, time.Now(), make(chan struct{})
		c.requests() <- struct{}{} // it does not block, because none is running
	}
	done, limit := c.done, time.After(wait-time.Since(c.started))
	c.mu.Unlock()
	select {
	case <-done:
	case <-limit:
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// recent is get for a caller that asks all day. It asks more often after a failure, to notice its end.
func (c *checkups) recent(ctx context.Context, wait time.Duration) Checkup {
	lifetime := watchedLifetime
	c.mu.Lock()
	if slices.ContainsFunc(checkedFindings(c.last), func(f Finding) bool { return f.Severity() == Critical }) {
		lifetime = checkupLifetime
	}
	c.mu.Unlock()
	return c.get(ctx, lifetime, wait)
}

// checkup answers GET /cloud/checkup with the last Checkup, and starts a new one if that is old. A POST always does.
func (s *Server) checkup(r *http.Request) (Checkup, error) {
	lifetime := checkupLifetime
	if r.Method == http.MethodPost {
		lifetime = 0
	}
	c := s.checkups.get(r.Context(), lifetime, checkupWait)
	ofHosts := slices.DeleteFunc(slices.Clone(c.Findings), func(f Finding) bool { return f.ownTrouble })
	c.Findings = append(s.withCloudFindings(r.Context(), ofHosts), s.troubleFindings()...)
	return c, nil
}

// RunCheckups performs the checkups that requests ask for, until ctx ends.
func (s *Server) RunCheckups(ctx context.Context) error {
	for c := &s.checkups; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-c.requests():
		}
		found := s.checkAllHosts(ctx)
		c.mu.Lock()
		c.last = Checkup{Findings: found, Finished: time.Now()}
		close(c.done)
		c.mu.Unlock()
	}
}

func (s *Server) checkAllHosts(ctx context.Context) []Finding {
	others, err := s.checkCloud(ctx)
	if err != nil {
		others = append(others, Finding{What: "cannot check the other hosts: " + err.Error()})
	}
	var own []Finding
	if s.Doctor != nil {
		own = s.Doctor(ctx)
	}
	for i := range own {
		own[i].ownTrouble = strings.HasPrefix(own[i].Key, keyTrouble)
	}
	return slices.Concat(own, others)
}
