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
	"eucad/api/s3"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/store/backup"
	"eucad/store/base/file"
	backend "eucad/store/object/remote"
)

// Restore restores the backup from, a file or s3://BUCKET/KEY, into the directory of this
// host's front end, which must be stopped unless o selects a bucket or volume. With from == "" it only takes
// over. It returns the lines to print.
func Restore(ctx context.Context, c config.Config, from string, o backup.RestoreOptions) ([]string, error) {
	if o.Bucket != "" || o.Volume != "" {
		return restoreItem(ctx, c, from, o)
	}
	lock, err := file.LockStateDir(ctx, c.Dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if from == "" {
		if err := database.TakeOver(ctx, c); err != nil {
			return nil, err
		}
		return []string{c.Dir + " now replaces the cloud that it was restored or copied from. Start eucad."}, nil
	}
	o.Widened = s3.Widened
	if external, err := backend.Open(c.Objects, os.Getenv); c.Objects != "" && err == nil { // the report has the error
		o.External = external
	}
	done, err := database.Restore(ctx, c, from, o)
	if err != nil {
		return nil, err
	}
	c.Database, c.DatabasePasswordFile = "", ""
	if err := c.ResolveDatabase(); err != nil {
		return nil, err
	}
	var r report
	r.say("Restored %s into %s.", from, cmp.Or(c.Database, c.Dir))
	if done.Kept != "" {
		r.say("The files that it replaced are in %s.", done.Kept)
	}
	r.records(done)
	r.traffic(done, c.Database != "")
	r.widened(done, o.OnWidened)
	r.restrictions(done.Restrictions)
	r.kmsKeys(done)
	r.encrypted(done)
	r.volumes(done)
	r.content(ctx, c, done)
	r.isolation(c, done)
	done.Deletions.Rehearsal = done.Deletions.Rehearsal && !o.TakeOver
	r.say("Note: %s; %s.", done.Deletions, done.Deletions.Fix())
	if c.Database != "" {
		r.say("Start this front end before the others: only it has the files that the restore has written.")
	}
	r.say("Start eucad, then run eucad check.")
	return r, nil
}

// restoreItem restores one bucket or volume into the running cloud.
func restoreItem(ctx context.Context, c config.Config, from string, o backup.RestoreOptions) ([]string, error) {
	client, in := admin.NewClient(c.Dir), admin.ItemRestore{Bucket: o.Bucket, As: o.As, Partial: o.Partial}
	if _, err := client.RestoreItem(ctx, in); err != nil { // before reading the whole backup
		return nil, err
	}
	var out admin.Outcome
	err := backup.ExtractItem(ctx, c.Dir, from, o, func(tmp, snapshot string) (err error) {
		in.Dir, in.Snapshot = filepath.Base(tmp), snapshot
		out, err = client.RestoreItem(ctx, in)
		return err
	})
	return out.Lines, err
}

// A report is what eucad restore prints.
type report []string

func (r *report) say(format string, args ...any) { *r = append(*r, fmt.Sprintf(format, args...)) }

func (r *report) list(text string, names []string) {
	if len(names) > 0 {
		r.say("%s: %s.", text, strings.Join(names, ", "))
	}
}

func (r *report) restrictions(kept backup.Restrictions) {
	r.list("These accounts stay suspended", kept.Suspended)
	r.list("The sessions of these accounts are revoked again", kept.Revoked)
	r.list("These accounts keep an account policy that the backup lacks", kept.PolicyKept)
	r.list("Warning: these accounts have the backup's account policy, which has changed since", kept.PolicyChanged)
	r.list("These single sign-on rules stay removed", kept.RulesRemoved)
	r.list("These VPCs' grants for site networks stay revoked", kept.SitesRevoked)
	r.list("Warning: these site networks are as in the backup, but were changed or removed since", kept.SitesChanged)
	if kept.ProviderChanged {
		r.say("Warning: the single sign-on provider has been set since the backup. Run eucad sso set again.")
	}
	if kept.Incomplete {
		r.say("Warning: a replaced store is damaged. Repeat any suspension, revocation or account policy that is newer " +
			"than the backup.")
	}
	r.say("Tenants' IAM policies and the states of their KMS keys are as in the backup: have them repeat later changes.")
}

func (r *report) records(done backup.Restored) {
	if done.OtherCloud {
		r.say("Warning: this directory held another cloud than the backup's. If that is a mistake, do not start eucad: "+
			"restore that cloud's newest backup, whose backup.key is now in %s.", done.Kept)
	}
	if done.RefusedStorage != "" {
		r.say("Warning: the restore found that %s. If its disk is only unmounted, mount it and repeat the restore before "+
			"you start eucad, or data that is newer than the backup can be lost.", done.RefusedStorage)
	}
	r.say("Accounts, access keys and hosts that were removed after the backup are back: remove them again.")
	r.say("Data newer than the backup is kept: eucad orphan list shows it, and eucad orphan adopt or remove settles " +
		"each item.")
	r.list("Warning: the backup lacks these, which stop working until their owners create them again", done.Dropped)
	r.list("Warning: these stacks were created or changed after the backup. Buckets, queues and instances that they "+
		"made since belong to no stack, and deploying again does not reuse them", done.Stacks)
	r.list("These keep their newer retention, or their protection from Auto Scaling", done.Protected)
	r.list("Warning: these were changed or deleted after the backup, which their owners must repeat; their existing "+
		"snapshots and images no longer expire", done.Released)
	switch done.Index {
	case backup.IndexAbsent:
		r.say("MISSING: the backup has no object index, so there are no buckets, objects or snapshot contents. " +
			"If you still have the old front end's directory objects, put it in the place of this one's.")
	case backup.IndexRestored:
		r.say("There was no usable object index of this cloud, so buckets and objects are as in the backup. If this " +
			"host has their disk and it is only unmounted, mount it and repeat the restore.")
	case backup.IndexKept:
		r.say("Buckets and objects were left as they are.")
		if done.Full {
			r.say("To bring back those that were deleted after the backup, repeat the restore without --skip-objects.")
		}
	case backup.IndexMerged:
		r.say("Buckets, objects and snapshots that were deleted after the backup are back; newer ones were left as they are.")
	}
	for _, name := range done.TakenBuckets {
		r.say("MISSING: the bucket %s was not restored, because another account now has a bucket of that name.", name)
	}
	if len(done.FailedSnapshots) > 0 {
		r.say("These snapshots were pending and are now in the state error: %s.", strings.Join(done.FailedSnapshots, ", "))
	}
}

func (r *report) traffic(done backup.Restored, postgres bool) {
	for _, t := range done.Traffic {
		if t.SetAside != nil {
			r.say("Warning: the %s database is among the replaced files: %v.", t.Name, t.SetAside)
		}
		away := "move " + t.Name.File() + "* elsewhere"
		if postgres {
			away = fmt.Sprint("rename the schema ", t.Name.Schema())
		}
		switch {
		case t.Kept && t.InBackup:
			r.say("The %s database was left as it is. To use the backup's, %s and repeat the restore.", t.Name, away)
		case t.Kept:
			r.say("The backup has no %s database; the current one was left as it is.", t.Name)
		case t.InBackup:
			r.say("The %s database is as in the backup: newer data is gone, and deleted data is back.", t.Name)
		default:
			r.say("MISSING: the %s database starts empty. Only a complete backup made with --all has it.", t.Name)
		}
		r.list("These were recreated after the backup, and keep their newer settings and data", t.Recreated)
	}
	if slices.ContainsFunc(done.Traffic, func(t backup.RestoredTraffic) bool { return t.Kept }) {
		r.say("Messages, metrics and logs of accounts, queues and log groups that are now missing are deleted when " +
			"deletions resume. Until then, adopting the account or restoring a newer backup brings them back.")
	}
}

func (r *report) kmsKeys(done backup.Restored) {
	keys := done.KMSKeys
	if n := len(keys.Added) + len(keys.Updated); n > 0 {
		r.say("KMS keys that were created, rotated or saved from deletion after the backup are kept: %d.", n)
	}
	if len(keys.Ownerless) > 0 {
		r.say("These KMS keys belong to accounts that are newer than the backup, and come back when eucad orphan adopt "+
			"ACCOUNT-ID recreates the account. Until then, keep every replaced-TIME directory: %s.",
			strings.Join(keys.Ownerless, ", "))
	}
	if len(keys.Damaged) > 0 {
		r.say("MISSING: the replaced store has damaged material for these KMS keys, so objects that they "+
			"encrypted after the backup may be unreadable: %s.", strings.Join(keys.Damaged, ", "))
	}
	if done.KMSUnreadable != nil {
		r.say("Warning: the KMS keys of the replaced store cannot be read (%v). Parameters, keys and rotations that "+
			"are newer than the backup may be lost, and with them the aws:kms objects, "+
			"snapshots and ciphertexts that they encrypted. If there is a newer backup, restore it before you start eucad.",
			done.KMSUnreadable)
	}
}

func (r *report) widened(done backup.Restored, action string) {
	for _, bucket := range done.Widened {
		if action == backup.WidenedSkip {
			r.say("Deleted objects were left out of the bucket %s; eucad restore --bucket makes a private copy.", bucket)
		} else {
			r.say("Warning: deleted objects are back in the bucket %s.", bucket)
		}
	}
}

func (r *report) encrypted(done backup.Restored) {
	for _, m := range done.Encrypted {
		nouns, how := m.Noun+"s", "created or changed"
		if m.OnlyNew {
			how = "created"
		}
		r.list(strings.ToUpper(nouns[:1])+nouns[1:]+" that were "+how+" after the backup are kept", m.Kept)
		r.list("These "+nouns+" belong to accounts that the backup lacks, and come back when eucad orphan adopt "+
			"ACCOUNT-ID recreates the account", m.Ownerless)
		r.list("MISSING: the newer values of these "+nouns+" cannot be decrypted", m.Unreadable)
	}
}

func (r *report) volumes(done backup.Restored) {
	for _, s := range done.Fallbacks {
		r.say("If %s no longer exists, it will be recreated from %s, taken at %s.", s.VolumeID, s.ID,
			s.Created.Format(time.RFC3339))
	}
	if len(done.Fallbacks)+len(done.Unprotected) > 0 {
		r.say("If a zone's whole volume pool is lost, confirm that after the start: eucad storage accept volumes ZONE.")
	}
	if len(done.Unprotected) > 0 {
		r.say("The backup does not hold the data of these volumes, which will be impaired unless their volume server "+
			"still has them: %s.", strings.Join(done.Unprotected, ", "))
	}
	if done.Unconfirmed > 0 {
		r.say("The backup cannot tell whether owners have since chosen to keep %d attached volumes. Those that still "+
			"exist get DeleteOnTermination=false.", done.Unconfirmed)
	}
}

// content names what the restored records refer to and this host does not have.
func (r *report) content(ctx context.Context, c config.Config, done backup.Restored) {
	if done.Lost != "" {
		r.say("MISSING: these files could not be read from the backup: %s.", done.Lost)
	}
	if done.Unknown > 0 {
		r.say("%d files in %s belong to images that the backup does not know; they are kept.", done.Unknown,
			filepath.Join(c.Dir, "images"))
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
	if slices.ContainsFunc(done.Hosts, func(name string) bool {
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
