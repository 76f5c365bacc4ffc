// Package item works out what it takes to restore one resource or account of a full backup.
//
// The modules say which rows return (store.Revival), and the data follows from those rows. Both ends of a restore read
// the same Plan from the unpacked databases: the command, to fetch only that data, and the front end, to copy it.
package item

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/schema"
	"eucad/store/traffic"
)

// A Name selects one of schema.Items.
type Name struct {
	Noun string `json:"noun"`
	ID   string `json:"id"` // or its ARN or name
}

// A Plan is what returns with an item.
type Plan struct {
	*store.Revival
	Instance *ec2.SavedInstance // for ec2.InstanceItem
	Content  object.Selection
	Volumes  []Volume
	Traffic  []Traffic
	Files    map[string][]string // of schema.Files, by folder
	KeyIDs   map[string]bool     // of the KMS keys that its data needs, apart from that in buckets
	Excluded []string            // the volumes of an instance that its owner has kept out of backups
	Missing  []string            // what the backup lacks
}

// A Volume is recreated from a snapshot.
type Volume struct {
	cloud.Volume
	Snapshot *cloud.Snapshot
	Tags     []cloud.Tag
}

// Traffic is the item's part of one database.
type Traffic struct {
	traffic.Layout
	Selections []traffic.Selection
	Chunks     []string
}

// Read returns the plan for an item. storeFile is the backup's migrated store, and dir has its other databases.
func Read(ctx context.Context, storeFile, dir string, name Name) (*Plan, error) {
	items := schema.Items()
	n := slices.IndexFunc(items, func(i store.Item) bool { return i.Noun == name.Noun })
	if n < 0 {
		return nil, fmt.Errorf("this eucad cannot restore one %q; upgrade and restart it", name.Noun)
	}
	p := &Plan{KeyIDs: map[string]bool{}}
	return p, schema.Inspector(storeFile)(ctx, func(rx store.Rx) (err error) {
		if p.Revival, err = rx.ReadRevival(ctx, items[n], name.ID); err != nil {
			return err
		}
		p.addDisks()
		p.addFiles()
		if p.Account != nil {
			p.Content.Owner, err = p.Owner, p.addVolumes(ctx, rx)
		}
		if name.Noun == ec2.InstanceItem.Noun {
			err = p.addInstance(ctx, rx)
		}
		for _, l := range schema.Traffic() {
			err = errors.Join(err, p.addTraffic(ctx, rx, l, dir))
		}
		return errors.Join(err, p.addModuleKeys(ctx, rx))
	})
}

func (p *Plan) addDisks() {
	for _, s := range store.RevivedRows[*cloud.Snapshot](p.Revival) {
		if s.Hash != "" {
			p.Content.Images = append(p.Content.Images, s.Hash)
		} else {
			p.Content.Disks = append(p.Content.Disks, s.ID)
		}
		if s.KMSKey != "" {
			p.KeyIDs[path.Base(s.KMSKey)] = true
		}
	}
	for _, m := range store.RevivedRows[*cloud.Image](p.Revival) {
		if m.Hash != "" {
			p.Content.Images = append(p.Content.Images, m.Hash)
		}
	}
	slices.Sort(p.Content.Images)
	p.Content.Images = slices.Compact(p.Content.Images)
}

func (p *Plan) addVolumes(ctx context.Context, rx store.Rx) error {
	newest := map[string]*cloud.Snapshot{}
	for _, s := range store.RevivedRows[*cloud.Snapshot](p.Revival) {
		if other := newest[s.VolumeID]; other == nil || s.Created.After(other.Created) {
			newest[s.VolumeID] = s
		}
	}
	volumes, err1 := ec2.VolumesWithData(ctx, rx, p.Owner)
	tags, err2 := rx.TagsByResource(ctx, p.Owner, "vol-")
	for _, v := range volumes {
		if s := newest[v.ID]; s != nil {
			p.Volumes = append(p.Volumes, Volume{v, s, tags[v.ID]})
		} else {
			p.Missing = append(p.Missing, "the backup has no snapshot of "+v.ID+" (use a full backup)")
		}
	}
	recycled, err3 := ec2.BinIDs(ctx, rx, p.Owner, ec2.KindVolume) // no backup has their data
	if p.LeftOut[ec2.KindVolume] = int64(len(recycled)); len(recycled) == 0 {
		delete(p.LeftOut, ec2.KindVolume)
	}
	return errors.Join(err1, err2, err3, p.checkServiceVolumes(ctx, rx))
}

// checkServiceVolumes finds the databases whose data the backup lacks.
func (p *Plan) checkServiceVolumes(ctx context.Context, rx store.Rx) error {
	companion, ok, err := rx.Companion(ctx, p.Account)
	if !ok {
		return err
	}
	volumes, err1 := ec2.VolumesWithData(ctx, rx, companion.ID)
	newest, err2 := NewestSnapshots(ctx, rx)
	for _, v := range volumes {
		if _, ok := newest[v.ID]; !ok && v.Recycled == nil {
			p.Missing = append(p.Missing, "the backup has no snapshot of the database volume "+v.ID+" (use a full backup)")
		}
	}
	return errors.Join(err1, err2)
}

func (p *Plan) addFiles() {
	p.Files = map[string][]string{}
	for _, row := range store.RevivedRows[store.FileOwner](p.Revival) {
		folder, name := row.File()
		p.Files[folder] = append(p.Files[folder], name)
	}
	for folder, names := range p.Files {
		p.Content.AddFiles(folder, names)
	}
}

func (p *Plan) addInstance(ctx context.Context, rx store.Rx) (err error) {
	if p.Instance, err = ec2.ReadSavedInstance(ctx, rx, p.ID); err != nil {
		return err
	}
	volumes, err1 := ec2.VolumesOfInstance(ctx, rx, p.ID)
	newest, err2 := NewestSnapshots(ctx, rx)
	tags, err3 := rx.TagsByResource(ctx, p.Owner, "vol-")
	excluded, err4 := ec2.ExcludedVolumes(ctx, rx)
	for _, v := range volumes {
		s, ok := newest[v.ID]
		switch {
		case v.Type == cloud.InstanceStore || v.Hidden():
		case !ok && v.Device == p.Instance.RootDevice:
			return fmt.Errorf("the backup has no snapshot of the root volume %s", v.ID)
		case !ok && excluded[v.ID]:
			p.Excluded = append(p.Excluded, v.ID)
		case !ok:
			p.Missing = append(p.Missing, "the backup has no snapshot of "+v.ID)
		default:
			p.Volumes, p.Content.Disks = append(p.Volumes, Volume{v, &s, tags[v.ID]}), append(p.Content.Disks, s.ID)
			if s.KMSKey != "" {
				p.KeyIDs[path.Base(s.KMSKey)] = true
			}
		}
	}
	return errors.Join(err1, err2, err3, err4)
}

// NewestSnapshots returns the newest completed snapshot of each volume.
func NewestSnapshots(ctx context.Context, rx store.Rx) (map[string]cloud.Snapshot, error) {
	newest := map[string]cloud.Snapshot{}
	all, err := ec2.Snapshots.All(ctx, rx)
	for _, s := range all {
		if s.State == cloud.SnapshotCompleted && s.Created.After(newest[s.VolumeID].Created) {
			newest[s.VolumeID] = s
		}
	}
	return newest, err
}

func (p *Plan) addModuleKeys(ctx context.Context, rx store.Rx) (err error) {
	for _, m := range schema.Encrypting() {
		err = errors.Join(err, m.Encrypted.EachKeyUse(ctx, rx, func(account, name, keyID string) {
			if account == p.Owner && (p.Account != nil || m.Encrypted.Noun == p.Noun && name == p.Name) {
				p.KeyIDs[keyID] = true
			}
		}))
	}
	return err
}

func (p *Plan) addTraffic(ctx context.Context, rx store.Rx, l traffic.Layout, dir string) error {
	t := Traffic{Layout: l}
	if p.Account != nil {
		t.Selections = []traffic.Selection{{Account: p.Owner}}
	}
	for _, row := range store.RevivedRows[store.TrafficOwner](p.Revival) {
		t.Selections = append(t.Selections, traffic.Selection{Account: p.Owner, ID: row.TrafficID()})
	}
	if len(t.Selections) == 0 {
		return nil
	}
	stored, err := l.Selections(dir)
	if errors.Is(err, traffic.ErrMissing) {
		created, err := rx.Setting(ctx, l.Name.Setting())
		if created != "" {
			p.Missing = append(p.Missing, "the backup lacks "+l.Name.Title())
		}
		return err
	}
	t.Selections = slices.DeleteFunc(t.Selections, func(s traffic.Selection) bool { return !stored[s] })
	if err != nil || len(t.Selections) == 0 {
		return err
	}
	db := l.OpenCopy(dir)
	defer db.Close()
	for _, s := range t.Selections {
		chunks, err := db.Chunks(ctx, s)
		if err != nil {
			return err
		}
		t.Chunks = append(t.Chunks, chunks...)
	}
	p.Traffic = append(p.Traffic, t)
	if p.Content.AddFiles(string(l.Name), t.Chunks); l.Name != traffic.Messages {
		return nil
	}
	return db.Read(ctx, p.addMessageKeys)
}

func (p *Plan) addMessageKeys(rx traffic.Rx) error {
	keys, err := schema.MessageKeys(rx)
	for _, k := range keys {
		if k.KeyID != "" && (k.QueueARN == p.ID || k.Account == p.ID) {
			p.KeyIDs[k.KeyID] = true
		}
	}
	return err
}

// RefillChunks copies the content of chunks from a backup's objects into db. It returns how many the backup lacks.
func RefillChunks(ctx context.Context, db *traffic.DB, from *object.Store, ids []string) (lost int, _ error) {
	for _, id := range ids {
		var data bytes.Buffer
		err := from.Folder(string(db.Name)).Get(ctx, id, &data)
		if err == nil {
			err = db.RefillChunk(ctx, id, data.Bytes())
		}
		if object.IsLost(err) {
			lost++
		} else if err != nil {
			return lost, fmt.Errorf("copy chunk %s: %w", id, err)
		}
	}
	return lost, nil
}
