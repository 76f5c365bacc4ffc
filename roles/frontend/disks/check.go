package disks

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"eucad/api/admin"
	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/repair"
	"eucad/store/backup/content"
	"eucad/store/module/lambda"
	"eucad/store/object"
	"eucad/store/traffic"
)

// NewChecker returns the checker of this cloud's content.
func (d *Disks) NewChecker() *content.Checker {
	return &content.Checker{Read: d.DB.Read, Objects: d.S3.Store, ImageDir: filepath.Join(d.Config.Dir, "images"),
		Pools: d.Pools}
}

// contentFixes say what an operator can do about missing content, by its kind.
var contentFixes = map[string]string{
	content.Volume: "mount the zone's volume directory, or restore the content from a backup; " +
		"otherwise create a new volume from a snapshot",
	content.Snapshot: "restore the content from a full backup; otherwise delete the snapshot, " +
		"or keep its intact blocks with eucad storage repair snapshots",
	content.Image: "restore the content from a full backup, or import the same file again",
	content.Object: "restore the content from a full backup, or upload the object again; " +
		"eucad storage repair objects deletes all damaged ones",
}

// CheckContent runs a check, and returns its result as findings for an operator.
func CheckContent(ctx context.Context, c *content.Checker, deep bool) ([]admin.Finding, error) {
	r, err := c.Check(ctx, deep)
	if err != nil {
		return nil, err
	}
	var out []admin.Finding
	var confirmed []string
	for _, kind := range []string{content.Volume, content.Snapshot, content.Image, content.Object} {
		if n := r.Confirmed[kind]; n == 1 {
			confirmed = append(confirmed, "1 "+kind)
		} else if n > 1 {
			confirmed = append(confirmed, fmt.Sprintf("%d %ss", n, kind))
		}
	}
	switch {
	case len(confirmed) > 0 && deep:
		out = append(out, admin.Finding{OK: true, What: "content was read and verified for " + strings.Join(confirmed, ", ")})
	case len(confirmed) > 0:
		out = append(out, admin.Finding{OK: true, What: "content is present for " + strings.Join(confirmed, ", ")})
	case len(r.Missing)+len(r.Unchecked)+len(r.Undecryptable) == 0:
		out = append(out, admin.Finding{OK: true, What: "no volume, snapshot, image or object has content yet"})
	}
	out = append(out, databaseFindings(ctx, c, &r)...)
	for _, p := range r.Missing {
		fix := contentFixes[p.Kind]
		if object.InFolder(p.ID, string(traffic.Telemetry)) {
			fix = "it holds older logs or metrics; restore a full backup; or, " + traffic.Telemetry.RepairFix()
		}
		if object.InFolder(p.ID, lambda.Folder) {
			fix = "it holds the code of a function or layer of the account in its name; restore a full backup, " +
				"or have that account upload the code again"
		}
		out = append(out, admin.Finding{What: fmt.Sprintf("%s %s has missing or damaged content: %s", p.Kind, p.ID, p.Why),
			Fix: fix})
	}
	for _, p := range r.Undecryptable {
		f := admin.Finding{OK: p.Deleted, Note: p.Deleted,
			What: fmt.Sprintf("%s %s cannot be decrypted: %v", p.Kind, p.ID, p.Err)}
		if !p.Deleted {
			f.Fix = "restore a backup that has the key, or adopt an orphan of the key's account; otherwise delete the data"
		}
		out = append(out, f)
	}
	for _, key := range r.InactiveKeys {
		out = append(out, admin.Finding{OK: true, Note: true, What: key + ", so clients cannot read the data under it"})
	}
	for _, u := range r.Unchecked {
		out = append(out, admin.Finding{Skipped: !u.Failed(), What: fmt.Sprintf("could not check %s: %v", u.What, u.Err)})
	}
	for _, it := range r.Unreferenced {
		out = append(out, unreferencedFinding(it))
	}
	if r.StrayBlobs > 0 {
		out = append(out, admin.Finding{OK: true, Note: true,
			What: fmt.Sprintf("the object index does not reference %d blobs (%d bytes)", r.StrayBlobs, r.StrayBytes),
			Fix:  "they may be newer than a restored index; eucad orphan remove unindexed-blobs frees them"})
	}
	return out, nil
}

func unreferencedFinding(it content.Item) admin.Finding {
	f := admin.Finding{OK: true, Note: true, Fix: "eucad orphan list --long shows how to adopt or remove it"}
	switch it.Kind {
	case content.Volume:
		f.What = fmt.Sprintf("no record names the volume %s in zone %s (%d bytes)", it.ID, it.Zone, it.SizeBytes)
	case content.Image:
		f.What = fmt.Sprintf("no record names the image file %s (%d bytes)", it.ID, it.SizeBytes)
	case content.Bucket:
		f.What = fmt.Sprintf("no record names the account %s, which owns the bucket %s", it.Owner, it.ID)
	default:
		f.What = fmt.Sprintf("no record names the %s %s (%d bytes)", it.Kind, it.ID, it.SizeBytes)
	}
	if it.Collectable {
		f.Fix = "no action is needed: unused image files are removed within two hours"
	}
	if it.Damage != nil {
		f.What += fmt.Sprintf("; full backups are incomplete until it is removed, because it is damaged: %v", it.Damage)
		if it.Collectable {
			f.Fix = "unused image files are removed within two hours, unless deletions are paused"
		}
	}
	return f
}

// ContentCheck returns what answers an administrator's check. It keeps one checker, which
// remembers what a deep check has found.
func (d *Disks) ContentCheck() func(context.Context, bool) ([]admin.Finding, error) {
	c := d.NewChecker()
	return func(ctx context.Context, deep bool) ([]admin.Finding, error) {
		if err := d.Pools.VerifyStorage(ctx); err != nil {
			return pools.StorageFindings(err)
		}
		found, err := CheckContent(ctx, c, deep)
		if files, _ := d.Telemetry.Orphans(ctx); len(files) > 0 { // the check of the databases reports a failure
			found = append(found, admin.Finding{OK: true, Note: true,
				What: fmt.Sprintf("the telemetry database does not reference %d chunks of older logs and metrics", len(files)),
				Fix:  "a lost or newer telemetry database needs them; eucad orphan remove telemetry-chunks frees them"})
		}
		return found, err
	}
}

// NewRepairer returns what drops damaged data.
func (d *Disks) NewRepairer() *repair.Repairer {
	return &repair.Repairer{DB: d.DB, Objects: d.S3.Store, Traffic: []*traffic.DB{d.Messages, d.Telemetry},
		VerifyStorage: d.Pools.VerifyStorage}
}

// RecordNeverStored is content.Checker.RecordNeverStored for this cloud, which must be a simulated one.
func (d *Disks) RecordNeverStored(ctx context.Context) error {
	return d.NewChecker().RecordNeverStored(ctx, d.DB)
}
