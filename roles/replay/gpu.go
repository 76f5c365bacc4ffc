package replay

import (
	"fmt"
	"slices"
	"strings"

	"eucad/store/cloud"
)

// nodeDevices gives the GPUs of a listed node addresses.
func nodeDevices(gpus cloud.Devices) (all []cloud.NodeDevice) {
	for n := range gpus.Count {
		all = append(all, cloud.NodeDevice{Model: gpus.Model, Address: fmt.Sprintf("0000:%02x:00.0", n)})
	}
	return all
}

// anyModel returns the cloud.Devices.Model that accepts the devices of all nodes.
func anyModel(nodes []cloud.Node) string {
	var models []string
	for _, n := range nodes {
		for _, d := range n.Devices {
			models = append(models, d.Model)
		}
	}
	slices.Sort(models)
	return strings.Join(slices.Compact(models), "|")
}
