package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"eucad/store"
)

// Kinds of backups.
const (
	KindRecords    = "records"    // the store, the object index and the keys
	KindFull       = "full"       // everything
	KindNoVolumes  = "no-volumes" // everything but the current data of volumes
	KindIncomplete = "incomplete" // a full backup that lacks some content
	KindForeign    = "foreign"    // encrypted with another key
	KindUnreadable = "unreadable"
)

// An Entry describes one backup in a target.
type Entry struct {
	Path  string    `json:"path"`
	Time  time.Time `json:"time"`
	Kind  string    `json:"kind"`
	Bytes int64     `json:"bytes"` // of the archive and its content, which backups share
	Error string    `json:"error,omitempty"`

	Rehearsal bool `json:"rehearsal,omitempty"` // it was made from a restored copy of the cloud

	// VolumesUnknown marks a full backup of 0.11.0 or earlier, which may have been made without volumes.
	VolumesUnknown bool `json:"volumes_unknown,omitempty"`

	lastLoss string
	name     string
	size     int64 // of the archive
}

// Label returns the kind as operators see it.
func (e Entry) Label() string {
	label := e.Kind
	if e.VolumesUnknown && e.Kind == KindFull {
		label += ",volumes-unknown"
	}
	if e.Rehearsal {
		label += ",rehearsal"
	}
	return label
}

// Entries returns the backups in a directory or S3 prefix, newest first. keyFile opens
// them; "" is the key of the front end in dir.
func Entries(ctx context.Context, dir, place, keyFile string) ([]Entry, error) {
	repo, err := openExisting(ctx, dir, place, keyFile)
	if err != nil {
		return nil, err
	}
	all, _, err := repo.entries(ctx, "")
	return all, err
}

func openExisting(ctx context.Context, dir, place, keyFile string) (*repository, error) {
	if !strings.HasPrefix(place, scheme) {
		if _, err := os.Stat(place); err != nil {
			return nil, err
		}
	}
	if keyFile == "" && !there(filepath.Join(dir, KeyFile)) {
		keyFile = keyFileForTarget(ctx, dir, place)
	}
	key, err := findKey(dir, keyFile)
	if err != nil {
		return nil, err
	}
	return openRepository(place, key)
}

// entries returns the backups, newest first, and the size of each pack. only selects one archive, unless it is "".
func (r *repository) entries(ctx context.Context, only string) (all []Entry, packs map[string]int64, err error) {
	err = r.walk(ctx, "", func(name string, size int64, _ time.Time) {
		if made, ok := Made(name); ok && only == "" || name == only {
			all = append(all, Entry{Path: join(r.place, name), Time: made, Kind: KindRecords, Bytes: size, name: name,
				size: size})
		}
	})
	if err == nil {
		packs, err = r.listPacks(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(all, func(a, b Entry) int { return b.Time.Compare(a.Time) })
	for n := range all {
		e := &all[n]
		m, err := r.manifest(ctx, e.name)
		_, foreign := errors.AsType[*age.NoIdentityMatchError](err)
		switch {
		case foreign:
			e.Kind = KindForeign
		case err != nil:
			e.Kind, e.Error = KindUnreadable, err.Error()
		case m != nil:
			e.Kind, e.VolumesUnknown, e.Bytes = cmp.Or(m.Kind, KindFull), m.Kind == "", e.Bytes+m.Bytes
			e.Rehearsal, e.lastLoss = m.Rehearsal, m.LastLoss
			found := m.omissions()
			for _, name := range m.Packs {
				if sum, known := m.Sums[name]; packs[name] == 0 || known && packs[name] != sum.Size {
					found.add(r.packs + name + " is missing or has the wrong size")
				}
			}
			if found.count > 0 {
				e.Kind, e.Error = KindIncomplete, found.String()
			}
		}
	}
	return all, packs, ctx.Err()
}

func (r *repository) manifest(ctx context.Context, name string) (*manifest, error) {
	in, err := r.open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return readManifest(in, r.key)
}

// PruneOptions are the settings of Prune.
type PruneOptions struct {
	Keep     Policy
	KeyFile  string // "" is the key of the front end
	DryRun   bool
	Progress Progress
}

// Pruned describes what Prune removed, or would remove.
type Pruned struct {
	Removed []Entry `json:"removed"`
	Kept    int     `json:"kept"`
	Freed   int64   `json:"freed_bytes"` // of packs

	Future []Entry `json:"future,omitempty"` // kept without being counted

	Verified []Verified `json:"-"` // also set if their damage fails the prune
}

// Prune removes the backups in a directory or S3 prefix that the policy does not keep, and
// then the packs that no remaining backup needs. The policy applies to each kind of backup
// separately, so that hourly and incomplete backups never displace full ones. Backups of
// other clouds stay. Prune removes no backup until it has verified those that it keeps.
func Prune(ctx context.Context, dir, place string, o PruneOptions) (out Pruned, err error) {
	if k := o.Keep; min(k.Last, k.Daily, k.Weekly, k.Monthly) < 0 || k == (Policy{}) {
		return out, errors.New("specify which backups to keep: set --keep-last, --keep-daily, --keep-weekly or " +
			"--keep-monthly to a positive number")
	}
	repo, err := openExisting(ctx, dir, place, o.KeyFile)
	if err != nil {
		return out, err
	}
	if !o.DryRun {
		if !there(filepath.Join(dir, StoreFile+store.KeySuffix)) { // this host has no front end to lock
			if dir, err = os.MkdirTemp("", "eucad-prune-"); err != nil {
				return out, err
			}
			defer os.RemoveAll(dir)
		}
		var unlock func()
		if ctx, unlock, err = lockBoth(ctx, dir, repo, pruneLock, o.Progress); err != nil {
			return out, err
		}
		defer unlock()
	}
	all, unused, err := repo.entries(ctx, "")
	if err != nil {
		return out, err
	}
	if !o.DryRun {
		out.Verified = repo.evidentDamage(ctx, dir, all)
	}
	kept, future, removed, err := o.Keep.split(all, time.Now())
	if err != nil {
		return out, err
	}
	if len(removed) > 0 && !o.DryRun {
		verified, err := repo.verifyKept(ctx, dir, kept, unused, o.Progress)
		if out.Verified = append(out.Verified, verified...); err != nil {
			return out, err
		}
	}
	needed, err := repo.packsOf(ctx, slices.Concat(kept, future))
	if err != nil {
		return out, err
	}
	for name := range needed {
		delete(unused, name)
	}
	out.Removed, out.Kept, out.Future = removed, len(kept)+len(future), future
	for _, size := range unused {
		out.Freed += size
	}
	if o.DryRun {
		return out, nil
	}
	for _, e := range removed { // first, so that an interruption leaves no backup without its packs
		if err := repo.remove(ctx, e.name); err != nil {
			return Pruned{}, err
		}
	}
	meter := o.Progress.start("removing unused data", out.Freed)
	for name, size := range unused {
		if err := cmp.Or(context.Cause(ctx), repo.remove(ctx, repo.packs+name)); err != nil {
			return Pruned{}, err
		}
		meter.add(size)
	}
	return out, nil
}

// evidentDamage returns the verdicts that need no reading of packs.
func (r *repository) evidentDamage(ctx context.Context, dir string, all []Entry) (out []Verified) {
	for _, e := range all {
		switch e.Kind {
		case KindIncomplete:
			out = append(out, Verified{Entry: e})
		case KindUnreadable:
			verdict, _ := r.verifyAll(ctx, dir, []Entry{e}, nil, nil) // an outage gives none
			out = append(out, verdict...)
		}
	}
	return out
}

// verifyKept returns an error if one of the backups is damaged. It ignores an incomplete one that a full one has
// superseded: nothing else displaces it, so it would block every prune.
func (r *repository) verifyKept(
	ctx context.Context, dir string, kept []Entry, sizes map[string]int64, progress Progress,
) ([]Verified, error) {
	relied := slices.DeleteFunc(slices.Clone(kept), func(e Entry) bool {
		return e.Kind == KindIncomplete &&
			slices.ContainsFunc(kept, func(o Entry) bool { return o.Kind == KindFull && o.Time.After(e.Time) })
	})
	all, err := r.verifyAll(ctx, dir, relied, sizes, progress)
	if err != nil {
		return nil, fmt.Errorf("nothing was pruned: %w", err)
	}
	var damaged problems
	for _, v := range all {
		if v.damaged {
			damaged.add(fmt.Sprintf("%s (%s)", v.Path, v.Error))
		}
	}
	if damaged.count == 0 {
		return all, nil
	}
	return all, fmt.Errorf("nothing was pruned, because backups that would be kept are damaged: %v; make a new backup, "+
		"delete these %s files, and prune again", &damaged, suffix)
}

// split applies the policy to this cloud's backups, which are sorted newest first.
func (p Policy) split(all []Entry, now time.Time) (kept, future, removed []Entry, err error) {
	byKind := map[string][]Entry{}
	for _, e := range all {
		if e.Kind == KindUnreadable {
			return nil, nil, nil, fmt.Errorf("cannot tell which data %s needs: %s; nothing was pruned; delete that file "+
				"if it is damaged", e.Path, e.Error)
		}
		if e.Kind != KindForeign && InFuture(e.Time, now) {
			future = append(future, e)
			continue
		}
		byKind[e.Kind] = append(byKind[e.Kind], e)
	}
	for _, kind := range []string{KindRecords, KindNoVolumes, KindFull, KindIncomplete} {
		for _, rehearsal := range []bool{false, true} { // a rehearsal's backups have new dates and old data
			group := slices.DeleteFunc(slices.Clone(byKind[kind]), func(e Entry) bool { return e.Rehearsal != rehearsal })
			k, r := p.apply(group)
			kept, removed = append(kept, k...), append(removed, r...)
		}
	}
	return kept, future, removed, nil
}

// apply splits backups that can displace each other. The last one before each loss of storage always stays.
func (p Policy) apply(all []Entry) (kept, removed []Entry) {
	var times []time.Time
	for _, e := range all {
		times = append(times, e.Time)
	}
	for n, keep := range p.keeps(times) {
		if keep || n > 0 && all[n].lastLoss != all[n-1].lastLoss {
			kept = append(kept, all[n])
		} else {
			removed = append(removed, all[n])
		}
	}
	return kept, removed
}
