package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"eucad/store/base/clock"
)

const (
	// handoverTime bounds the wait for a handover. The leader first lets long calls finish, for up to 30 s.
	handoverTime = time.Minute
	handoverPoll = 100 * time.Millisecond
)

// A FrontEnd is one of a cloud's front ends.
type FrontEnd struct {
	Name     string    `json:"name"`
	Address  string    `json:"address"` // of its peer API, which answers only while it leads
	Version  string    `json:"version"`
	Leader   bool      `json:"leader"`
	Alive    bool      `json:"alive"` // it has reached the database in the last few seconds
	LastSeen time.Time `json:"last_seen"`
	Term     uint64    `json:"term,omitempty"`    // of the leader: grows with each takeover; 0 with SQLite
	Problem  string    `json:"problem,omitempty"` // why it cannot lead
}

// CanTakeOver reports whether f is a standby that is ready to lead.
func (f FrontEnd) CanTakeOver() bool { return !f.Leader && f.Alive && f.Problem == "" }

// Findings returns what is wrong with f, if anything.
func (f FrontEnd) Findings() []Finding {
	switch f.State() {
	case "down":
		return []Finding{{Host: f.Name, Key: KeyHost, What: "the front end is down, or cannot reach the database",
			Fix: "start eucad on it, or run: eucad frontend remove " + f.Name}}
	case "failed":
		return []Finding{NewFinding(Critical, "front end "+f.Name, "the front end "+f.Name+" cannot lead: "+f.Problem,
			"run eucad doctor on it")}
	}
	return nil
}

// State returns "leader", "standby", "down", or "failed" for a standby with a Problem.
func (f FrontEnd) State() string {
	switch {
	case f.Leader:
		return "leader"
	case !f.Alive:
		return "down"
	case f.Problem != "":
		return "failed"
	}
	return "standby"
}

// FrontEnds are all front ends of a cloud, as the leader knows them. A cloud on SQLite has one.
type FrontEnds interface {
	// List returns them by name.
	List() []FrontEnd

	// Handover starts a handover to the named standby, or to any for "". It returns the chosen one.
	Handover(name string) (FrontEnd, error)

	// Remove removes a front end that is down from the cloud.
	Remove(ctx context.Context, name string) error
}

func (s *Server) handleFrontEnds(mux *http.ServeMux) {
	mux.Handle("GET /front-ends", answer(func(*http.Request) ([]FrontEnd, error) { return s.FrontEnds.List(), nil }))
	mux.Handle("POST /front-ends/handover", answer(func(r *http.Request) (FrontEnd, error) {
		audited(r, "HandOverFrontEnd")
		return s.FrontEnds.Handover(r.FormValue("to"))
	}))
	mux.Handle("DELETE /front-ends/{name}", answer(func(r *http.Request) (struct{}, error) {
		return struct{}{}, s.FrontEnds.Remove(audited(r, "RemoveFrontEnd"), r.PathValue("name"))
	}))
}

// FrontEnds returns the cloud's front ends, by name.
func (c *Client) FrontEnds(ctx context.Context) (all []FrontEnd, err error) {
	err = c.Call(ctx, "GET", "/front-ends", &all)
	return all, err
}

// Handover makes the named front end the leader, or any standby for "". It returns the new leader once that serves.
func (c *Client) Handover(ctx context.Context, name string) (FrontEnd, error) {
	all, err := c.FrontEnds(ctx)
	if err != nil {
		return FrontEnd{}, err
	}
	before := leaderOf(all)
	var to FrontEnd
	if err := c.Call(ctx, "POST", "/front-ends/handover?to="+url.QueryEscape(name), &to); err != nil || to.Leader {
		return to, err
	}
	ctx, cancel := context.WithTimeout(ctx, handoverTime)
	defer cancel()
	for clock.Sleep(ctx, clock.System, handoverPoll) {
		all, _ := c.FrontEnds(ctx) // it may fail between two terms
		switch now := leaderOf(all); {
		case now.Name == to.Name:
			return now, nil
		case now.Term > before.Term:
			return now, fmt.Errorf("%s did not take over, and %s leads; see eucad frontend list", to.Name, now.Name)
		}
	}
	return to, fmt.Errorf("%s has not taken over (%w); see eucad frontend list", to.Name, ctx.Err())
}

// leaderOf returns the leader, or the zero FrontEnd.
func leaderOf(all []FrontEnd) FrontEnd {
	if n := slices.IndexFunc(all, func(f FrontEnd) bool { return f.Leader }); n >= 0 {
		return all[n]
	}
	return FrontEnd{}
}

// A Standby is the front end on whose admin socket a forwarded request arrived.
type Standby struct {
	CABundle string // see Credentials
}

type standbyKey struct{}

// FromStandby returns the context for a request that s forwarded.
func FromStandby(ctx context.Context, s Standby) context.Context {
	return context.WithValue(ctx, standbyKey{}, s)
}

// caBundle returns the bundle's path on the host where the operator's command runs.
func (s *Server) caBundle(ctx context.Context) string {
	if standby, ok := ctx.Value(standbyKey{}).(Standby); ok && standby.CABundle != "" {
		return standby.CABundle
	}
	return s.CABundle
}

// doctorAll answers GET /cloud/doctor with the findings of all hosts but the caller's, which checks itself.
func (s *Server) doctorAll(r *http.Request) ([]Finding, error) {
	found, err := s.checkCloud(r.Context())
	if _, forwarded := r.Context().Value(standbyKey{}).(Standby); forwarded && s.Doctor != nil {
		found = slices.Concat(s.Doctor(r.Context()), found)
	}
	return s.withCloudFindings(r.Context(), found), err
}
