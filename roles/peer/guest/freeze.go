package guest

import (
	"context"
	"net/http"

	"eucad/roles/peer"
	"eucad/roles/plan"
)

// Freeze asks a node to freeze or thaw a guest's file systems.
func Freeze(ctx context.Context, node *peer.Client, req plan.Freeze) (r plan.FreezeResult, err error) {
	err = translate(node.Call(ctx, http.MethodPost, plan.FreezePath, req, &r))
	return r, err
}

func serveFreeze(w http.ResponseWriter, r *http.Request, n Node) error {
	peer.Handle(func(ctx context.Context, req plan.Freeze) (plan.FreezeResult, error) {
		return n.Freeze(ctx, req), nil
	})(w, r)
	return nil
}
