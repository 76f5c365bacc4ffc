package balancing

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// refusal returns why a host takes no new nodes, or "".
func refusal(h *cloud.Node) string {
	switch {
	case h.Lost || h.Fence.On:
		return "is unreachable"
	case h.IsWorkstation():
		return "is a " + h.Lending.Kind()
	case h.Dedication.HostID != "":
		return "is a Dedicated Host"
	case h.Cordoned || h.Drain != "":
		return "is cordoned"
	}
	return ""
}

// mustVacate reports whether the nodes that a host has should leave it.
func mustVacate(h *cloud.Node) bool {
	return h.Drain != "" || h.IsWorkstation() || h.Dedication.HostID != ""
}

// maxRefusals limits the hosts that a reason lists.
const maxRefusals = 5

// chooseHost returns the next host for n: of the others in its zone, the one with the fewest nodes. Those on which n
// has failed come last. If there is none, it sets n.Waits and returns "".
func chooseHost(ctx context.Context, rx store.Rx, n *elb.Node) (best string, err error) {
	hosts, err := ec2.Nodes.All(ctx, rx)
	if err != nil {
		return "", err
	}
	var refusals []string
	var lowest []int
	for _, h := range hosts {
		if !h.Serves(n.Zone) {
			continue
		}
		why := refusal(&h)
		if why == "" && (h.Name == n.Host || slices.Contains(n.Former, h.Name)) {
			why = "has it already"
		}
		if why != "" {
			refusals = append(refusals, h.Name+" "+why)
			continue
		}
		others, err := elb.NodeIDsOn(ctx, rx, h.Name)
		if err != nil {
			return "", err
		}
		if cost := []int{slices.Index(n.Failed, h.Name), len(others)}; best == "" || slices.Compare(cost, lowest) < 0 {
			best, lowest = h.Name, cost
		}
	}
	if len(refusals) > maxRefusals {
		refusals = append(refusals[:maxRefusals], fmt.Sprintf("and %d more", len(refusals)-maxRefusals))
	}
	switch {
	case best != "":
	case len(refusals) == 0:
		n.Waits = "the zone has no hosts"
	default:
		n.Waits = "no host of the zone can take it: " + strings.Join(refusals, ", ")
	}
	return best, nil
}
