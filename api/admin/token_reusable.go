package admin

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/base/hostlist"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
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

// tokenNotice is how long before a diskless node's last token expires doctor reports it.
const tokenNotice = 7 * 24 * time.Hour

// checkReusableTokens names the diskless nodes that work now, but would be refused after a reboot.
func (s *Server) checkReusableTokens(ctx context.Context) ([]Finding, error) {
	var stranded map[string]bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		stranded, err = ec2.DisklessNodes(ctx, rx)
		tokens, tokensErr := ec2.JoinTokens.All(ctx, rx)
		for _, t := range tokens {
			if t.Revoked.IsZero() && (t.Expires.IsZero() || t.Expires.Sub(s.DB.Now()) > tokenNotice) {
				delete(stranded, t.Node)
			}
		}
		return errors.Join(err, tokensErr)
	})
	if err != nil || len(stranded) == 0 {
		return nil, err
	}
	return []Finding{{OK: true, Note: true,
		What: "the tokens of these diskless nodes are revoked, or valid for less than a week: " +
			abbreviateNodes(slices.Collect(maps.Keys(stranded))),
		Fix: "before they reboot, deliver new ones from eucad token create --reusable"}}, nil
}
