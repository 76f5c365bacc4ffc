package guest

import (
	"context"
	"net/http"

	"eucad/roles/peer"
	"eucad/roles/plan"
)

// InstanceStore measures a node's disks, and may restrict them.
func InstanceStore(
	ctx context.Context, node *peer.Client, req plan.InstanceStoreRequest,
) (s plan.InstanceStore, err error) {
	err = translate(node.Call(ctx, http.MethodPost, plan.InstanceStorePath, req, &s))
	return s, err
}

func serveInstanceStore(w http.ResponseWriter, r *http.Request, n Node) error {
	peer.Handle(func(_ context.Context, req plan.InstanceStoreRequest) (plan.InstanceStore, error) {
		return n.InstanceStore(req)
	})(w, r)
	return nil
}
