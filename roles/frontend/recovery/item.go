package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup/item"
	"eucad/store/base/crash"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
	"eucad/store/schema"
)

// A job restores one item under its former ID. It copies the data first, and then adds all rows in one transaction, so
// an interrupted job can be repeated.
type job struct {
	*Restorer
	*item.Plan
	from    source
	partial bool
	tenant  string   // see admin.ItemRestore
	lines   []string // to print
}

func (r *Restorer) item(ctx context.Context, from source, in admin.ItemRestore) ([]string, error) {
	plan, err := item.Read(ctx, from.storeFile, from.dir, item.Name{Noun: in.Noun, ID: in.ID})
	if err != nil {
		return nil, err
	}
	j := &job{Restorer: r, Plan: plan, from: from, partial: in.Partial, tenant: in.Tenant}
	if in.DryRun {
		return j.preview(ctx)
	}
	defer r.DB.HoldSweeps()()
	for _, step := range []func(context.Context) error{
		j.check, j.copyDisks, j.copyImages, j.copyTraffic, j.copyFiles, j.copyBuckets,
	} {
		if err := step(ctx); err != nil {
			return nil, err
		}
		if len(j.Missing) > 0 && !j.partial {
			advice := "Use --partial to restore the rest"
			if j.tenant != "" {
				advice = "Restore its other volumes one by one"
			}
			return nil, refuse("The %s was not restored, because %s. %s.", j.Noun, strings.Join(j.Missing, "; "), advice)
		}
	}
	crash.Before("add the rows of", j.ID)
	ctx = context.WithoutCancel(ctx)
	if err := r.DB.Write(ctx, func(tx store.Tx) error { return j.addRows(ctx, tx) }); err != nil {
		return nil, err
	}
	j.lines = append(j.lines, j.Notes(schema.Items())...)
	for _, text := range j.Missing {
		j.say("MISSING: %s.", text)
	}
	if j.Instance != nil {
		j.say("%s", j.Note)
	}
	if j.Account == nil {
		j.say("Restored the %s %s, without the access that it had granted to others.", j.Noun, j.ID)
		return j.lines, nil
	}
	j.reportAccount()
	return j.lines, r.Suspended(ctx)
}

func (j *job) preview(ctx context.Context) ([]string, error) {
	j.say("Would restore the %s %s of account %s.", j.Noun, j.ID, j.Owner)
	for _, v := range j.Volumes {
		j.say("  with %s as of %s", v.ID, v.Snapshot.Created.Format(time.RFC3339))
	}
	if j.Account != nil {
		j.count("These would return:", j.Returning)
	}
	for _, text := range j.Missing {
		j.say("MISSING: %s.", text)
	}
	return j.lines, j.DB.Read(ctx, func(rx store.Rx) error { return j.checkAbsent(ctx, rx) })
}

func (j *job) say(format string, args ...any) {
	j.lines = append(j.lines, fmt.Sprintf(format, args...))
}

func (j *job) miss(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(j.Missing, text) {
		j.Missing = append(j.Missing, text)
	}
}

// check finds the obstacles that can be known before any data is copied.
func (j *job) check(ctx context.Context) error {
	if err := j.addObjectKeys(ctx); err != nil {
		return err
	}
	for _, k := range store.RevivedRows[*kms.Key](j.Revival) {
		delete(j.KeyIDs, k.ID)
	}
	err := j.DB.Read(ctx, func(rx store.Rx) error {
		if err := j.checkAbsent(ctx, rx); err != nil {
			return err
		}
		for id := range j.KeyIDs { // a deleted key stays deleted
			j.KeyIDs[id] = !errors.Is(kms.CheckExists(ctx, rx, id), kms.ErrDeleted)
		}
		j.checkAccount(ctx, rx)
		return j.checkImages(ctx, rx)
	})
	if err != nil || len(j.KeyIDs) == 0 {
		return err
	}
	if j.lines, err = j.prepare(ctx, j.from, "", j.KeyIDs); err != nil {
		return err
	}
	return j.DB.Read(ctx, func(rx store.Rx) error {
		for _, id := range slices.Sorted(maps.Keys(j.KeyIDs)) {
			if err := kms.CheckExists(ctx, rx, id); err != nil {
				j.miss("%v, so its data cannot be decrypted", err)
			}
		}
		return nil
	})
}

func (j *job) checkAbsent(ctx context.Context, rx store.Rx) error {
	if j.Account != nil {
		return j.checkAccountAbsent(ctx, rx)
	}
	if err := checkOwner(ctx, rx, j.Owner); err != nil {
		return err
	}
	if j.Instance != nil {
		return j.checkInstance(ctx, rx)
	}
	return j.CheckAbsent(ctx, rx)
}

// checkImages looks for the snapshots that images need of other accounts.
func (j *job) checkImages(ctx context.Context, rx store.Rx) error {
	returning := map[string]bool{"": true}
	for _, s := range store.RevivedRows[*cloud.Snapshot](j.Revival) {
		returning[s.ID] = true
	}
	for _, m := range store.RevivedRows[*cloud.Image](j.Revival) {
		for _, mapping := range m.Mappings {
			s, exists, err := ec2.Snapshots.Find(ctx, rx, mapping.SnapshotID)
			if err != nil {
				return err
			}
			if m.Recycled == nil && (!exists || s.Recycled != nil) && !returning[mapping.SnapshotID] {
				j.miss("the image %s needs the deleted snapshot %s", m.ID, mapping.SnapshotID)
			}
		}
	}
	return nil
}

// findCompanion gives the disks of a tenant's databases to its current companion, which may be another than the
// backup's.
func (j *job) findCompanion(ctx context.Context, tx store.Tx) error {
	for _, s := range store.RevivedRows[*cloud.Snapshot](j.Revival) {
		if s.AccountID == j.Owner {
			continue
		}
		tenant, _, err := store.Accounts.Find(ctx, tx, j.Owner)
		if err != nil {
			return err
		}
		companion, err := ec2.EnsureCompanion(ctx, tx, &tenant, j.Zones())
		if err != nil {
			return err
		}
		s.AccountID = companion.ID
	}
	return nil
}

func (j *job) addRows(ctx context.Context, tx store.Tx) (err error) {
	if err := j.checkAbsent(ctx, tx.Rx); err != nil { // its owner may have created another meanwhile
		return err
	}
	if j.Account != nil {
		if *j.Account, err = ec2.RecreateAccount(ctx, tx, *j.Account, j.Zones()); err != nil {
			return err
		}
	}
	if err := j.findCompanion(ctx, tx); err != nil {
		return err
	}
	taken, err := j.Apply(ctx, tx)
	if err != nil {
		return err
	}
	for _, row := range taken {
		j.miss("another account now has the ID or name of the %s", row)
	}
	for _, s := range store.RevivedRows[*cloud.Snapshot](j.Revival) {
		if err := ec2.ForgetSnapshot(ctx, tx, s.ID); err != nil {
			return err
		}
	}
	if j.Account != nil {
		err = errors.Join(j.addVolumes(ctx, tx), tx.SetSuspension(ctx, j.Account, store.Suspended))
	}
	if j.Instance != nil {
		err = j.addInstance(ctx, tx)
	}
	return errors.Join(err, tx.Audit(ctx))
}
