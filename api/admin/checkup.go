package admin

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// checkupLifetime is how long a result is used. A checkup asks every host, and open pages ask for it all the time.
	checkupLifetime = time.Minute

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

// checkup answers GET /cloud/checkup with the last Checkup, and starts a new one if that is old. A POST always does.
func (s *Server) checkup(r *http.Request) (Checkup, error) {
	c := &s.checkups
	c.mu.Lock()
	if !c.last.Running && (r.Method == http.MethodPost || time.Since(c.last.Finished) > checkupLifetime) {
		c.last.Running, c.started, c.done = true, time.Now(), make(chan struct{})
		c.requests() <- struct{}{} // it does not block, because none is running
	}
	done, limit := c.done, time.After(checkupWait-time.Since(c.started))
	c.mu.Unlock()
	select {
	case <-done:
	case <-limit:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last, nil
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
	if s.Doctor != nil {
		return slices.Concat(s.Doctor(ctx), others)
	}
	var own []Finding
	for _, t := range s.DB.Troubles().All() {
		own = append(own, TroubleFinding(t))
	}
	return slices.Concat(own, others)
}
