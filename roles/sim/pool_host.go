package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"eucad/hyper"
	"eucad/roles/frontend"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/block/fence"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var errNoServer = errors.New("no connection to the volume server")

// joinPool gives a new host a volume server, if the cloud has a shared pool.
func (h *Host) joinPool() {
	if h.c.pool == nil {
		return
	}
	h.server = &poolServer{Server: blankVolumes{h.c.Volumes, h.c, h.Zone}, pool: h.c.pool, host: h.Name,
		claims: map[string]fence.Record{}}
	h.driver = poolDriver{h.driver, h}
}

// registerServers has the front end know the volume servers of hosts.
func (c *Cloud) registerServers(ctx context.Context, f *frontend.FrontEnd, hosts []*Host) error {
	for _, h := range hosts {
		if h.server == nil {
			continue
		}
		err := f.DB().Write(ctx, func(tx store.Tx) error { // a head that is no host has no row
			if _, ok, err := ec2.Clusters.Find(ctx, tx, h.Zone); err != nil || ok {
				return err
			}
			return ec2.Clusters.Put(ctx, tx, cloud.Cluster{Zone: h.Zone, Regime: c.opt.Config.Regime})
		})
		if err == nil {
			err = f.Pools.AddVolumeServer(ctx, h.Zone, h.Name, true, plan.VolumesHello{Secret: h.Zone})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dialServers returns frontend.Options.VolumeServer.
func (c *Cloud) dialServers() func(string) (volume.Server, error) {
	if c.pool == nil {
		return nil
	}
	return func(name string) (volume.Server, error) {
		h := c.Host(name)
		if h == nil || h.Agent() == nil || h.cut.Load() {
			return nil, errNoServer
		}
		return h.shared(), nil
	}
}

func (h *Host) shared() volume.Shared {
	return volume.Shared{Member: h.server, Cloud: assigner{h}, Host: h.Name}
}

// An assigner is a host's link to the front end.
type assigner struct{ *Host }

func (a assigner) Assign(ctx context.Context, in volume.Assignment) (uint64, error) {
	if a.cut.Load() {
		return 0, errNoWay
	}
	f, leave := a.c.enter()
	if f == nil {
		return 0, errNoWay
	}
	defer leave()
	return f.Disks.Snapshots().Assign(ctx, in)
}

// serverOf returns the host that serves a disk of a shared pool, if h reaches it.
func (h *Host) serverOf(d hyper.Disk) (*Host, error) {
	other := h.c.Host(cmp.Or(d.Server, h.Name))
	if other == nil || other.Agent() == nil || other != h && (h.alone.Load() || other.alone.Load()) {
		return nil, errNoServer
	}
	return other, nil
}

// A poolDriver has the servers of a machine's disks make them before it starts, as a node does.
type poolDriver struct {
	hyper.Driver
	h *Host
}

func (p poolDriver) Apply(ctx context.Context, m hyper.Machine) error {
	for _, d := range m.Disks {
		if d.Epoch == 0 || m.Power != hyper.On {
			continue
		}
		if was, ok := p.h.disks.Load(d.ID); !ok || was.(hyper.Disk).Epoch != d.Epoch {
			server, err := p.h.serverOf(d)
			if err == nil {
				err = server.shared().Make(ctx, d)
			}
			if err != nil {
				return fmt.Errorf("volume %s: %w", d.ID, err)
			}
		}
		p.h.disks.Store(d.ID, d)
	}
	return p.Driver.Apply(ctx, m)
}

// WriteVolume appends text to a volume of a shared pool, as a guest of this host would that was given the volume, even
// if it has failed over since. Without an error, the write is acknowledged.
func (h *Host) WriteVolume(ctx context.Context, id, text string) error {
	was, ok := h.disks.Load(id)
	if !ok {
		return fmt.Errorf("no guest of %s has had %s", h.Name, id)
	}
	d := was.(hyper.Disk)
	server, err := h.serverOf(d)
	if err != nil {
		return err
	}
	if server == h && h.server.Serves(id) {
		return h.server.write(id, text) // it knows only the lease that it has granted itself
	}
	if h.c.Volumes.Open()[cmp.Or(d.Lease, id)] != h.Name {
		return fmt.Errorf("%s has no lease on %s", h.Name, id)
	}
	if err := server.shared().Acquire(ctx, id); err != nil {
		return err
	}
	return server.server.write(id, text)
}

// VolumeWrites returns what WriteVolume has appended to a volume.
func (c *Cloud) VolumeWrites(id string) []string {
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	return slices.Clone(c.pool.writes[id])
}
