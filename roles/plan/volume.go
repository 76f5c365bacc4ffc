package plan

import (
	"errors"

	"eucad/hyper"
	"eucad/store/cloud"
)

// A VolumesHello says which volume pool a host has.
type VolumesHello struct {
	// Secret is read from a shared pool. It identifies the pool and proves that the host can reach it.
	Secret string `json:",omitempty"`

	// MoreSecrets are those of further shared pools.
	MoreSecrets []string `json:",omitempty"`

	// Directory says that the host was given a directory with --volumes.
	Directory bool `json:",omitempty"`
}

func addVolumeServers(hosts Parts[Host], zones Parts[Zone], clusters []cloud.Cluster) {
	for _, k := range clusters {
		pool, z := k.Pool(), zones[k.Zone]
		z.VolumeServer = pool.First()
		zones[k.Zone] = z
		for _, name := range pool.Servers {
			if h, ok := hosts[name]; ok && pool.Shared != "" {
				h.SharesVolumes = true
				hosts[name] = h
			}
		}
	}
}

// VolumeServer returns the host that a node asks for a disk, or "" if that is not known. It agrees with
// cloud.VolumePool.ServerOf.
func (h *Hosts) VolumeServer(node string, d hyper.Disk) string {
	for _, name := range []string{d.Server, node} {
		if h.Hosts[name].SharesVolumes {
			return name
		}
	}
	return h.Zones[h.Hosts[node].Zone].VolumeServer
}

// ErrNoVolumeServer says that a node could not connect to a disk's volume server.
var ErrNoVolumeServer = errors.New("the volume server does not answer")
