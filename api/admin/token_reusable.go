package admin

import (
	"net/http"
	"time"

	"eucad/store/base/hostlist"
	"eucad/store/cloud"
)

// A NodeToken is the reusable token of a diskless node.
type NodeToken struct {
	Node  string `json:"node"`
	ID    string `json:"id"`
	Token string `json:"token,omitempty"`
	File  string `json:"file,omitempty"` // where the command has written Token instead
}

// createReusableTokens answers POST /tokens/reusable with the parameters zone, name (a host list) and life.
func (s *Server) createReusableTokens(r *http.Request) ([]NodeToken, error) {
	h, err := s.hosts()
	if err != nil {
		return nil, err
	}
	names, err := hostlist.Expand(r.FormValue("name"))
	if err != nil {
		return nil, cloud.Faultf("InvalidParameterValue", "%s", err)
	}
	zone := r.FormValue("zone")
	if !nameForm.MatchString(zone) {
		return nil, invalidZone(zone)
	}
	var life time.Duration
	if v := r.FormValue("life"); v != "" {
		if life, err = time.ParseDuration(v); err != nil || life <= 0 {
			return nil, cloud.Faultf("InvalidParameterValue",
				"A token's lifetime must be a duration such as 24h, not %q; omit --ttl for a token that never expires.", v)
		}
	}
	return h.CreateReusableTokens(audited(r, "CreateToken"), zone, names, life)
}
