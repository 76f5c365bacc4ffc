package guest

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

const maxManagedKeyBytes = 64 << 10 // with its certificates

// PushKey gives an SSH key to instance id on a node. The guest can read it when the call returns.
func PushKey(ctx context.Context, node *peer.Client, id string, key cloud.ManagedKey) error {
	return translate(node.Call(ctx, http.MethodPost, plan.SSHKeyPath+id, key, nil))
}

func servePushKey(_ http.ResponseWriter, r *http.Request, n Node) error {
	var key cloud.ManagedKey
	if err := json.NewDecoder(io.LimitReader(r.Body, maxManagedKeyBytes)).Decode(&key); err != nil {
		return peer.Errorf(http.StatusBadRequest, codeRefused, "invalid request: %v", err)
	}
	return refusal(n.PushKey(r.PathValue("id"), key))
}
