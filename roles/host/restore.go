package host

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/file"
	backend "eucad/store/object/remote"
)

// Restore restores the backup from, a file or s3://BUCKET/KEY, into the directory of this
// host's front end, which must be stopped unless o selects one item or a dry run. With from == "" it only
// takes over. It returns the lines to print.
func Restore(ctx context.Context, c config.Config, from string, o backup.RestoreOptions) ([]string, error) {
	if o.Bucket != "" || o.Volume != "" || o.Item.Noun != "" {
		return restoreItem(ctx, c, from, o)
	}
	if !o.DryRun {
		lock, err := file.LockStateDir(ctx, c.Dir)
		if err != nil {
			return nil, err
		}
		defer lock.Close()
	}
	if o.DatabaseOnly != "" {
		return restoreDatabase(ctx, c, from, o)
	}
	if from == "" {
		if err := database.TakeOver(ctx, c); err != nil {
			return nil, err
		}
		return []string{c.Dir + " now replaces the cloud that it was restored or copied from. Its records stay as they " +
			"are: to get the original's later changes, restore its backup into an empty directory instead. Start eucad."}, nil
	}
	if err := CheckNewStore(c); err != nil {
		return nil, err
	}
	if external, err := backend.Open(c.Objects, os.Getenv); c.Objects != "" && err == nil { // the report has the error
		o.External = external
	}
	done, err := database.Restore(ctx, c, from, o)
	if err != nil {
		return nil, err
	}
	var r report
	if o.DryRun {
		r.say("Dry run: this is the report of restoring %s.", from)
		r.outcome(done, o)
		r.holds(done.Store)
		r.say("Nothing was changed. A dry run does not read objects, snapshots or images; eucad backup verify does.")
		return r, nil
	}
	c.Database, c.DatabasePasswordFile = "", ""
	if err := c.ResolveDatabase(); err != nil {
		return nil, err
	}
	r.say("Restored %s into %s.", from, cmp.Or(c.Database, c.Dir))
	if done.Kept != "" {
		r.say("The files that it replaced are in %s.", done.Kept)
	}
	r.outcome(done, o)
	if saved := filepath.Join(c.Dir, backup.SettingsDir); len(done.OtherSettings) > 0 {
		r.say("To use the backup's settings, review them, and run: cp -r %s/. /", saved)
	}
	r.checkContent(ctx, c)
	r.isolation(c, done)
	done.Deletions.Rehearsal = done.Deletions.Rehearsal && !o.TakeOver
	r.say("Note: %s; %s.", done.Deletions, done.Deletions.Fix())
	if c.Database != "" {
		r.say("Start this front end before the others: only it has the files that the restore has written.")
	}
	r.holds(done.Store)
	r.say("Start eucad, then run eucad check.")
	return r, nil
}

// restoreItem restores one resource or account into the running cloud.
func restoreItem(ctx context.Context, c config.Config, from string, o backup.RestoreOptions) ([]string, error) {
	client := admin.NewClient(c.Dir)
	in := admin.ItemRestore{Bucket: o.Bucket, As: o.As, Partial: o.Partial, Noun: o.Item.Noun, ID: o.Item.ID,
		Deleted: o.Deleted, DryRun: o.DryRun}
	if _, err := client.RestoreItem(ctx, in); err != nil { // before reading the whole backup
		return nil, err
	}
	var out admin.Outcome
	err := backup.ExtractItem(ctx, c.Dir, from, o, func(tmp, snapshot string) (err error) {
		in.Dir, in.Snapshot = filepath.Base(tmp), snapshot
		out, err = client.RestoreItem(ctx, in)
		return err
	})
	if err == nil && o.DryRun {
		out.Lines = append(out.Lines, "Nothing was changed. A dry run does not read the data; eucad backup verify does.")
	}
	return out.Lines, err
}

// restoreDatabase restores only the messages or the telemetry database.
func restoreDatabase(ctx context.Context, c config.Config, from string, o backup.RestoreOptions) (r report, _ error) {
	done, err := database.RestoreTraffic(ctx, c, from, o)
	if err != nil {
		return nil, err
	}
	r.say("Restored %s as of %s: all accounts' newer data in it is gone, and deleted data is back.", done.Name.Title(),
		done.Written.Format(time.RFC3339))
	if done.Kept != "" {
		r.say("The one that it replaced is in %s.", done.Kept)
	}
	if done.LostChunks > 0 {
		r.say("MISSING: the backup lacks %d chunks of its older data.", done.LostChunks)
	}
	r.say("Start eucad, then run eucad check.")
	return r, nil
}

// A report is what eucad restore prints.
type report []string

func (r *report) say(format string, args ...any) { *r = append(*r, fmt.Sprintf(format, args...)) }

func (r *report) list(text string, names []string) {
	if len(names) > 0 {
		r.say("%s: %s.", text, strings.Join(names, ", "))
	}
}

// outcome is the part of the report that a dry run has too.
func (r *report) outcome(done backup.Restored, o backup.RestoreOptions) {
	r.moment(done)
	*r = append(*r, done.Store.Notes...)
	r.records(done)
	r.traffic(done, o)
	r.kmsKeys(done)
	r.content(done)
	if done.LostPool != "" {
		r.say("The volume pool %s is gone, so its volumes will be recreated from the backup. If you still have it, copy "+
			"it there before you start eucad: its data is newer.", done.LostPool)
	}
	r.list("This host's settings differ from the backup's in", done.OtherSettings)
}

func (r *report) records(done backup.Restored) {
	if done.OtherCloud {
		r.say("Warning: this directory held another cloud than the backup's. If that is a mistake, do not start eucad: "+
			"restore that cloud's newest backup, whose backup.key is now in %s.", cmp.Or(done.Kept, "replaced-TIME"))
	}
	if done.RefusedStorage != "" {
		r.say("Warning: the restore found that %s. If its disk is only unmounted, mount it and repeat the restore before "+
			"you start eucad, or data that is newer than the backup can be lost.", done.RefusedStorage)
	}
	if done.Records != store.CurrentRecords {
		r.say("Data newer than the records is kept: eucad orphan list shows it, and eucad orphan adopt or remove " +
			"settles each item.")
	}
	switch done.Index {
	case backup.IndexAbsent:
		r.say("MISSING: the backup has no object index, so there are no buckets, objects or snapshot contents. " +
			"If you still have the old front end's directory objects, put it in the place of this one's.")
	case backup.IndexRestored:
		r.say("There was no usable object index of this cloud, so buckets and objects are as in the backup. If this " +
			"host has their disk and it is only unmounted, mount it and repeat the restore.")
		r.say("The buckets' policies and lifecycle rules are the backup's too: have their owners repeat later changes.")
	case backup.IndexLogged:
		r.say("There was no usable object index of this cloud, so buckets and objects are as in the log. If this " +
			"host has their disk and it is only unmounted, mount it and repeat the restore.")
	case backup.IndexKept:
		r.say("Buckets and objects were left as they are, apart from lost content.")
	}
	r.lostObjects(done)
}

func (r *report) traffic(done backup.Restored, o backup.RestoreOptions) {
	for _, t := range done.Traffic {
		if t.SetAside != nil {
			r.say("Warning: the %s database is among the replaced files: %v.", t.Name, t.SetAside)
		}
		switch {
		case t.Kept && t.InBackup:
			r.say("The %s database keeps its newer data.", t.Name)
			r.list("These were deleted, and return with the backup's data", t.Refilled)
			if o.SkipObjects {
				r.say("With --skip-objects, its deleted data does not return.")
			}
		case t.Kept:
			r.say("The backup has no %s database; the current one was left as it is.", t.Name)
		case t.InBackup:
			r.say("The %s database is as in the backup: newer data is gone, and deleted data is back.", t.Name)
		default:
			r.say("MISSING: the %s database starts empty. A full backup has it, unless it was still unused.", t.Name)
		}
		if t.Damaged && o.DryRun {
			r.say("To keep its readable data, run eucad storage repair %s before the restore.", t.Name)
		} else if t.Damaged {
			r.say("To recover its readable data instead, do not start eucad yet: move %s* back into the state directory, "+
				"and run eucad storage repair %s.", filepath.Join(done.Kept, t.Name.File()), t.Name)
			if o.Rewind {
				r.say("Then repeat the rewind, which keeps the newer queues and log groups.")
			}
		}
	}
	if slices.ContainsFunc(done.Traffic, func(t backup.RestoredTraffic) bool { return t.Kept }) {
		r.say("Messages, metrics and logs of accounts, queues and log groups that are now missing are deleted when " +
			"deletions resume. Until then, adopting the account or restoring a newer backup brings them back.")
	}
}

func (r *report) kmsKeys(done backup.Restored) {
	if done.KMSUnreadable != nil {
		r.say("Warning: the KMS keys of the replaced store cannot be read (%v). Keys and rotations that "+
			"are newer than the backup may be lost, and with them the aws:kms objects, "+
			"snapshots and ciphertexts that they encrypted. If there is a newer backup, restore it before you start eucad.",
			done.KMSUnreadable)
	}
}

// content names what the restored records refer to and this host does not have.
func (r *report) content(done backup.Restored) {
	if done.Lost != "" {
		r.say("MISSING: these files could not be read from the backup: %s.", done.Lost)
	}
	for _, m := range done.Missing {
		r.say("MISSING: copy images/%s (%d MiB) from the old front end, or import the image again.", m.File, m.Bytes>>20)
	}
	if done.Unlisted != nil {
		r.say("Warning: the --objects bucket could not be listed (%v), so large objects and snapshots that were "+
			"overwritten or deleted after the backup may be unreadable. To fetch them from the backup, repeat the "+
			"restore with --objects and the bucket's AWS_ variables, or without --skip-objects.", done.Unlisted)
	}
	if done.External && !done.Full {
		r.say("Large objects and snapshots are in the --objects bucket: start eucad with the same --objects.")
	}
}

func (r *report) checkContent(ctx context.Context, c config.Config) {
	for _, f := range CheckContent(ctx, c, false) {
		switch {
		case f.OK || strings.HasPrefix(f.What, "volume "): // only a running front end reaches all volume servers
		case f.Skipped || strings.HasPrefix(f.What, "could not check "):
			r.say("Note: %s.", f.What)
		default:
			r.say("MISSING: %s; %s.", f.What, f.Fix)
		}
	}
}

func (r *report) isolation(c config.Config, done backup.Restored) {
	if done.Deletions.Rehearsal && slices.ContainsFunc(done.Hosts, func(name string) bool {
		own, _ := nodeName(c.Dir) // without it, the note may be needless
		return name != own
	}) {
		r.say("This front end contacts a host only after that host has connected to it. Give it the old front end's " +
			"address, or run eucad restore --take-over if the old one is gone for good.")
	}
	if done.Copy {
		r.say("This front end deletes nothing of the original's from the --objects bucket. If the original is gone " +
			"for good, run eucad restore --take-over.")
	}
}
