package disks

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/api/rds/control"
	"eucad/store"
	"eucad/store/backup/content"
	"eucad/store/module/rds"
	"eucad/store/object"
)

// A dbOwner is the database or the snapshot for which the cloud keeps some content.
type dbOwner struct{ arn, fix string }

const (
	dbVolumeFix = "mount the zone's volume directory, or restore the content from a backup; otherwise its owner can " +
		"restore the database to its latest time"
	dbLogFix = "restore a full backup, or run eucad storage repair objects; later snapshots, and the times after them, " +
		"can still be restored"
)

// databaseFindings takes the problems that concern tenants' databases out of a report, and names those databases.
func databaseFindings(ctx context.Context, c *content.Checker, r *content.Report) (out []admin.Finding) {
	owners, err := dbOwners(ctx, c)
	damagedLogs := map[string]int{}
	r.Missing = slices.DeleteFunc(r.Missing, func(p content.Problem) bool {
		if parts := strings.Split(p.ID, "/"); object.InFolder(p.ID, rds.Folder) && len(parts) > 3 {
			name := owners[parts[3]].arn // of BUCKET/FOLDER/ACCOUNT/DATABASE/CHAIN/PIECE
			if name == "" {
				name = "the deleted database " + parts[3]
			}
			damagedLogs[name]++
			return true
		}
		owner, ok := owners[p.ID]
		if ok {
			out = append(out, admin.Finding{Fix: owner.fix,
				What: fmt.Sprintf("%s %s of %s has missing or damaged content: %s", p.Kind, p.ID, owner.arn, p.Why)})
		}
		return ok
	})
	for _, name := range slices.Sorted(maps.Keys(damagedLogs)) {
		out = append(out, admin.Finding{Fix: dbLogFix, What: fmt.Sprintf("the archived log of %s has %s", name,
			admin.Plural(damagedLogs[name], "missing or damaged file"))})
	}
	var gaps map[string]uint64
	if err == nil && c.Objects != nil {
		gaps, err = control.MissingPieces(ctx, c.Read, c.Objects)
	}
	if err != nil {
		return append(out, admin.Finding{What: fmt.Sprintf("could not check the databases' archived logs: %v", err)})
	}
	for _, arn := range slices.Sorted(maps.Keys(gaps)) { // nothing brings them back, so this is no failure
		out = append(out, admin.Finding{OK: true, Note: true,
			What: fmt.Sprintf("the archived log of %s lacks %s, so restores to some times fail", arn,
				admin.Plural(int(gaps[arn]), "file")),
			Fix: "tell its owner; later snapshots, and the times after them, can still be restored"})
	}
	return out
}

// dbOwners returns them by the IDs of databases, volumes and snapshots.
func dbOwners(ctx context.Context, c *content.Checker) (map[string]dbOwner, error) {
	owners := map[string]dbOwner{}
	return owners, c.Read(ctx, func(rx store.Rx) error {
		databases, err := rds.Databases.All(ctx, rx)
		if err != nil {
			return err
		}
		for _, d := range databases {
			owners[d.ID] = dbOwner{arn: d.ARN()}
			for _, s := range d.Servers {
				owners[s.Volume] = dbOwner{d.ARN(), dbVolumeFix}
			}
		}
		snapshots, err := rds.Snapshots.All(ctx, rx)
		for _, s := range snapshots {
			owners[s.Disk] = dbOwner{s.ARN, "restore the content from a full backup; otherwise have its owner delete it"}
		}
		delete(owners, "")
		return err
	})
}
