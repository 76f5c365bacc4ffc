package plan

import "eucad/store/block"

// InstanceStorePath, of a node, takes an InstanceStoreRequest and returns an InstanceStore.
const InstanceStorePath = "/instance-store"

// An InstanceStoreRequest asks a node what takes its disk. A Restriction replaces the one that the node has.
type InstanceStoreRequest struct {
	Restriction *block.Restriction `json:",omitempty"`
}

// InstanceStore describes the file system with a node's own disks.
type InstanceStore struct {
	Used, Total int64 // bytes
	Usage       block.Usage
}
