package share

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"time"

	"eucad/roles/frontend/recycle"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	lease       = time.Minute      // for which a restriction outlasts the front end
	callTimeout = 30 * time.Second // Ceph takes a while to measure many volumes
)

// A zone is what the pass remembers of one of a zone's volume pools, or of a node's instance store.
type zone struct {
	name, node string          // it has one of them
	pool       ec2.StoragePool // without an ID, the only one
	next       time.Time       // when it is measured again; monotonic
	restricted bool
}

// A place identifies a zone's pool, or a node's instance store.
type place struct{ name, node, pool string }

func (z *zone) place() place { return place{z.name, z.node, z.pool.ID} }

// A server has pools; see volume.Pools.
type server interface {
	PoolSpace(ctx context.Context, pool string) (used, total int64, err error)
	Usage(ctx context.Context, pool string) (block.Usage, error)
	Restrict(ctx context.Context, pool string, r block.Restriction) error
}

func (g *Guard) serverOf(ctx context.Context, z *zone) (server, error) {
	if z.node != "" {
		return nodeDisk{z.node, g.opt.InstanceStore}, nil
	}
	found, err := g.opt.Server(ctx, z.name)
	if err != nil {
		return nil, err
	}
	return volume.AsPools(found)
}

func (z *zone) volumes(ctx context.Context, rx store.Rx) ([]cloud.Volume, error) {
	if z.node != "" {
		return ec2.InstanceStoreOn(ctx, rx, z.node)
	}
	return ec2.VolumesServedIn(ctx, rx, z.name)
}

func (z *zone) trouble() string {
	if z.node != "" {
		return "the instance store on " + z.node + " of the account "
	}
	return "the volumes in " + strings.TrimSpace(z.name+" "+z.pool.Location) + " of the account "
}

// followPools gives g.zones an entry for each pool, and for each node with instance store in use.
func (g *Guard) followPools(ctx context.Context) error {
	names, current := g.opt.Zones(), map[string]*zone{}
	err := g.db.Read(ctx, func(rx store.Rx) error {
		for _, name := range names {
			set, _, err := ec2.PoolSets.Find(ctx, rx, name)
			if err != nil {
				return err
			}
			for _, id := range set.IDs() {
				pool, _ := set.Find(id)
				current[name+id] = cmp.Or(g.zones[name+id], &zone{name: name, pool: pool})
			}
		}
		nodes, err := ec2.NodesWithDisks(ctx, rx)
		for _, name := range nodes {
			current["/"+name] = cmp.Or(g.zones["/"+name], &zone{node: name})
		}
		return err
	})
	if err != nil {
		return err
	}
	for key, z := range g.zones {
		if current[key] == nil {
			g.local.Delete(z.place())
			g.db.Troubles().Among(z.trouble(), nil, "")
		}
	}
	g.zones = current
	return nil
}

// watch renews or lifts the restriction of a zone's volume server.
func (g *Guard) watch(ctx context.Context, z *zone) error {
	server, s, usage, err := g.measure(ctx, z)
	var r block.Restriction
	if err == nil && usage != nil {
		r, err = g.decide(ctx, z, s, usage)
	} else {
		g.local.Delete(z.place())
		if z.restricted {
			g.db.Troubles().Among(z.trouble(), nil, "")
		}
	}
	if err != nil || r.IDs == nil && !z.restricted {
		return err
	}
	z.restricted = r.IDs != nil
	ctx, cancel := g.db.Clock().WithTimeout(ctx, callTimeout)
	defer cancel()
	return server.Restrict(ctx, z.pool.ID, r)
}

// measure returns no usage while the zone has plenty of space.
func (g *Guard) measure(ctx context.Context, z *zone) (_ server, s space, _ *block.Usage, _ error) {
	ctx, cancel := g.db.Clock().WithTimeout(ctx, callTimeout)
	defer cancel()
	server, err := g.serverOf(ctx, z)
	if err != nil {
		return nil, s, nil, err
	}
	if s.used, s.total, err = server.PoolSpace(ctx, z.pool.ID); err != nil {
		return nil, s, nil, err
	}
	// The list must reach the server before guests reach the limit.
	if spare := s.free() - 2*recycle.Reserve(s.total); spare > 0 {
		z.next = g.db.Clock().Now().Add(recycle.NextMeasurement(spare))
		return server, s, nil, nil
	}
	usage, err := server.Usage(ctx, z.pool.ID)
	if usage.InCeph() && !s.nearlyFull() { // measuring is costly there
		z.next = g.db.Clock().Now().Add(lease / 3)
	}
	return server, s, &usage, err
}

// A poolCount is what accounts hold of a zone's pool or a node's disk.
type poolCount struct {
	volumes []cloud.Volume
	limits  map[string]cloud.Limits
	held    holdings
	local   bool // it shares the state directory's file system, all of which is counted
}

func (g *Guard) countPool(ctx context.Context, z *zone, s space, usage *block.Usage) (p poolCount, err error) {
	err = g.db.Read(ctx, func(rx store.Rx) (err error) {
		if p.limits, err = allLimits(ctx, rx); err == nil {
			p.volumes, err = z.volumes(ctx, rx)
		}
		return cmp.Or(err, chargeTenants(ctx, rx, p.volumes))
	})
	if err != nil {
		return p, err
	}
	p.held = holdings{}
	for id, account := range volumeOwners(p.volumes, nil) { // exempt accounts count too, for the Recycle Bin
		p.held[account] += usage.Bytes[id]
	}
	if id, err := block.FileSystemID(g.opt.Dir); err != nil || id != usage.FileSystem {
		return p, nil
	}
	g.local.Store(z.place(), p.held)
	p.local = true
	p.held, err = g.stateHoldings(ctx, s)
	return p, err
}

// decide returns the restriction that a zone needs, and reports it to the operator once it has an effect.
func (g *Guard) decide(ctx context.Context, z *zone, s space, usage *block.Usage) (block.Restriction, error) {
	p, err := g.countPool(ctx, z, s, usage)
	if err != nil {
		return block.Restriction{}, err
	}
	r, problems := s.restriction(usage, volumeOwners(p.volumes, p.limits), func(account string) bool {
		return s.overShare(p.limits[account], p.held[account])
	}), map[string]error{}
	for _, v := range p.volumes {
		if r.IDs[v.ID] && s.nearlyFull() && problems[v.AccountID] == nil {
			problems[v.AccountID] = s.problem(g.NameOf(ctx, v.AccountID), p.held[v.AccountID],
				"its writes that need more space are paused")
		}
	}
	g.db.Troubles().Among(z.trouble(), problems, fix)
	return r, nil
}

// chargeTenants gives the disks of service guests to their tenants, because a companion has no limits.
func chargeTenants(ctx context.Context, rx store.Rx, volumes []cloud.Volume) error {
	companions, err := rx.Companions(ctx)
	tenants := map[string]string{}
	for _, a := range companions {
		tenants[a.ID] = a.Tenant
	}
	for n, v := range volumes {
		volumes[n].AccountID = cmp.Or(tenants[v.AccountID], v.AccountID)
	}
	return err
}

// restriction names the volumes and bases of the accounts that are over their shares.
func (s space) restriction(u *block.Usage, owners map[string]string, over func(account string) bool) block.Restriction {
	ids := map[string]bool{}
	for id, account := range owners {
		if _, inPool := u.Bytes[id]; over(account) && (inPool || !u.InCeph()) {
			ids[id] = true
		}
	}
	switch {
	case len(ids) == 0, u.InCeph() && !s.nearlyFull(): // Ceph's servers do not watch the free space
		return block.Restriction{}
	case u.InCeph():
		return block.Restriction{IDs: ids, For: lease}
	}
	return block.Restriction{IDs: ids, Leave: s.forOthers(), For: lease}
}

// volumeOwners returns the account that each volume and base counts against, if any. A base counts only if all of its
// volumes count against the same account.
func volumeOwners(volumes []cloud.Volume, limits map[string]cloud.Limits) map[string]string {
	owners := map[string]string{}
	for _, v := range volumes {
		if !isKept(&v) {
			continue
		}
		account := v.AccountID
		if isExempt(limits[account]) {
			account = ""
		}
		owners[v.ID] = account
		claim(owners, v.Content(), account)
	}
	maps.DeleteFunc(owners, func(id, account string) bool { return id == "" || account == "" })
	return owners
}

// claim notes that an account uses some content. Content with several users belongs to "".
func claim(owners map[string]string, content, account string) {
	if other, ok := owners[content]; ok && other != account {
		account = ""
	}
	owners[content] = account
}

// isKept reports whether a volume exists at its owner's wish.
func isKept(v *cloud.Volume) bool {
	return v.State != cloud.VolumeDeleting && !v.Recycled.InSafetyNet()
}
