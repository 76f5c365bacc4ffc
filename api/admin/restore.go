package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
)

// An ItemRestore asks for one resource or account of a backup that eucad restore has unpacked on the leader.
type ItemRestore struct {
	Dir      string `json:"dir"` // a name in the directory backups; "" only checks the request
	Bucket   string `json:"bucket,omitempty"`
	As       string `json:"as,omitempty"`
	Partial  bool   `json:"partial,omitempty"`
	Snapshot string `json:"snapshot,omitempty"` // of the volume

	// Noun and ID are the item.Name of anything but a bucket or a volume.
	Noun string `json:"noun,omitempty"`
	ID   string `json:"id,omitempty"`

	Deleted bool `json:"deleted,omitempty"` // the account exists, and gets the data that it has lost
	DryRun  bool `json:"dry_run,omitempty"` // Dir has only the databases

	// Tenant is the account that asks, unless the operator does. It must be the owner, and its quotas apply.
	Tenant string `json:"-"`
}

func (s *Server) restoreItem(r *http.Request) (Outcome, error) {
	var in ItemRestore
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return Outcome{}, err
	}
	drain(r.Body) // only then does the server notice a client that is gone
	if in.Dir == "" || in.DryRun {
		return s.RestoreItem(r.Context(), in)
	}
	r.SetPathValue("kind", in.Noun) // for the audit trail
	r.SetPathValue("id", cmp.Or(in.ID, in.Bucket, in.Snapshot))
	return s.RestoreItem(audited(r, "RestoreFromBackup"), in)
}

// RestoreItem calls Server.RestoreItem in the running front end.
func (c *Client) RestoreItem(ctx context.Context, in ItemRestore) (out Outcome, err error) {
	text, _ := json.Marshal(in) // strings always marshal
	body, err := c.Do(ctx, http.MethodPost, "/restores", bytes.NewReader(text), 0)
	if err != nil {
		return out, err
	}
	defer body.Close()
	err = json.NewDecoder(body).Decode(&out)
	return out, err
}
