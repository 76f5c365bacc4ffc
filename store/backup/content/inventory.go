package content

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/store/block"
	"eucad/store/object"
)

// An inventory is the content that exists.
type inventory struct {
	pools   map[string]map[string]block.Info // by zone and ID; a zone that did not answer is absent
	disks   map[string]object.DiskInfo
	files   map[string]imageFile    // by hash
	stored  map[string]object.Image // by hash; the files of these are only a cache
	buckets []*object.Bucket

	objects      object.CheckResult
	blobsChecked bool
	damaged      map[string]error // image files by hash, and volumes by ID
	unread       map[string]bool  // volumes that should have been read, and were not
	unchecked    []Unchecked
}

type imageFile struct {
	path string
	size int64
}

// errUnchecked says that content may or may not be there; inventory.unchecked has the reason.
var errUnchecked = errors.New("not checked")

func (c *Checker) list(ctx context.Context, zones []string) (inv *inventory, err error) {
	inv = &inventory{pools: map[string]map[string]block.Info{}, damaged: map[string]error{}, unread: map[string]bool{}}
	for _, zone := range zones {
		all, err := c.Pools.List(ctx, zone)
		if err != nil {
			inv.unchecked = append(inv.unchecked, Unchecked{"the volumes of zone " + zone, err})
			continue
		}
		inv.pools[zone] = map[string]block.Info{}
		for _, v := range all {
			inv.pools[zone][v.ID] = v
		}
	}
	if c.Objects != nil {
		if inv.disks, err = c.Objects.Disks().List(ctx); err != nil {
			return nil, fmt.Errorf("read the object index: %w", err)
		}
		if inv.stored, err = c.Objects.Images().List(ctx); err != nil {
			return nil, fmt.Errorf("read the object index: %w", err)
		}
		inv.buckets = c.Objects.Buckets("")
	}
	inv.files, err = listImageFiles(c.ImageDir)
	return inv, err
}

func listImageFiles(dir string) (map[string]imageFile, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	files := map[string]imageFile{}
	for _, e := range entries {
		hash, _, _ := strings.Cut(e.Name(), ".")
		if sum, err := hex.DecodeString(hash); err != nil || len(sum) != sha256.Size {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			files[hash] = imageFile{path, info.Size()}
		}
	}
	return files, nil
}

func (inv *inventory) checkBlobs(ctx context.Context, s *object.Store, verify func(int64) bool) {
	if s == nil {
		inv.unchecked = append(inv.unchecked, Unchecked{"buckets and objects", errors.New("objects/index.db is missing")})
		return
	}
	result, err := s.Check(ctx, verify)
	if err != nil {
		inv.unchecked = append(inv.unchecked, Unchecked{"objects and snapshot blocks", err})
		return
	}
	inv.objects, inv.blobsChecked = result, true
}

// verifyImages compares image files with the hashes that name them.
func (inv *inventory) verifyImages(ctx context.Context, wanted func(hash string) bool) {
	for hash, f := range inv.files {
		if !wanted(hash) {
			continue
		}
		switch sum, err := hashFile(ctx, f.path); {
		case err != nil:
			inv.damaged[hash] = err
		case sum != hash:
			inv.damaged[hash] = fmt.Errorf("the file %s does not match its SHA-256 checksum", f.path)
		}
	}
}

func hashFile(ctx context.Context, path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { f.Close() })()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), err
}

// verifyVolumes has the volume servers read what was written to their volumes.
func (inv *inventory) verifyVolumes(ctx context.Context, pools Pools, r *records, wanted func(id string) bool) {
	skipped := map[string]bool{} // zones
	for _, id := range slices.Sorted(maps.Keys(r.needs)) {
		zone := r.needs[id].zone
		if info, listed := inv.pools[zone][id]; !listed || info.Damaged != "" || !wanted(id) {
			continue
		}
		next, err := pools.Verify(ctx, zone, id, 0)
		for err == nil && next > 0 {
			next, err = pools.Verify(ctx, zone, id, next)
		}
		switch {
		case errors.Is(err, errors.ErrUnsupported):
			if !skipped[zone] {
				inv.unchecked = append(inv.unchecked, Unchecked{"the data of the volumes of zone " + zone, err})
			}
			skipped[zone], inv.unread[id] = true, true
		case err != nil:
			inv.damaged[id] = fmt.Errorf("its server could not read it: %w", err)
		}
	}
}

// satisfies returns nil if a resource has its content, errUnchecked if that is unknown, and else
// what it lacks.
func (inv *inventory) satisfies(id string, n need) error {
	if n.lost != "" {
		return errors.New(n.lost)
	}
	var verdict error
	if n.kind == Volume {
		if verdict = inv.hasVolume(id, n); verdict != nil && verdict != errUnchecked {
			if n.memoryOf != "" {
				return fmt.Errorf("the memory image of %s, which will boot instead: %w", n.memoryOf, verdict)
			}
			return verdict
		}
	}
	for _, s := range n.sources {
		switch err := inv.hasSource(s); {
		case err == nil:
		case err == errUnchecked:
			verdict = err
		case s.role != "":
			return fmt.Errorf("%s: %w", s.role, err)
		default:
			return err
		}
	}
	return verdict
}

func (inv *inventory) hasVolume(id string, n need) error {
	pool, answered := inv.pools[n.zone]
	switch info, listed := pool[id]; {
	case !answered: // or it is on a node, or is still to be created
		return errUnchecked
	case !listed && n.fallback:
		return errUnchecked
	case !listed:
		return fmt.Errorf("the volume server of zone %s does not have it", n.zone)
	case info.Damaged != "":
		return errors.New(info.Damaged)
	case info.Size < n.minSize:
		return fmt.Errorf("it has %d bytes instead of %d", info.Size, n.minSize)
	case inv.unread[id]:
		return errUnchecked
	}
	return inv.damaged[id]
}

func (inv *inventory) hasSource(s source) error {
	if _, stored := inv.stored[s.hash]; stored {
		if !inv.blobsChecked {
			return errUnchecked
		}
		return inv.imageDamage(s.hash)
	}
	if s.hash != "" {
		if inv.files[s.hash].size == 0 {
			return fmt.Errorf("the image file %s is missing or empty", s.hash)
		}
		return inv.damaged[s.hash]
	}
	switch disk, ok := inv.disks[s.snapshot]; {
	case !ok:
		return fmt.Errorf("the object store has no blocks of %s", s.snapshot)
	case !disk.Whole:
		return fmt.Errorf("the object store has only a part of %s", s.snapshot)
	case !inv.blobsChecked:
		return errUnchecked
	}
	return inv.objects.Disks[s.snapshot]
}

func (inv *inventory) imageDamage(hash string) error {
	return cmp.Or(inv.objects.Images[hash], inv.damaged[hash])
}

// unreferenced returns the content that was named neither before nor after it was listed.
func (inv *inventory) unreferenced(before, after *records) (items []Item) {
	for zone, pool := range inv.pools {
		for id, v := range pool {
			items = append(items, Item{Kind: Volume, ID: id, Zone: zone, Base: v.Base, SizeBytes: v.Size})
		}
	}
	for id, d := range inv.disks {
		items = append(items, Item{Kind: Snapshot, ID: id, SizeBytes: d.Size, Incomplete: !d.Whole})
	}
	for hash, f := range inv.files {
		items = append(items, Item{Kind: Image, ID: hash, SizeBytes: f.size, Damage: inv.imageDamage(hash)})
	}
	for hash, m := range inv.stored {
		if _, cached := inv.files[hash]; !cached {
			items = append(items, Item{Kind: Image, ID: hash, SizeBytes: m.Size, Damage: inv.imageDamage(hash)})
		}
	}
	for _, b := range inv.buckets {
		items = append(items, Item{Kind: Bucket, ID: b.Name, Owner: b.Owner})
	}
	items = slices.DeleteFunc(items, func(it Item) bool {
		name := cmp.Or(it.Owner, it.ID)
		return before.named[name] || after.named[name]
	})
	slices.SortFunc(items, func(a, b Item) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.ID, b.ID)) })
	return items
}
