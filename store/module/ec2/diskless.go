package ec2

import (
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// HostKey returns the key that holds an identity, or "".
func HostKey(ctx context.Context, rx store.Rx, identity string) (string, error) {
	keys, err := rx.Column(ctx, `SELECT key FROM host_key WHERE identity = ?`, identity)
	if len(keys) == 0 {
		return "", err
	}
	return keys[0], err
}

// ReplaceHostKey gives an identity to a key, and begins a generation that revokes all its earlier certificates.
func ReplaceHostKey(ctx context.Context, tx store.Tx, identity, key string) error {
	denied, err := DeniedHosts(ctx, tx.Rx)
	// The clock outranks the generations that a restored store has forgotten.
	next := cloud.Generation{Identity: identity, Number: uint64(max(tx.Now().Unix(), 1))}
	for _, entry := range denied {
		if g, ok := cloud.ParseGeneration(entry); ok && g.Identity == identity {
			next.Number = max(next.Number, g.Number+1)
			err = errors.Join(err, AdmitHost(ctx, tx, entry))
		}
	}
	if err := errors.Join(err, DenyHosts(ctx, tx, next.String()), FreeHost(ctx, tx, identity)); err != nil {
		return err
	}
	_, err = ClaimHost(ctx, tx, identity, key)
	return err
}

// DisklessNodes returns the set of nodes whose current key joined with a reusable token.
func DisklessNodes(ctx context.Context, rx store.Rx) (map[string]bool, error) {
	holders, keysErr := rx.Column(ctx, `SELECT identity || ' ' || key FROM host_key`)
	slices.Sort(holders)
	tokens, err := JoinTokens.All(ctx, rx)
	names := map[string]bool{}
	for _, t := range tokens {
		if _, current := slices.BinarySearch(holders, t.UsedBy); current && t.Node != "" {
			names[t.Node] = true
		}
	}
	return names, errors.Join(keysErr, err)
}

// RevokeReusableTokens revokes the reusable tokens that match, and returns their nodes.
func RevokeReusableTokens(ctx context.Context, tx store.Tx, match func(cloud.JoinToken) bool) ([]string, error) {
	var nodes []string
	tokens, err := JoinTokens.All(ctx, tx)
	for _, t := range tokens {
		if err == nil && t.Node != "" && t.Revoked.IsZero() && match(t) {
			t.Revoked, nodes = tx.Now(), append(nodes, t.Node)
			err = JoinTokens.Put(ctx, tx, t)
		}
	}
	return nodes, err
}

// revokeTokensInDoubt revokes the reusable tokens whose revocation the restore could have missed. Unlike single-use
// tokens, they may never expire.
func revokeTokensInDoubt(ctx context.Context, r *store.Restoration) error {
	nodes, err := RevokeReusableTokens(ctx, r.Tx, func(cloud.JoinToken) bool {
		return r.Records == store.RewoundRecords && !r.Last
	})
	r.NoteList("These diskless nodes need new tokens before they reboot (eucad token create --reusable)", nodes)
	return err
}

// RecoverInPlace recovers an instance that is still assigned to a fenced node which has come back without its state.
// Its volumes get new leases, because the node's previous boot may only be frozen.
func RecoverInPlace(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	if i.State == cloud.Stopped {
		return nil
	}
	vols, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	if err := MoveInstance(ctx, tx, i, i.Node); err != nil {
		return err
	}
	const code = "Server.InternalError"
	lost := &cloud.StateReason{Code: code, Message: code + ": The instance store was lost when its host restarted"}
	switch {
	case i.State == cloud.Stopping || i.Ending():
		return Instances.Put(ctx, tx, *i)
	case i.State == cloud.Running && i.InstanceStore:
		return endInstance(ctx, tx, i, false, lost)
	case i.State == cloud.Running && !cloud.OnNetwork(vols): // its owner must not mistake blank disks for the old ones
		return StopInstance(ctx, tx, i, true, lost)
	case i.State == cloud.Running:
		if err := i.Move(cloud.Pending, tx.Now()); err != nil {
			return err
		}
	}
	i.Boot++
	i.Since, i.Late, i.Impaired = tx.Now(), "", false
	restart := cloud.Event{Kind: cloud.EventAccepted, At: tx.Now(), Boot: i.Boot,
		Text: "because its diskless node " + i.Node + " has rebooted"}
	return errors.Join(Note(ctx, tx, i.ID, restart), Instances.Put(ctx, tx, *i))
}
