package ec2

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// A PoolSet has the volume pools of a zone. A zone that has never had more than one has an empty set.
type PoolSet struct {
	Zone  string
	Pools []StoragePool `json:",omitempty"`

	// Retired are the IDs of former pools, in which no missing volume is expected.
	Retired []string `json:",omitempty"`

	// A new volume goes to the pool that ByType names, or else to Default.
	Default string            `json:",omitempty"`
	ByType  map[string]string `json:",omitempty"`

	// The zone's moves share Rate, in bytes per second, unless it is 0.
	Rate   int64 `json:",omitempty"`
	Paused bool  `json:",omitempty"`
}

// A StoragePool is a directory or a pool in Ceph.
type StoragePool struct {
	ID, Location string
	MaxGiB       int64    // of a volume
	Hosts        []string `json:",omitempty"` // that have it, in a zone with several volume servers
	Absent       bool     `json:",omitempty"` // no server has it, but the zone still needs it
}

// InCeph reports whether several hosts can have the pool.
func (p StoragePool) InCeph() bool { return strings.HasPrefix(p.ID, "rbd:") }

// PoolSets are not in the rows of Clusters, because a cloud of one host has none.
var PoolSets = store.BuildTable(
	store.Noun{Kind: KindPoolSet, NotForHosts: "volume servers ask for the pool of each new volume"},
	func(s *PoolSet) (id, account string) { return s.Zone, "" }).
	AfterWriting(func(_ context.Context, tx store.Tx, _ store.Writing, _ *PoolSet) error {
		stateOf(tx).noPoolSets = false
		return nil
	}).Table()

// chooseServer gives a new volume a server that has its pool, unless its guest's node has that. Launches in a cloud
// without several pools need no query.
func chooseServer(ctx context.Context, tx store.Tx, v *cloud.Volume) error {
	state := stateOf(tx)
	if state.noPoolSets || v.Pool != cloud.PoolNetwork || v.Server != "" {
		return nil
	}
	none, err := PoolSets.None(ctx, tx)
	if state.noPoolSets = none && err == nil; none || err != nil {
		return err
	}
	set, err := PoolsOf(ctx, tx.Rx, v.Zone)
	if home, _ := set.Find(set.Home(v)); !set.Reaches(v.Holder, home.ID) {
		v.Server, v.ServerEpoch = home.Hosts[0], v.ServerEpoch+1
	}
	return err
}

// PoolsOf returns the pools of a zone, which may be an alias.
func PoolsOf(ctx context.Context, rx store.Rx, zone string) (PoolSet, error) {
	zone, err := ClusterOf(ctx, rx, zone)
	if err != nil {
		return PoolSet{}, err
	}
	set, _, err := PoolSets.Find(ctx, rx, zone)
	set.Zone = zone
	return set, err
}

// Find returns the pool with an ID.
func (s PoolSet) Find(id string) (StoragePool, bool) {
	if n := slices.IndexFunc(s.Pools, func(p StoragePool) bool { return p.ID == id }); n >= 0 {
		return s.Pools[n], true
	}
	return StoragePool{}, false
}

// Several reports whether volumes can be in different pools.
func (s PoolSet) Several() bool { return len(s.Pools) > 1 }

// IDs returns those of the pools, or only "" unless there are several.
func (s PoolSet) IDs() (ids []string) {
	if !s.Several() {
		return []string{""}
	}
	for _, p := range s.Pools {
		ids = append(ids, p.ID)
	}
	return ids
}

// ForType returns the ID of the pool for new volumes of a type.
func (s PoolSet) ForType(volumeType string) string { return cmp.Or(s.ByType[volumeType], s.Default) }

// Home returns the ID of the pool that has a volume or will get it, or "" if that is not known yet.
func (s PoolSet) Home(v *cloud.Volume) string {
	if _, known := s.Find(v.PoolID); known {
		return v.PoolID
	}
	if v.MayCreate() {
		return s.ForType(v.Type)
	}
	return ""
}

// Reaches reports whether a volume server has all of these pools, as far as is known.
func (s PoolSet) Reaches(host string, ids ...string) bool {
	return !s.Several() || !slices.ContainsFunc(ids, func(id string) bool {
		p, _ := s.Find(id)
		return len(p.Hosts) > 0 && !slices.Contains(p.Hosts, host)
	})
}

// ConfinedTo reports whether a volume is in a pool that only this one of the zone's servers has.
func (s PoolSet) ConfinedTo(host string, v *cloud.Volume) bool {
	p, _ := s.Find(s.Home(v))
	return s.Several() && slices.Equal(p.Hosts, []string{host})
}

// CountConfined returns the number of a zone's volumes that are ConfinedTo a host.
func CountConfined(ctx context.Context, rx store.Rx, zone, host string) (int, error) {
	set, err := PoolsOf(ctx, rx, zone)
	if err != nil || !set.Several() {
		return 0, err
	}
	all, err := VolumesServedIn(ctx, rx, zone)
	return len(slices.DeleteFunc(all, func(v cloud.Volume) bool { return !set.ConfinedTo(host, &v) })), err
}

// MovingVolumes returns the first of a zone's volumes that have a move, in the order of their turns.
func MovingVolumes(ctx context.Context, rx store.Rx, zone string, limit int) ([]cloud.Volume, error) {
	aliases, err := ZoneAliases(ctx, rx)
	if err != nil {
		return nil, err
	}
	return Volumes.Query(ctx, rx, `SELECT body FROM volume WHERE move_rank > 0 AND body ->> 'Zone' `+store.InList+
		` ORDER BY move_rank, id LIMIT `+strconv.Itoa(limit), store.List(aliases.Sharing(zone)))
}

// FinishModification completes the modification of a volume that has its new size, or has its data moved first.
func FinishModification(ctx context.Context, rx store.Rx, v *cloud.Volume) error {
	set, err := PoolsOf(ctx, rx, v.Zone)
	c, to := v.Change, set.ForType(v.Type)
	if set.Several() && c.From.Type != c.To.Type && (v.PoolID != to || v.Move != nil) {
		c.State = cloud.Optimizing
		v.MoveTo(to)
	} else {
		c.State, c.End = cloud.Modified, rx.Now()
	}
	return err
}

// cancelMoves ends the moves that an operator had ordered before the backup, and may have canceled or reversed since.
func cancelMoves(ctx context.Context, r *store.Restoration) error {
	var ids []string
	all, err := Volumes.Query(ctx, r.Rx, Volumes.Where("move_rank > 0"))
	for _, v := range all {
		if err == nil && r.Records == store.RewoundRecords && (v.Change == nil || v.Change.State != cloud.Optimizing) {
			v.Move, ids = nil, append(ids, v.ID)
			err = Volumes.Put(ctx, r.Tx, v)
		}
	}
	r.NoteList("These volumes were waiting to move to another pool, and stay where they are now until you repeat "+
		"eucad pool move", ids)
	return err
}
