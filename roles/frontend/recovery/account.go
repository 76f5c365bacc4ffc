package recovery

import (
	"context"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup/datakey"
	"eucad/store/backup/item"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
	"eucad/store/object"
)

func (j *job) checkAccountAbsent(ctx context.Context, rx store.Rx) error {
	switch a, exists, err := store.Accounts.Find(ctx, rx, j.ID); {
	case !exists:
		return err
	case a.State != cloud.AccountActive:
		return refuse("The account %s is still being deleted. Repeat this when eucad account list no longer shows it.",
			a.Name)
	default:
		return refuse("The account %s exists, and a restore replaces nothing. Restore its deleted resources one by one.",
			a.Name)
	}
}

// buckets returns those that return with the item.
func (j *job) buckets() []*object.Bucket {
	if j.Account == nil {
		return nil
	}
	return j.from.objects.Buckets(j.Owner)
}

// checkAccount finds the volumes and buckets that cannot return.
func (j *job) checkAccount(ctx context.Context, rx store.Rx) {
	j.Volumes = slices.DeleteFunc(j.Volumes, func(v item.Volume) bool {
		fits := slices.Contains(j.Zones(), v.Zone) && ec2.CheckVolumeSize(ctx, rx, &v.Volume) == nil
		if !fits {
			j.miss("the zone %s is gone or cannot hold %s, whose data is in %s", v.Zone, v.ID, v.Snapshot.ID)
		}
		return !fits
	})
	for _, b := range j.buckets() {
		if now, err := j.Objects.Bucket(b.Name); err == nil && now.Owner != b.Owner {
			j.missBucket(b)
		}
	}
}

// addObjectKeys adds the KMS keys of objects that the cloud cannot decrypt yet.
func (j *job) addObjectKeys(ctx context.Context) error {
	if j.Account == nil {
		return nil
	}
	return datakey.CheckObjects(ctx, j.DB.Read, j.from.objects, func(f datakey.Failure) {
		if f.KeyID != "" {
			j.KeyIDs[f.KeyID] = true
		}
	})
}

// copyBuckets is the last step before the rows, because nothing collects buckets: until their account follows, they
// are orphans that admit nobody.
func (j *job) copyBuckets(ctx context.Context) error {
	for _, b := range j.buckets() {
		if now, err := j.Objects.Bucket(b.Name); err == nil {
			if now.Owner == b.Owner {
				j.say("The bucket %s is left from an earlier restore, and stays as it is.", b.Name)
			} else {
				j.missBucket(b)
			}
			continue
		}
		lines, err := j.importBucket(ctx, object.BucketImport{From: j.from.objects, Source: b, Name: b.Name,
			Settings: j.RevivedSettings(b), Check: func(*object.Version) error { return nil }}, j.partial)
		if err != nil {
			return err
		}
		j.lines = append(j.lines, lines...)
		j.Returning["bucket"]++
	}
	return nil
}

func (j *job) missBucket(b *object.Bucket) {
	j.miss("another account now has the name of the bucket %s (restore it later with --bucket and --as)", b.Name)
}

func (j *job) addVolumes(ctx context.Context, tx store.Tx) error {
	for _, was := range j.Volumes {
		s := was.Snapshot
		if s.State != cloud.SnapshotCompleted || kms.CheckDiskKey(ctx, tx.Rx, s.DiskKey()) != nil {
			j.miss("the snapshot of %s is unreadable", was.ID)
			continue
		}
		v := newVolume(was.Volume, *s, s.ID)
		if err := addVolume(ctx, tx, v, was.ID, was.Tags); err != nil {
			return err
		}
		origin := was.ID
		if was.InstanceID != "" {
			origin += " (" + was.Device + " of " + was.InstanceID + ")"
		}
		j.say("%s returns as %s, as of %s.", origin, v.ID, s.Created.Format(time.RFC3339))
		j.Returning[ec2.KindVolume]++
	}
	return nil
}

func (j *job) reportAccount() {
	j.say("Restored the account %s (%s), with a new root access key and a new default VPC.", j.Account.Name, j.ID)
	j.count("These are back, without the access that they had granted to others:", j.Returning)
	j.count("These stay deleted, because they ran on hosts, had addresses, granted access or gave orders:", j.LeftOut)
	for _, k := range store.RevivedRows[*kms.Key](j.Revival) {
		if k.State != kms.Enabled {
			j.say("Its owner must check the policy of this key, and enable it: %s", k.ARN)
		}
	}
	j.say("The account is suspended. Check its limits and account policy, then run: eucad account resume %s",
		j.Account.Name)
}

func (j *job) count(heading string, counts map[store.Kind]int64) {
	for n, line := range admin.ResourceCounts(counts) {
		if n == 0 {
			j.say("%s", heading)
		}
		j.say("  %s", line)
	}
}
