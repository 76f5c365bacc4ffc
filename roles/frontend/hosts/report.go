package hosts

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"eucad/roles/peer"
	"eucad/roles/support"
	"eucad/store/cloud"
)

// Report returns a host's parts of a support bundle; see admin.Hosts.
func (p *Peers) Report(ctx context.Context, name string) (parts json.RawMessage, err error) {
	ctx, cancel := context.WithTimeout(ctx, support.HostTime)
	defer cancel()
	if name == p.Name { // the command runs on a standby
		own, err := support.Fetch(ctx, p.Config.Dir)
		if err != nil {
			return nil, err
		}
		return json.Marshal(own)
	}
	c, err := p.Node(ctx, name)
	if err == nil {
		err = c.Call(ctx, http.MethodGet, support.Path, nil, &parts)
	}
	if refusal, ok := errors.AsType[*peer.Error](err); ok && refusal.Status == http.StatusNotFound {
		return nil, cloud.Faultf("UnsupportedOperation",
			"its eucad is too old for reports; copy this eucad to it, and run eucad report --local there")
	}
	if err != nil {
		return nil, cloud.Faultf("Unavailable", "%s; run eucad report --local there", err)
	}
	return parts, nil
}
