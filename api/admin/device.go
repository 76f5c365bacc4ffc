package admin

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// A Device is a PCI device that a node offers.
type Device struct {
	Model    string `json:"model"`
	Address  string `json:"address"`
	Problem  string `json:"problem,omitempty"`
	Instance string `json:"instance,omitempty"` // to which it is assigned
}

// nodeWithDevices is newNode with the numbers of devices.
func nodeWithDevices(c *place.Candidate) Node {
	n := newNode(*c.Node, c.Use)
	for _, p := range c.DevicePools() {
		n.Capacity.Devices += p.Usable
		n.Used.Devices += p.Used
	}
	return n
}

func devicesOf(ctx context.Context, rx store.Rx, n *cloud.Node) (all []Device, err error) {
	if len(n.Devices) == 0 {
		return nil, nil
	}
	claims, err := ec2.DeviceClaims(ctx, rx, n.Name)
	holders := map[string]string{}
	for _, c := range claims {
		holders[c.Address] = c.InstanceID
	}
	for _, d := range n.Devices {
		all = append(all, Device{d.Model, d.Address, d.Problem, holders[d.Address]})
	}
	return all, err
}
