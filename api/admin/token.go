package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Hosts is how the cloud takes in other hosts.
type Hosts interface {
	// CreateToken returns a token by which one host may join. A host called name
	// that was removed is welcome again.
	CreateToken(ctx context.Context, role, zone, name string, life time.Duration) (string, error)

	// CreateReusableTokens returns a token for each diskless node. With a life of 0, they never expire.
	CreateReusableTokens(ctx context.Context, zone string, names []string, life time.Duration) ([]NodeToken, error)

	// Members returns the hosts that seem to be there, this one too, as far as
	// the front end's gossip reaches: front ends, heads, and nodes of its own zone.
	Members() []Member

	// RemoveHost lets the host of that name, which has nothing on it any more,
	// out of the cloud: it is not welcome again without a new token.
	RemoveHost(ctx context.Context, name string) error

	// Terms returns what a host must know to join.
	Terms() Terms

	// Doctor returns what eucad doctor says on another host.
	Doctor(ctx context.Context, h Host) ([]Finding, error)

	// Report returns a host's parts of a support bundle.
	Report(ctx context.Context, name string) (json.RawMessage, error)

	// RevokeToken takes a token back that is reusable or was not used yet.
	RevokeToken(ctx context.Context, id string) error
}

// Token is a token as it is printed, once.
type Token struct {
	Token string `json:"token"`
}

const (
	tokenLife    = 24 * time.Hour
	maxTokenLife = 30 * 24 * time.Hour
)

// SingleHost is the code with which a cloud that accepts no other hosts refuses requests about them.
const SingleHost = "UnsupportedOperation"

// hosts returns what takes in hosts, or why there is nothing that does.
func (s *Server) hosts() (Hosts, error) {
	if s.Hosts == nil {
		return nil, cloud.Faultf(SingleHost,
			"Hosts cannot join this cloud yet: on the front end, run eucad setup --peer-listen ADDRESS:8774.")
	}
	return s.Hosts, nil
}

// createToken answers POST /tokens with the parameters role, zone, name and life.
func (s *Server) createToken(r *http.Request) (Token, error) {
	h, err := s.hosts()
	if err != nil {
		return Token{}, err
	}
	role, zone, life := r.FormValue("role"), r.FormValue("zone"), tokenLife
	if v := r.FormValue("life"); v != "" {
		if life, err = time.ParseDuration(v); err != nil || life <= 0 || life > maxTokenLife {
			return Token{}, cloud.Faultf("InvalidParameterValue",
				"A token's lifetime must be a duration such as 24h, at most %s, not %q.", maxTokenLife, v)
		}
	}
	switch {
	case role != "node" && role != "cluster" && role != "frontend":
		return Token{}, cloud.Faultf("InvalidParameterValue", "A token's role must be node, cluster or frontend, not %q.",
			role)
	case role == "frontend" && zone != "":
		return Token{}, cloud.Faultf("InvalidParameterValue", "A front end has no zone: omit --zone.")
	case role != "frontend" && !nameForm.MatchString(zone):
		return Token{}, invalidZone(zone)
	}
	t, err := h.CreateToken(audited(r, "CreateToken"), role, zone, r.FormValue("name"), life)
	return Token{t}, err
}

func invalidZone(zone string) error {
	return cloud.Faultf("InvalidParameterValue",
		"Invalid zone name %q: use up to 63 lower-case letters, digits and dashes.", zone)
}

func (s *Server) listTokens(r *http.Request) (all []cloud.JoinToken, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = ec2.JoinTokens.All(r.Context(), rx)
		for i := range all {
			all[i].Hash = ""
		}
		return err
	})
	return all, err
}

func (s *Server) revokeToken(r *http.Request) (Token, error) {
	h, err := s.hosts()
	if err != nil {
		return Token{}, err
	}
	return Token{r.PathValue("id")}, h.RevokeToken(audited(r, "RevokeToken"), r.PathValue("id"))
}
