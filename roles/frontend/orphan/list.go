package orphan

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/frontend/storage"
	"eucad/store"
	"eucad/store/backup/content"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	bucketPrefix = "s3://"
	askTime      = 10 * time.Second // for a host or a volume server to answer
)

// An orphan is an admin.Orphan with what is needed to settle it.
type orphan struct {
	admin.Orphan
	guest      admin.OrphanGuest
	planned    bool           // the node of the guest still has its plan from before the restore
	instance   cloud.Instance // of a guest; zero if it has no record
	hash       string         // of an image file
	base       string         // of a volume: the snapshot or image file that it was created from
	snapshots  []string       // the orphans that an image made of an instance consists of
	incomplete bool           // a snapshot that was still being written
}

// A survey is the result of one search for orphans.
type survey struct {
	orphans   []orphan
	unchecked []string
	volumes   map[string]block.Info // all that the servers of orphans' zones have
	users     map[string]string     // running guests, by their volumes
	records   ec2.Replaced
}

func (s *survey) find(id string) *orphan {
	if at := slices.IndexFunc(s.orphans, func(o orphan) bool { return o.ID == id || o.hash == id && id != "" }); at >= 0 {
		return &s.orphans[at]
	}
	return nil
}

// kindOrder lists what uses data before the data.
var kindOrder = []string{admin.OrphanInstance, admin.OrphanVolume, admin.OrphanImage, admin.OrphanSnapshot,
	admin.OrphanBucket}

func (m *Manager) survey(ctx context.Context) (*survey, error) {
	s := &survey{volumes: map[string]block.Info{}, users: map[string]string{}}
	items, unchecked, err := m.Unreferenced(ctx)
	if err != nil {
		return nil, err
	}
	for _, u := range unchecked {
		if u.Failed() {
			s.unchecked = append(s.unchecked, fmt.Sprintf("%s: %v", u.What, u.Err))
		}
	}
	if err := m.findGuests(ctx, s); err != nil {
		return nil, err
	}
	// Unlike the inventory, these include files that an adopted volume is based on, and whose image is still lost.
	var hashes []string
	err = m.DB.Read(ctx, func(rx store.Rx) (err error) {
		hashes, err = ec2.KeptImageFiles(ctx, rx)
		return err
	})
	if err != nil || len(items)+len(hashes)+len(s.orphans) == 0 {
		return s, err
	}
	s.records = ec2.ReadReplaced(m.replacedStores()...)
	for n := range s.orphans {
		s.describeGuest(&s.orphans[n])
	}
	for _, it := range items {
		if err := m.addItem(ctx, s, it); err != nil {
			return nil, err
		}
	}
	for _, hash := range hashes {
		m.addImageFile(s, hash)
	}
	if err := m.addInstanceImages(ctx, s); err != nil {
		return nil, err
	}
	for n := range s.orphans {
		s.describeService(&s.orphans[n])
	}
	for n, o := range s.orphans {
		if why := s.protection(&o, m.DB.Now()); why != "" {
			s.orphans[n].Details = strings.TrimSuffix(why+"; "+o.Details, "; ")
		}
	}
	slices.SortFunc(s.orphans, func(a, b orphan) int {
		return cmp.Or(slices.Index(kindOrder, a.Kind)-slices.Index(kindOrder, b.Kind), cmp.Compare(a.ID, b.ID))
	})
	return s, nil
}

func (s *survey) describeGuest(o *orphan) {
	var known bool
	if o.instance, known = s.records.Instances[o.ID]; !known || o.instance.Ending() {
		o.instance = cloud.Instance{}
		if json.Unmarshal(o.guest.Record, &o.instance) != nil || o.instance.ID != o.ID {
			o.instance = cloud.Instance{}
		}
	}
	details := []string{"stopped"}
	if o.guest.Running {
		details[0] = "running"
	}
	for _, v := range o.instance.Volumes {
		details = append(details, v.VolumeID)
		if o.guest.Running {
			s.users[v.VolumeID] = o.ID
		}
	}
	o.Account, o.Details = o.instance.AccountID, strings.Join(details, ", ")
}

// describeBase explains a snapshot that only a volume's record names. Its owner has deleted it, or eucad restore
// --volume has made it.
func (s *survey) describeBase(o *orphan) {
	for _, id := range slices.Sorted(maps.Keys(s.records.Volumes)) {
		if s.records.Volumes[id].SnapshotID == o.ID {
			o.Details = "deleted base of " + id + "; removing it does not harm that volume"
			return
		}
	}
}

func (m *Manager) addItem(ctx context.Context, s *survey, it content.Item) error {
	o := orphan{Orphan: admin.Orphan{ID: it.ID, SizeBytes: it.SizeBytes}}
	switch it.Kind {
	case content.Volume:
		o.Kind, o.Location, o.Account = admin.OrphanVolume, it.Zone, s.records.Volumes[it.ID].AccountID
		if o.base = it.Base; o.base != "" {
			o.Details = "created from " + it.Base
		} else if s.records.Volumes[it.ID].Type == cloud.MemoryVolume {
			o.Details = "hibernated memory; it can only be removed"
		}
		if user := s.users[it.ID]; user != "" {
			o.Details = strings.TrimSuffix("in use by "+user+"; "+o.Details, "; ")
		}
	case content.Snapshot:
		r := s.records.Snapshots[it.ID]
		o.Kind, o.Account, o.Details, o.incomplete = admin.OrphanSnapshot, r.AccountID, r.Description, it.Incomplete
		if o.incomplete {
			o.Details = "incomplete"
		} else if r.ID == "" {
			s.describeBase(&o)
		}
	case content.Bucket:
		o.Kind, o.ID, o.Account = admin.OrphanBucket, bucketPrefix+it.ID, it.Owner
		b, err := m.Objects.Bucket(it.ID)
		if err != nil {
			return nil // deleted meanwhile
		}
		if o.SizeBytes, err = m.Objects.BucketBytes(ctx, b); err != nil {
			return err
		}
	default:
		return nil
	}
	s.orphans = append(s.orphans, o)
	return nil
}

// addImageFile lists an imported file under the ID of the first image or snapshot that had it, or else its hash.
func (m *Manager) addImageFile(s *survey, hash string) {
	path, ok := m.ImagePath(hash)
	info, err := os.Stat(path)
	if !ok || err != nil {
		return
	}
	o := orphan{Orphan: admin.Orphan{ID: hash, Kind: admin.OrphanImage, SizeBytes: info.Size()}, hash: hash}
	if images, snapshots := s.recordsOfFile(hash); len(images) > 0 {
		o.ID, o.Account, o.Details = images[0].ID, images[0].AccountID, images[0].Name
	} else if len(snapshots) > 0 {
		o.ID, o.Account, o.Details = snapshots[0].ID, snapshots[0].AccountID, snapshots[0].Description
		o.Kind = admin.OrphanSnapshot
	}
	s.orphans = append(s.orphans, o)
}

// recordsOfFile returns the images and snapshots whose content is an imported file, oldest first.
func (s *survey) recordsOfFile(hash string) (images []cloud.Image, snapshots []cloud.Snapshot) {
	for _, r := range s.records.Images {
		if r.Hash == hash && usable(r) {
			images = append(images, r)
		}
	}
	for _, r := range s.records.Snapshots {
		if r.Hash == hash {
			snapshots = append(snapshots, r)
		}
	}
	slices.SortFunc(images, func(a, b cloud.Image) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	slices.SortFunc(snapshots, func(a, b cloud.Snapshot) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	return images, snapshots
}

func usable(r cloud.Image) bool {
	return r.State == cloud.ImageAvailable || r.State == cloud.ImageDisabled
}

// addInstanceImages lists the recorded images that consist of orphaned snapshots. They have no content of their own.
func (m *Manager) addInstanceImages(ctx context.Context, s *survey) error {
	return m.DB.Read(ctx, func(rx store.Rx) error {
		for _, r := range s.records.Images {
			o := orphan{Orphan: admin.Orphan{ID: r.ID, Kind: admin.OrphanImage, Account: r.AccountID}}
			for _, im := range r.Mappings {
				if part := s.find(im.SnapshotID); part != nil && part.hash == "" {
					o.snapshots = append(o.snapshots, part.ID)
				}
			}
			if len(o.snapshots) == 0 || !usable(r) || s.find(r.ID) != nil {
				continue
			}
			_, known, err := ec2.Images.Find(ctx, rx, r.ID)
			if err != nil {
				return err
			}
			if !known {
				o.Details = r.Name + ", of " + strings.Join(o.snapshots, ", ")
				s.orphans = append(s.orphans, o)
			}
		}
		return nil
	})
}

// listVolumes adds the volumes of a zone's server to the survey. A simulated server has none.
func (m *Manager) listVolumes(ctx context.Context, s *survey, zone string) error {
	all, err := m.pool(ctx, zone)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	maps.Copy(s.volumes, all)
	return err
}

// pool returns the volumes of a zone's server by ID.
func (m *Manager) pool(ctx context.Context, zone string) (map[string]block.Info, error) {
	ctx, cancel := m.DB.Clock().WithTimeout(ctx, askTime)
	defer cancel()
	server, err := m.Server(ctx, zone)
	if err != nil {
		return nil, err
	}
	list, err := storage.ListPool(ctx, m.DB, zone, server)
	all := map[string]block.Info{}
	for _, v := range list.Volumes {
		all[v.ID] = v
	}
	return all, err
}
