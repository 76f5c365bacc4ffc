package control

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// loseAddresses takes from an instance the public addresses that the site has other
// machines with: whoever asks for them is not told an address that leads elsewhere.
func (c *Control) loseAddresses(
	ctx context.Context, tx store.Tx, i cloud.Instance, taken map[netip.Addr]string,
) error {
	for _, ip := range slices.SortedFunc(maps.Keys(taken), netip.Addr.Compare) {
		lost, err := ec2.LoseAddress(ctx, tx, i.ID, ip, c.opt.PublicRange)
		if err != nil {
			return err
		}
		if !lost {
			continue // it was before
		}
		slog.Warn("an instance lost its public address: another device uses it", "instance", i.ID, "node", i.Node,
			"address", ip.String(), "holder", taken[ip])
		err = ec2.Note(ctx, tx, i.ID, cloud.Event{Kind: cloud.EventWaiting, At: tx.Now(), Boot: i.Boot,
			Text: fmt.Sprintf("its public address %s was removed: the device %s already uses it", ip, taken[ip])})
		if err != nil {
			return err
		}
	}
	return nil
}
