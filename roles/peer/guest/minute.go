package guest

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/roles/plan/measure"
)

// Minute returns what a node has measured in the minute that begins at start.
func Minute(ctx context.Context, node *peer.Client, start time.Time) (r measure.Report, err error) {
	err = translate(node.Call(ctx, http.MethodPost, plan.MinutesPath, measure.Request{Minute: start}, &r))
	return r, err
}

func serveMinute(w http.ResponseWriter, r *http.Request, n Node) error {
	var req measure.Request
	if err := json.NewDecoder(io.LimitReader(r.Body, 1<<10)).Decode(&req); err != nil {
		return peer.Errorf(http.StatusBadRequest, codeRefused, "invalid request: %v", err)
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(n.Minute(req.Minute))
	return nil
}
