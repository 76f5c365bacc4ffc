// Package pools records which hosts serve the volumes of each zone, reaches their servers, and verifies that the pools
// and the front end's own disks are the ones that the cloud has used before.
package pools

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"time"

	"eucad/roles/frontend/runner"
	"eucad/roles/frontend/storage"
	"eucad/roles/frontend/zones"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/backup/content"
	"eucad/store/backup/identity"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/sql/postgres"
)

// CallTime limits one call of a volume server during a check.
const CallTime = time.Minute

// Hosts reaches the hosts that have volume servers.
type Hosts interface {
	HasPeers() bool
	Node(ctx context.Context, name string) (*peer.Client, error)

	// OwnVolumes reports whether this process is a head of the zone, and returns its server, if it has one.
	OwnVolumes(zone string) (_ volume.Server, isHead bool)
}

// Options are what Pools use; see frontend.Options.
type Options struct {
	DB           *store.DB
	Dir, Name    string
	Term         *postgres.Term
	Zones        *zones.Zones
	VolumeServer func(host string) (volume.Server, error)
}

// Pools are the volume pools of a cloud.
type Pools struct {
	Options
	Hosts Hosts // must be set before the first call; it is made later, because it registers the servers

	shared *storage.Pools
}

// New returns the pools of a cloud.
func New(o Options) *Pools {
	p := &Pools{Options: o}
	p.shared = storage.NewPools(o.DB, p.volumeServer)
	return p
}

// Tasks returns the watch over the servers of shared pools.
func (p *Pools) Tasks() []runner.Task {
	return []runner.Task{{Name: "volume servers", Run: p.shared.Run}}
}

// KeepPool carries a zone's volume pool over to its next row, so that the pool does not follow the gateway. The first
// head of a zone is its volume server.
func KeepPool(next *cloud.Cluster, was cloud.Cluster) {
	pool := was.Pool()
	if was.Head == "" && len(pool.Servers) == 0 {
		pool = cloud.VolumePool{Servers: []string{next.Head}}
	}
	next.Volumes = &pool
}

// AddVolumeServer records which pool a host has.
func (p *Pools) AddVolumeServer(ctx context.Context, zone, host string, head bool, in plan.VolumesHello) error {
	var k cloud.Cluster
	var next cloud.VolumePool
	decide := func(rx store.Rx) (changed bool, err error) {
		if k, _, err = ec2.Clusters.Find(ctx, rx, zone); err == nil {
			next, err = poolWith(ctx, rx, k, host, head, in)
		}
		return err == nil && !reflect.DeepEqual(next, k.Pool()), err
	}
	var changed bool
	err := p.DB.Read(ctx, func(rx store.Rx) (err error) { // each host repeats this every minute
		changed, err = decide(rx)
		return err
	})
	if !changed {
		return err
	}
	return p.DB.Write(ctx, func(tx store.Tx) error {
		if changed, err := decide(tx.Rx); !changed {
			return err
		}
		if next.Shared != "" && k.Pool().Shared == "" {
			if err := storage.PinVolumes(ctx, tx, zone, host); err != nil {
				return err
			}
		}
		k.Volumes = &next
		return ec2.Clusters.Put(ctx, tx, k)
	})
}

// poolWith returns a zone's pool after a host has said which one it has.
func poolWith(ctx context.Context, rx store.Rx, k cloud.Cluster, host string, head bool,
	has plan.VolumesHello) (cloud.VolumePool, error) {
	pool := k.Pool()
	shared, err := sharedPoolOf(ctx, rx, k, has)
	if err != nil {
		return pool, err
	}
	others := pool.Without(host)
	switch {
	case shared == pool.Shared && pool.Has(host):
		return pool, nil
	case shared == pool.Shared && shared != "":
		others.Servers = append(others.Servers, host)
		return others, nil
	case head && k.Zone != "" && len(others.Servers) == 0:
		// The default directory of a further head is empty, and must not stand in for a server that was removed.
		counts, err := ec2.VolumesByZone(ctx, rx)
		if err != nil || pool.Has(host) || shared != "" || has.Directory || counts[k.Zone] == 0 {
			return cloud.VolumePool{Shared: shared, Servers: []string{host}}, err
		}
	case shared != "" && pool.Shared == "":
		return pool, peer.Conflictf("%s has --volumes rbd:POOL, but the zone's head does not have a pool in Ceph: "+
			"add it there with --volume-pool, or remove the option from %[1]s", host)
	case shared != "" || has.Directory:
		return pool, peer.Conflictf("%s has another volume pool than %s, which serves the zone's volumes: remove "+
			"--volumes from %[1]s, or give both the same pool in Ceph", host, others.First())
	}
	if !pool.Has(host) {
		return pool, nil
	}
	if n, err := ec2.CountConfined(ctx, rx, k.Zone, host); err != nil || n > 0 {
		return pool, cmp.Or(err, peer.Conflictf("%s has %d volumes that no other host can serve, and needs the "+
			"zone's pool in Ceph while %s has it: add it again with --volume-pool", host, n, others.First()))
	}
	return others, nil
}

// sharedPoolOf returns the cloud.VolumePool.Shared of a host. That is the zone's if it has any of the zone's pools in
// Ceph, because volumes may have moved since the first.
func sharedPoolOf(ctx context.Context, rx store.Rx, k cloud.Cluster, has plan.VolumesHello) (string, error) {
	if has.Secret == "" {
		return "", nil
	}
	hash := func(secret string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) }
	for _, secret := range append([]string{has.Secret}, has.MoreSecrets...) {
		shared := cmp.Or(k.Pool().Shared, hash(secret))
		if shared == hash(secret) {
			return shared, nil
		}
		if err := identity.VerifyPoolID(ctx, rx, k.Zone, block.CephIDPrefix+hash(secret)); !identity.IsMismatch(err) {
			return shared, err
		}
	}
	return hash(has.Secret), nil
}

// RemoveVolumeServer takes a host that leaves the cloud out of its zone's pool.
func RemoveVolumeServer(ctx context.Context, tx store.Tx, host string) error {
	clusters, err := ec2.Clusters.All(ctx, tx)
	for _, k := range clusters {
		if pool := k.Pool(); err == nil && pool.Has(host) {
			k.Volumes = new(pool.Without(host))
			err = ec2.Clusters.Put(ctx, tx, k)
		}
	}
	return err
}

func (p *Pools) volumePool(ctx context.Context, zone string) (pool cloud.VolumePool, err error) {
	err = p.DB.Read(ctx, func(rx store.Rx) error {
		k, _, err := ec2.Clusters.Find(ctx, rx, zone)
		pool = k.Pool()
		return err
	})
	return pool, err
}

// IsVolumeServer reports whether a host has its zone's pool. A node can only have a shared one.
func (p *Pools) IsVolumeServer(ctx context.Context, host peer.Identity) (is bool) {
	err := p.DB.Read(ctx, func(rx store.Rx) error {
		k, registered, err := ec2.Clusters.Find(ctx, rx, host.Zone)
		if pool := k.Pool(); host.Role == peer.Cluster {
			is = pool.Has(host.Name) || !registered // the zone's first head
		} else {
			is = pool.Has(host.Name) && pool.Shared != ""
		}
		return err
	})
	return err == nil && is
}

// Server returns the volume server of a zone, or all servers of its shared pool as one.
func (p *Pools) Server(ctx context.Context, zone string) (volume.Server, error) {
	zone = p.Zones.ClusterOf(zone)
	var pool cloud.VolumePool
	if p.Hosts.HasPeers() || p.VolumeServer != nil {
		var err error
		if pool, err = p.volumePool(ctx, zone); err != nil {
			return nil, err
		}
	}
	switch _, isHead := p.Hosts.OwnVolumes(zone); {
	case pool.Shared != "" && len(pool.Servers) > 0:
		return p.shared.Zone(zone, pool), nil
	case isHead:
		return p.volumeServer(ctx, zone, p.Name)
	case !p.Hosts.HasPeers():
		return nil, plan.ErrNoHead
	case len(pool.Servers) == 0:
		return nil, fmt.Errorf("zone %s has %w", zone, storage.ErrNoHead)
	}
	return p.volumeServer(ctx, zone, pool.First())
}

// volumeServer returns the volume server on a host; see storage.Dial.
func (p *Pools) volumeServer(ctx context.Context, zone, host string) (volume.Server, error) {
	if v, isHead := p.Hosts.OwnVolumes(zone); isHead && host == p.Name {
		if v != nil {
			return v, nil
		}
		return nil, fmt.Errorf("the head of zone %s has no volume server", zone)
	}
	if p.VolumeServer != nil {
		return p.VolumeServer(host)
	}
	c, err := p.Hosts.Node(ctx, host)
	if err != nil {
		return nil, err
	}
	return volume.There{Client: c}, nil
}

// FenceVolumes gives leases to their new holders, each at the server of its volume. In a shared pool that server first
// fences the previous one.
func (p *Pools) FenceVolumes(ctx context.Context, zone string, leases []plan.VolumeLease) error {
	if len(leases) == 0 {
		return nil
	}
	s, err := p.Server(ctx, zone)
	if err != nil {
		return err
	}
	for _, l := range leases {
		if err := s.Fence(ctx, l.Volume, l.Holder, l.Epoch); err != nil {
			return fmt.Errorf("volume %s: %w", l.Volume, err)
		}
	}
	return nil
}

// List implements content.Pools.
func (p *Pools) List(ctx context.Context, zone string) ([]block.Info, error) {
	ctx, cancel := context.WithTimeout(ctx, CallTime)
	defer cancel()
	s, err := p.Server(ctx, zone)
	if err != nil {
		return nil, err
	}
	l, err := storage.ListPool(ctx, p.DB, zone, s)
	if err == errors.ErrUnsupported {
		err = content.Skip("simulated volumes have no data")
	}
	return l.Volumes, err
}

// Verify implements content.Pools.
func (p *Pools) Verify(ctx context.Context, zone, id string, offset int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, CallTime)
	defer cancel()
	s, err := p.Server(ctx, zone)
	if err != nil {
		return 0, err
	}
	return volume.Verify(ctx, s, id, offset)
}

// Space measures a pool on its zone's server.
func (p *Pools) Space(ctx context.Context, zone, pool string) (used, total int64, err error) {
	s, err := p.Server(ctx, zone)
	if err != nil {
		return 0, 0, err
	}
	return volume.PoolSpace(ctx, s, pool)
}
