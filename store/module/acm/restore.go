package acm

import (
	"context"
	"encoding/json"

	"eucad/store"
	"eucad/store/sql/sqlite"
)

// keepNewestCloudCA gives a restored store the CA that clients trust. The former key may be compromised.
func keepNewestCloudCA(ctx context.Context, r *store.Restoration) error {
	var newest *CloudCA
	r.ReadNewest(func(c *sqlite.Conn) error {
		var text string
		if err := c.Row(`SELECT value FROM setting WHERE key = ?`, cloudAuthority).Scan(&text); err != nil {
			return err
		}
		var ca CloudCA
		if err := json.Unmarshal([]byte(text), &ca); err != nil {
			return err
		}
		_, _, err := ca.open(r.Rx, ca.label())
		if err == nil {
			newest = &ca
		}
		return err
	})
	restored, _ := ReadCloudCA(ctx, r.Rx) // a damaged one is replaced too
	if newest == nil || newest.Steps < restored.Steps {
		return nil
	}
	return newest.save(ctx, r.Tx)
}
