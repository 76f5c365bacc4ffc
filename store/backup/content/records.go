package content

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// records are what the store says about content, at one moment.
type records struct {
	needs map[string]need // by the ID of a resource that should have content
	named map[string]bool // accounts, volumes, snapshots and hashes that any record names
	zones []string
}

// A need is the content that one resource should have.
type need struct {
	kind    string
	sources []source // it depends on all of them
	lost    string   // why it has none, if its records already say so

	// Of a volume.
	zone     string
	minSize  int64
	onNode   bool
	fallback bool   // if it is lost, it is about to be recreated from a snapshot
	memoryOf string // the instance whose memory image it holds
}

// A source is an image file or the blocks of a snapshot.
type source struct {
	hash, snapshot string
	role           string // what it is to the resource; "" for its own content
}

func (c *Checker) readRecords(ctx context.Context) (*records, error) {
	r := &records{needs: map[string]need{}, named: map[string]bool{}}
	return r, c.Read(ctx, func(rx store.Rx) error {
		accounts, err := store.Accounts.All(ctx, rx)
		if err != nil {
			return err
		}
		for _, a := range accounts {
			r.named[a.ID] = true
		}
		gone, err := ec2.SnapshotsGone(ctx, rx)
		if err != nil {
			return err
		}
		for _, id := range gone {
			r.named[id] = true
		}
		clusters, err := ec2.Clusters.All(ctx, rx)
		if err != nil {
			return err
		}
		for _, k := range clusters {
			if k.Head != "" {
				r.zones = append(r.zones, k.Zone)
			}
		}
		if err := r.readVolumes(ctx, rx); err != nil {
			return err
		}
		return r.readImages(ctx, rx)
	})
}

func (r *records) readVolumes(ctx context.Context, rx store.Rx) error {
	aliases, err := ec2.ZoneAliases(ctx, rx)
	if err != nil {
		return err
	}
	volumes, err := ec2.Volumes.All(ctx, rx)
	for _, v := range volumes {
		r.named[v.ID], r.named[v.Hash] = true, true
		givenUp := v.Recycled != nil && (v.Recycled.Unconfirmed || !v.Missing.IsZero()) // it may have been purged
		if v.State == cloud.VolumeDeleting || v.State == cloud.VolumeError || givenUp {
			continue
		}
		n := need{kind: Volume, onNode: v.Pool != cloud.PoolNetwork, fallback: v.RestoreFrom != "" && v.Missing.IsZero()}
		if v.Type == cloud.MemoryVolume {
			n.memoryOf = v.InstanceID
		}
		if v.Content() != "" {
			n.sources = []source{{v.Hash, v.SnapshotID, "the content that it was created from"}}
		}
		cluster := aliases.Cluster(v.Zone)
		if !n.onNode && !v.MayCreate() {
			n.zone, n.minSize = cluster, v.SizeGiB<<30
			if v.Change != nil && v.Change.State == cloud.Modifying {
				n.minSize = v.Change.From.SizeGiB << 30
			}
		}
		if !n.onNode && !slices.Contains(r.zones, cluster) {
			r.zones = append(r.zones, cluster)
		}
		r.needs[v.ID] = n
	}
	return err
}

// readImages reads the snapshots, and the images that consist of them.
func (r *records) readImages(ctx context.Context, rx store.Rx) error {
	snapshots, err := ec2.Snapshots.All(ctx, rx)
	if err != nil {
		return err
	}
	completed := map[string]source{}
	for _, s := range snapshots {
		r.named[s.ID], r.named[s.Needs()] = true, true
		if s.State == cloud.SnapshotCompleted {
			completed[s.ID] = source{s.Hash, s.ID, "its snapshot " + s.ID}
			r.needs[s.ID] = need{kind: Snapshot, sources: []source{{s.Hash, s.ID, ""}}}
		}
	}
	images, err := ec2.Images.All(ctx, rx)
	for _, m := range images {
		r.named[m.Hash] = true
		if m.State != cloud.ImageAvailable && m.State != cloud.ImageDisabled {
			continue
		}
		n := need{kind: Image}
		if m.Hash != "" {
			n.sources = []source{{hash: m.Hash}}
		}
		for _, im := range m.Mappings {
			if s, ok := completed[im.SnapshotID]; ok {
				n.sources = append(n.sources, s)
			} else if im.SnapshotID != "" {
				n.lost = "its snapshot " + im.SnapshotID + " was deleted or has failed"
			}
		}
		r.needs[m.ID] = n
	}
	if err != nil {
		return err
	}
	instances, err := ec2.Instances.All(ctx, rx)
	for _, i := range instances {
		if i.State != cloud.Terminated {
			r.named[i.KernelHash], r.named[i.RamdiskHash] = true, true
		}
	}
	return err
}
