package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// Resume starts an instance that was shut down for an image or a root volume replacement. It has kept its capacity,
// so it is not placed again, and a Spot instance keeps its notice. If its node is out of service, ok is false.
func Resume(ctx context.Context, tx store.Tx, i *cloud.Instance, why string) (ok bool, err error) {
	n, found, err := Nodes.Find(ctx, tx, i.Node)
	if err != nil || !found || n.Lost || n.Cordoned || !i.Holds() {
		return false, err
	}
	if err := i.Move(cloud.Pending, tx.Now()); err != nil {
		return false, err
	}
	i.Boot++
	i.SetVolumeSlots()
	i.Imaging, i.Launched, i.Reason, i.Cut, i.Impaired = "", tx.Now(), nil, false, false
	choice := &cloud.Choice{Node: i.Node, Why: "kept its capacity"}
	return true, UpdateInstance(ctx, tx, *i,
		cloud.Event{Kind: cloud.EventAccepted, At: tx.Now(), Boot: i.Boot, Text: why},
		cloud.Event{Kind: cloud.EventPlaced, At: tx.Now(), Boot: i.Boot, Choice: choice})
}
