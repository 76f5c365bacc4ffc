package cloud

import (
	"slices"
	"strings"
)

// builtinPrefix marks the device model of a built-in type. A node's cards match such a model by their name or by their
// PCI IDs. A site's own types match only by name, so that an operator can keep equal cards apart.
const builtinPrefix = "ec2:"

// GPUModel returns the model of EC2's GPU types that has a PCI vendor and device ID, or "". The IDs are those in
// pci.ids of the same product with the same memory, in any form factor.
func GPUModel(id string) string { return gpuModels[id] }

var gpuModels = map[string]string{
	"1002:7362": "radeon-pro-v520",
	"10de:1db1": "v100", "10de:1db2": "v100", "10de:1db3": "v100", "10de:1db4": "v100", "10de:1df5": "v100",
	"10de:1db5": "v100-32gb", "10de:1db6": "v100-32gb", "10de:1db7": "v100-32gb", "10de:1db8": "v100-32gb",
	"10de:1eb8": "t4",
	"10de:20b0": "a100", "10de:20b1": "a100", "10de:20f1": "a100",
	"10de:20b2": "a100-80gb", "10de:20b5": "a100-80gb",
	"10de:2237": "a10g",
	"10de:2330": "h100", "10de:2331": "h100",
	"10de:2335": "h200", "10de:233b": "h200",
	"10de:26b9": "l40s",
	"10de:27b8": "l4",
	"10de:2901": "b200",
	"10de:2bb5": "rtx-pro-server-6000",
	"10de:3182": "b300",
	"1da3:1000": "gaudi-hl-205", "1da3:1010": "gaudi-hl-205",
}

// Builtin reports whether these are the GPUs of one of EC2's types.
func (d Devices) Builtin() bool { return strings.HasPrefix(d.Model, builtinPrefix) }

// Name returns the model as operators and policies know it.
func (d Devices) Name() string { return strings.TrimPrefix(d.Model, builtinPrefix) }

// Among returns d with the name that its model has among a node's devices. Placement counts a node's devices by name,
// so PCI IDs select only one name, and none that also covers other cards.
func (d Devices) Among(all []NodeDevice) Devices {
	if !d.Builtin() {
		return d
	}
	d.Model = d.Name()
	if slices.ContainsFunc(all, func(o NodeDevice) bool { return o.Model == d.Model }) {
		return d
	}
	for _, card := range all {
		differs := func(o NodeDevice) bool { // a missing card has no ID
			return o.Model == card.Model && GPUModel(o.ID) != d.Model && (o.ID != "" || o.Problem == "")
		}
		if GPUModel(card.ID) == d.Model && !slices.ContainsFunc(all, differs) {
			return Devices{Model: card.Model, Count: d.Count}
		}
	}
	return d
}
