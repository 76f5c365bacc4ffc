package storage

import (
	"cmp"
	"context"
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

// A lineage finds the sources of completed copies, which their rows do not name. It uses the audit
// trail and descriptions. It never guesses, because wrong bytes are worse than a failed copy, and
// it does not trust a description to grant access, because tenants can write any description.
type lineage struct {
	snapshots map[string]cloud.Snapshot
	images    map[string]cloud.Image
	volumes   map[string]cloud.Volume // one volume of each snapshot, by the snapshot's id
	disks     map[string]object.DiskInfo

	// From the audit trail.
	copiedFrom map[string]string   // the snapshot or image that was copied, by the copy's snapshot
	createdBy  map[string][]string // all snapshots that were created in one call, by each of them
	ofImage    map[string][]string // the snapshots that an image is known to have mapped
	ofInstance map[string]bool     // images that CreateImage created
	deleted    map[string]deletion // of snapshots and images
	gaps       bool                // a deletion was recorded without its subject, after a crash
}

// A deletion is a call that deleted a snapshot or an image.
type deletion struct {
	account string
	at      time.Time
}

// An emptyCopy is a copy that something still needs, and that has no content.
type emptyCopy struct {
	id  string
	key cloud.DiskKey
}

// The descriptions that CopySnapshot and CopyImage give by default.
var (
	snapshotCopyText = regexp.MustCompile(`^\[Copied (snap-[0-9a-f]+) from \S+\]$`)
	imageCopyText    = regexp.MustCompile(`^Copied for .* from (ami-[0-9a-f]+) of \S+$`)
)

func newLineage() *lineage {
	return &lineage{snapshots: map[string]cloud.Snapshot{}, images: map[string]cloud.Image{},
		volumes: map[string]cloud.Volume{}, copiedFrom: map[string]string{}, createdBy: map[string][]string{},
		ofImage: map[string][]string{}, ofInstance: map[string]bool{}, deleted: map[string]deletion{}}
}

func (r Repair) readLineage(ctx context.Context) (*lineage, error) {
	l := newLineage()
	if err := r.DB.Read(ctx, func(rx store.Rx) error { return l.readRows(ctx, rx) }); err != nil {
		return nil, err
	}
	for _, actions := range []string{"*Snapshot*", "*Image"} {
		events, err := r.Trail.Search(ctx, audit.Query{Action: actions, Changes: true}, math.MaxInt32)
		if err != nil {
			return nil, err
		}
		for _, e := range events {
			l.note(e)
		}
	}
	var err error
	l.disks, err = r.Disks.List(ctx)
	return l, err
}

func (l *lineage) readRows(ctx context.Context, rx store.Rx) error {
	snapshots, err := ec2.Snapshots.All(ctx, rx)
	if err != nil {
		return err
	}
	for _, s := range snapshots {
		l.snapshots[s.ID] = s
	}
	images, err := ec2.Images.All(ctx, rx)
	if err != nil {
		return err
	}
	for _, m := range images {
		l.images[m.ID] = m
	}
	volumes, err := ec2.Volumes.All(ctx, rx)
	for _, v := range volumes {
		if v.SnapshotID != "" {
			l.volumes[v.SnapshotID] = v
		}
	}
	return err
}

// note records what a successful call says about snapshots and images.
func (l *lineage) note(e audit.Event) {
	if e.Error != "" {
		return
	}
	var snapshots []string
	var image string
	for _, r := range e.Resources {
		switch id := path.Base(r.ARN); {
		case strings.HasPrefix(id, "snap-"):
			snapshots = append(snapshots, id)
		case strings.HasPrefix(id, "ami-"):
			image = id
		}
	}
	switch e.Name {
	case "DeleteSnapshot", "DeregisterImage":
		l.gaps = l.gaps || len(e.Resources) == 0
		for _, id := range append(snapshots, image) {
			l.deleted[id] = deletion{e.Who.Account, e.Time}
		}
	case "RegisterImage":
		for name, id := range e.Parameters {
			if strings.HasSuffix(name, ".SnapshotId") {
				snapshots = append(snapshots, id)
			}
		}
	case "CopySnapshot", "CopyImage", "CreateSnapshot", "CreateSnapshots", "CreateImage", "StartSnapshot":
		l.ofInstance[image] = l.ofInstance[image] || e.Name == "CreateImage"
		for _, id := range snapshots {
			l.createdBy[id] = snapshots
			if from := cmp.Or(e.Parameters["SourceSnapshotId"], e.Parameters["SourceImageId"]); from != "" {
				l.copiedFrom[id] = from
			}
		}
	default:
		return
	}
	if image != "" {
		l.ofImage[image] = append(l.ofImage[image], snapshots...)
	}
}

// wasDeleted reports whether a snapshot without a row is known to have been deleted. Otherwise it
// may be newer than a restored store.
func (l *lineage) wasDeleted(id string) bool {
	_, recorded := l.deleted[id]
	_, named := l.volumes[id]
	return recorded || named
}

// hash returns the imported file that has a snapshot's content, or "".
func (l *lineage) hash(id string) string { return cmp.Or(l.snapshots[id].Hash, l.volumes[id].Hash) }

// isCopy reports whether a snapshot, deleted or not, is a copy that should have blocks of its own.
func (l *lineage) isCopy(id string) bool {
	if s, ok := l.snapshots[id]; ok {
		return s.IsCopy()
	}
	return l.copiedFrom[id] != "" && l.hash(id) == ""
}

// emptyCopies returns the completed copies without content, and the deleted ones that a volume or
// a pending copy still needs.
func (l *lineage) emptyCopies() (all []emptyCopy) {
	keys := map[string]cloud.DiskKey{}
	for id, v := range l.volumes {
		if keys[id] = v.DiskKey(); v.PlainBase {
			keys[id] = cloud.DiskKey{}
		}
	}
	for _, s := range l.snapshots {
		if s.CopyOf != "" && s.AtWork() {
			if keys[s.CopyOf] = s.DiskKey(); s.PlainCopy {
				keys[s.CopyOf] = cloud.DiskKey{}
			}
		}
	}
	for id, s := range l.snapshots {
		if keys[id] = s.DiskKey(); s.State != cloud.SnapshotCompleted {
			delete(keys, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(keys)) {
		if l.isCopy(id) && !l.disks[id].Whole {
			all = append(all, emptyCopy{id, keys[id]})
		}
	}
	return all
}

// origin follows a copy back to the first content that is not itself a copy, and reports whether
// that must be encrypted on the way.
func (l *lineage) origin(c emptyCopy) (content string, encrypt, ok bool) {
	id, allRows := c.id, true
	for seen := map[string]bool{}; l.isCopy(id); id = l.source(id) {
		if seen[id] {
			return "", false, false
		}
		s, exists := l.snapshots[id]
		seen[id], allRows, encrypt = true, allRows && exists, encrypt || s.PlainCopy
	}
	root, exists := l.snapshots[id]
	switch {
	case id == "":
		return "", false, false
	case l.hash(id) != "":
		return l.hash(id), true, c.key.Wrapped != nil // a plain copy of a file has no blocks of its own
	case c.key.Wrapped == nil:
		return id, false, true
	case exists:
		return id, !root.Encrypted(), true
	}
	// The source was deleted. Any copy on the way may have added the encryption.
	return id, encrypt, encrypt || allRows
}

// source returns the snapshot that a copy was made from, or "".
func (l *lineage) source(id string) string {
	from := cmp.Or(l.copiedFrom[id], l.describedSource(id))
	if !strings.HasPrefix(from, "ami-") {
		return from
	}
	if device := l.device(id); device != "" {
		for _, im := range l.images[from].Mappings {
			if im.Device == device {
				return im.SnapshotID
			}
		}
	}
	candidates := slices.DeleteFunc(l.candidates(from, len(l.createdBy[id])),
		func(candidate string) bool { return !l.fits(candidate, id) })
	if len(candidates) != 1 {
		return ""
	}
	return candidates[0]
}

// describedSource returns the snapshot or image that a copy's description names, if the copy's
// owner may read that.
func (l *lineage) describedSource(id string) string {
	s := l.snapshots[id]
	if m := snapshotCopyText.FindStringSubmatch(s.Description); m != nil {
		from, ok := l.snapshots[m[1]]
		sameKey := s.PlainCopy && !from.Encrypted() || slices.Equal(s.Key, from.Key)
		if ok && from.VisibleTo(s.AccountID) && sameKey && l.fits(from.ID, id) {
			return from.ID
		}
	}
	if m := imageCopyText.FindStringSubmatch(s.Description); m != nil {
		if from, ok := l.images[m[1]]; ok && from.VisibleTo(s.AccountID) {
			return from.ID
		}
	}
	return ""
}

// device returns where the image that was copied together with a snapshot maps it, or "". Its name
// is in the snapshot's description; other images may map the snapshot elsewhere.
func (l *lineage) device(id string) string {
	s := l.snapshots[id]
	for _, m := range l.images {
		if m.AccountID != s.AccountID || !strings.HasPrefix(s.Description, "Copied for "+m.Name+" from ami-") {
			continue
		}
		for _, im := range m.Mappings {
			if im.SnapshotID == id {
				return im.Device
			}
		}
	}
	return ""
}

// candidates returns a set that contains all n snapshots of an image, or nil if there is no such
// certainty.
func (l *lineage) candidates(image string, n int) []string {
	set := map[string]bool{}
	for _, id := range l.ofImage[image] {
		set[id] = true
	}
	for _, im := range l.images[image].Mappings {
		if im.SnapshotID != "" {
			set[im.SnapshotID] = true
		}
	}
	end, deregistered := l.deleted[image]
	for id, s := range l.snapshots {
		made := s.VolumeID != "" && strings.HasPrefix(s.Description, "Created by CreateImage(") ||
			s.Hash != "" && strings.HasPrefix(s.Description, "Imported for ")
		if made && l.createdBy[id] == nil && s.AccountID == end.account && strings.HasSuffix(s.Description, " for "+image) {
			set[id] = true
		}
	}
	if len(set) < n && l.ofInstance[image] && deregistered && !l.gaps {
		// CreateImage takes its snapshots after the call if it shuts the instance down, so the trail
		// has only their deletion, which cannot precede the image's.
		for id, d := range l.deleted {
			if strings.HasPrefix(id, "snap-") && l.createdBy[id] == nil && d.account == end.account && !d.at.Before(end.at) {
				set[id] = true
			}
		}
	}
	if n == 0 || len(set) < n {
		return nil
	}
	return slices.Collect(maps.Keys(set))
}

// fits reports whether two snapshots may have the same size.
func (l *lineage) fits(a, b string) bool {
	gib := func(id string) int64 { return cmp.Or(l.snapshots[id].SizeGiB, (l.disks[id].Size+1<<30-1)>>30) }
	return gib(a) == 0 || gib(b) == 0 || gib(a) == gib(b)
}
