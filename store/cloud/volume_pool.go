package cloud

import "slices"

// A VolumePool says which hosts of a zone run a volume server.
type VolumePool struct {
	// Shared identifies a pool in Ceph, which all Servers reach. It is "" for a directory, which has at most one server.
	Shared string `json:",omitempty"`

	// Servers are host names, in the order in which they registered.
	Servers []string `json:",omitempty"`
}

// Pool returns the zone's volume pool, which is empty before its first head.
func (c *Cluster) Pool() VolumePool {
	if c.Volumes == nil {
		return VolumePool{}
	}
	return *c.Volumes
}

// Has reports whether a host runs a server of the pool.
func (p VolumePool) Has(host string) bool { return slices.Contains(p.Servers, host) }

// First returns the server for nodes that have none of their own, or "".
func (p VolumePool) First() string {
	if len(p.Servers) == 0 {
		return ""
	}
	return p.Servers[0]
}

// ServerOf returns the host that serves a volume, or that will once the volume is first used.
func (p VolumePool) ServerOf(v *Volume) string {
	switch {
	case p.Shared == "":
	case v.Server != "":
		return v.Server
	case p.Has(v.Holder):
		return v.Holder
	case p.Has(v.Node):
		return v.Node
	}
	return p.First()
}

// Without returns the pool without a host.
func (p VolumePool) Without(host string) VolumePool {
	is := func(name string) bool { return name == host }
	p.Servers = slices.DeleteFunc(slices.Clone(p.Servers), is)
	return p
}
