package deliver

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// cachedMax is the number of rows of one table at which the next transaction starts without them.
const cachedMax = 512

// A rowCache holds the rows that recent passes decoded. A launch is delivered twice, as pending and as running, and
// each time its rows are needed for both the machine and the VPC; most of them do not change in between.
//
// Every transaction must start with reset or evict. Rows share their slices with the cache, so callers must not modify
// them.
type rowCache struct {
	instances  cachedTable[cloud.Instance]
	interfaces cachedTable[cloud.Interface]
	volumes    cachedTable[cloud.Volume]
	addresses  cachedTable[cloud.Address]
	groups     cachedTable[cloud.Group]
	subnets    cachedTable[cloud.Subnet]
	vpcs       cachedTable[cloud.Vpc]

	tables map[store.Kind]evicter // the above

	// The change feed does not say which lists a row has joined or left, so lists last for one transaction.
	addressLists map[string][]cloud.Address // by interface
}

type evicter interface {
	evict(id string)
	limit(rows int)
}

func newRowCache() *rowCache {
	c := &rowCache{tables: map[store.Kind]evicter{}}
	initTable(c, &c.instances, ec2.Instances)
	initTable(c, &c.interfaces, ec2.Interfaces)
	initTable(c, &c.volumes, ec2.Volumes)
	initTable(c, &c.addresses, ec2.Addresses)
	initTable(c, &c.groups, ec2.Groups)
	initTable(c, &c.subnets, ec2.Subnets)
	initTable(c, &c.vpcs, ec2.Vpcs)
	c.reset()
	return c
}

// reset empties the cache.
func (c *rowCache) reset() { c.limit(0) }

// evict drops the rows that changed. changes must have everything that happened between the last transaction and the
// one that begins; it may also have older changes.
func (c *rowCache) evict(changes []store.Change) {
	for _, change := range changes {
		if t := c.tables[change.Kind]; t != nil {
			t.evict(change.ID)
		}
	}
	c.limit(cachedMax)
}

func (c *rowCache) limit(rows int) {
	for _, t := range c.tables {
		t.limit(rows)
	}
	c.addressLists = map[string][]cloud.Address{}
}

// volumesOf is ec2.VolumesOfInstance.
func (c *rowCache) volumesOf(ctx context.Context, rx store.Rx, instance string) ([]cloud.Volume, error) {
	all, err := c.volumes.children(ctx, rx, instance, ec2.VolumeIDsOfInstance, ec2.VolumesOfInstance)
	for n := range all {
		all[n].TurnTo(instance)
	}
	return all, err
}

// interfacesOf is ec2.InterfacesOfInstance.
func (c *rowCache) interfacesOf(ctx context.Context, rx store.Rx, instance string) ([]cloud.Interface, error) {
	return c.interfaces.children(ctx, rx, instance, ec2.InterfaceIDsOfInstance, ec2.InterfacesOfInstance)
}

// addressesOf is ec2.AddressesOfInterface.
func (c *rowCache) addressesOf(ctx context.Context, rx store.Rx, iface string) ([]cloud.Address, error) {
	if all, ok := c.addressLists[iface]; ok {
		return all, nil
	}
	all, err := c.addresses.children(ctx, rx, iface, ec2.AddressIDsOfInterface, ec2.AddressesOfInterface)
	if err == nil {
		c.addressLists[iface] = all
	}
	return all, err
}

// A cachedTable reads the rows of one table through the cache.
type cachedTable[T any] struct {
	table tableReader[T]
	rows  map[string]*T
}

// A tableReader is a *store.Table. That type in a field or a method would make the compiler instantiate all of its
// methods again in every package that imports this one.
type tableReader[T any] interface {
	Find(ctx context.Context, r store.Reader, id string) (T, bool, error)
	Get(ctx context.Context, r store.Reader, account, id string) (T, error)
	Owner(row *T) string
}

func initTable[T any](c *rowCache, t *cachedTable[T], table *store.Table[T]) {
	t.table, c.tables[table.Kind] = table, t
}

func (t *cachedTable[T]) evict(id string) { delete(t.rows, id) }

// limit empties the table if it has at least that many rows.
func (t *cachedTable[T]) limit(rows int) {
	if len(t.rows) >= rows {
		t.rows = map[string]*T{}
	}
}

// find is store.Table.Find.
func (t *cachedTable[T]) find(ctx context.Context, rx store.Rx, id string) (T, bool, error) {
	if v := t.rows[id]; v != nil {
		return *v, true, nil
	}
	v, ok, err := t.table.Find(ctx, rx, id)
	if ok {
		t.rows[id] = &v
	}
	return v, ok, err
}

// get is store.Table.Get.
func (t *cachedTable[T]) get(ctx context.Context, rx store.Rx, account, id string) (T, error) {
	if _, ok, _ := t.find(ctx, rx, id); ok && t.table.Owner(t.rows[id]) == account {
		return *t.rows[id], nil
	}
	return t.table.Get(ctx, rx, account, id)
}

// children returns the rows that belong to parent, whose ids come from ids. If one cannot be read it calls uncached,
// which knows how to skip damaged rows.
func (t *cachedTable[T]) children(ctx context.Context, rx store.Rx, parent string,
	ids func(context.Context, store.Rx, string) ([]string, error),
	uncached func(context.Context, store.Rx, string) ([]T, error),
) ([]T, error) {
	all, err := ids(ctx, rx, parent)
	if err != nil {
		return uncached(ctx, rx, parent)
	}
	var out []T
	for _, id := range all {
		v, ok, _ := t.find(ctx, rx, id)
		if !ok {
			return uncached(ctx, rx, parent)
		}
		out = append(out, v)
	}
	return out, nil
}
