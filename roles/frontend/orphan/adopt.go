package orphan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"eucad/api/admin"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/autoscaling"
	"eucad/store/module/ec2"
)

// An adoption writes the rows of one orphan and of its parts, in one transaction.
type adoption struct {
	*survey
	m    *Manager
	opt  admin.Adoption
	keys map[string][]byte // of encrypted volumes, from their servers

	diskBytes  int64    // of the disk in an image file that has no record
	bucketKeys []string // the KMS keys of the objects in adopted buckets

	tx  store.Tx
	out outcome
}

// Adopt gives an orphan a record in the store, under the ID that it had.
func (m *Manager) Adopt(ctx context.Context, id string, opt admin.Adoption) (admin.Outcome, error) {
	if err := m.awaitPlan(ctx, id); err != nil {
		return admin.Outcome{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if id == telemetryChunks {
		return admin.Outcome{}, refuse("Chunks cannot be adopted: only the lost telemetry database said whose they are. " +
			"Put it back, restore it from a backup, or remove them.")
	}
	if id == unindexedBlobs {
		return admin.Outcome{}, refuse("Blobs cannot be adopted: only the lost object index said which objects and " +
			"snapshots they belong to. Restore a newer backup, or remove them.")
	}
	s, o, err := m.find(ctx, id)
	if cloud.FaultCode(err) == cloud.NoSuchEntity {
		return m.adoptAccount(ctx, id, opt, err)
	}
	if err != nil {
		return admin.Outcome{}, err
	}
	a := &adoption{survey: s, m: m, opt: opt, keys: map[string][]byte{}}
	if o.Kind == admin.OrphanBucket {
		if err := a.findBucketKeys(ctx, o); err != nil {
			return admin.Outcome{}, err
		}
	}
	if o.Kind == admin.OrphanBucket && opt.Account != "" {
		return a.transferBucket(ctx, o)
	}
	if err := a.askServer(ctx, o); err != nil {
		return admin.Outcome{}, err
	}
	if path, _ := m.ImagePath(o.hash); o.ID == o.hash && filepath.Ext(path) == ".qcow2" {
		if a.diskBytes, err = m.ImageSize(o.hash); err != nil {
			return admin.Outcome{}, err
		}
	}
	err = m.DB.Write(ctx, func(tx store.Tx) (err error) {
		a.tx, a.out = tx, nil
		switch {
		case o.Kind == admin.OrphanInstance:
			err = a.instance(ctx, o)
		case o.Kind == admin.OrphanVolume && s.volumes[o.ID].InUse:
			err = refuse("A guest has %s open: adopt or remove that guest first.", o.ID)
		case o.Kind == admin.OrphanVolume:
			_, err = a.volume(ctx, o)
		case o.Kind == admin.OrphanBucket:
			err = a.buckets(ctx, o)
		case o.hash != "":
			err = a.imageFile(ctx, o)
		case o.Kind == admin.OrphanImage:
			err = a.image(ctx, s.records.Images[o.ID])
		default:
			err = a.snapshot(ctx, o)
		}
		if err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	return admin.Outcome{Lines: a.out}, err
}

// askServer learns the state and the keys of the volumes that o is or has, before the transaction begins.
func (a *adoption) askServer(ctx context.Context, o *orphan) error {
	zone, ids := o.Location, []string{o.ID}
	if o.Kind == admin.OrphanInstance && o.instance.ID != "" {
		zone, ids = a.m.ClusterOf(o.instance.Zone), nil
		for _, v := range o.instance.Volumes {
			ids = append(ids, v.VolumeID)
		}
	} else if o.Kind != admin.OrphanVolume {
		return nil
	}
	if err := a.m.listVolumes(ctx, a.survey, zone); err != nil {
		return fmt.Errorf("list the volumes of zone %s: %w", zone, err)
	}
	for _, id := range ids {
		r := a.records.Volumes[id]
		if !a.volumes[id].Encrypted || a.find(id) == nil || r.Key != nil && r.KMSKey == "" {
			continue
		}
		server, err := a.m.Server(ctx, zone)
		if err == nil {
			a.keys[id], err = volume.Key(ctx, server, id)
		}
		if err != nil && r.Key == nil { // with a record, the server's key is only a last resort
			return fmt.Errorf("get the key of %s from its volume server: %w", id, err)
		}
	}
	return nil
}

// owner returns the account that adopts a resource: the operator's choice, or else the former owner, which is
// recreated if it is newer than the backup too.
func (a *adoption) owner(ctx context.Context, id, former string) (string, error) {
	want := cmp.Or(a.opt.Account, former)
	if want == "" {
		return "", refuse("The owner of %s is unknown: specify an account with --account.", id)
	}
	return a.account(ctx, want)
}

// account returns want once that account exists, and recreates it if it is newer than the backup.
func (a *adoption) account(ctx context.Context, want string) (string, error) {
	account, ok, err := store.Accounts.Find(ctx, a.tx, want)
	switch {
	case err != nil:
		return "", err
	case ok && account.State != cloud.AccountActive:
		return "", refuse("The account %s is being deleted: specify another one with --account.", account.Name)
	case ok:
		return want, nil
	}
	account = a.records.Accounts[want]
	if account.Tenant != "" {
		return a.companion(ctx, account.Tenant)
	}
	account.ID = want
	if account, err = ec2.RecreateAccount(ctx, a.tx, account, a.m.Zones()); err != nil {
		return "", err
	}
	a.out.say("recreated the account %s (%s) with a new access key: eucad credentials --account %[1]s", account.Name, want)
	if account.Suspended {
		a.out.say("it was suspended, and stays so: eucad account resume %s", account.Name)
	}
	for _, b := range a.m.Objects.Buckets(want) {
		a.out.say("adopted the bucket %s for account %s", b.Name, want)
	}
	return want, a.restoreSecrets(ctx, want)
}

// adopted restores the tags of a resource that has its row now, and reports it.
func (a *adoption) adopted(ctx context.Context, kind, id, account string) error {
	for _, t := range a.records.Tags[id] {
		if t.Key == autoscaling.GroupNameTag { // it is no member, and must not count in the group's metrics
			continue
		}
		if err := a.tx.PutTag(ctx, account, t); err != nil {
			return err
		}
	}
	a.out.say("adopted the %s %s for account %s", kind, id, account)
	return nil
}

// buckets recreates the owner of a bucket, which makes all its buckets reachable again.
func (a *adoption) buckets(ctx context.Context, o *orphan) error {
	if _, err := a.owner(ctx, o.ID, o.Account); err != nil {
		return err
	}
	return a.restoreBucketKeys(ctx)
}

func (a *adoption) transferBucket(ctx context.Context, o *orphan) (admin.Outcome, error) {
	b, err := a.m.Objects.Bucket(strings.TrimPrefix(o.ID, bucketPrefix))
	if err != nil {
		return admin.Outcome{}, err
	}
	err = a.m.DB.Write(ctx, func(tx store.Tx) error {
		a.tx, a.out = tx, nil
		if err := a.restoreBucketKeys(ctx); err != nil || len(a.out) == 0 {
			return err
		}
		return tx.Audit(ctx)
	})
	if err != nil {
		return admin.Outcome{}, err
	}
	for _, arn := range a.bucketKeys {
		a.out.say("reading some of its objects needs permission to use the KMS key %s", arn)
	}
	a.out.say("adopted the bucket %s for account %s; its policy and other settings are unchanged", b.Name, a.opt.Account)
	return admin.Outcome{Lines: a.out}, a.m.Objects.TransferBucket(ctx, b, a.opt.Account)
}

// volume adds a detached volume. Its server decides its size, base and encryption; a record adds the rest.
func (a *adoption) volume(ctx context.Context, o *orphan) (v cloud.Volume, err error) {
	info, r := a.volumes[o.ID], a.records.Volumes[o.ID]
	if r.Type == cloud.MemoryVolume { // its owner could neither see nor delete it
		return v, refuse("%s holds hibernated memory, which is never resumed after a restore: remove it.", o.ID)
	}
	if info.Damaged != "" || info.Size == 0 {
		return v, refuse("The volume server cannot read %s: %s", o.ID, cmp.Or(info.Damaged, "it is gone"))
	}
	if r.ID == "" {
		r = cloud.Volume{Type: "gp3", IOPS: 3000, Throughput: 125, Created: a.tx.Now()}
	}
	v = cloud.Volume{ID: o.ID, State: cloud.VolumeAvailable, Zone: o.Location, Pool: cloud.PoolNetwork,
		Type: r.Type, IOPS: r.IOPS, Throughput: r.Throughput, MultiAttach: r.MultiAttach, Created: r.Created,
		SnapshotID: r.SnapshotID, Encrypted: info.Encrypted, PlainBase: info.PlainBase}
	if a.m.ClusterOf(r.Zone) == o.Location { // the server does not know in which of its zones the volume was
		v.Zone = r.Zone
	}
	v.Epoch = info.Epoch
	v.SetSize((info.Size + 1<<30 - 1) >> 30)
	if info.Base == "" || strings.HasPrefix(info.Base, "snap-") {
		v.SnapshotID = info.Base
	} else {
		v.Hash = info.Base
	}
	if v.Encrypted {
		key, err := a.recoverKey(ctx, o.ID, r.DiskKey())
		if err != nil {
			return v, err
		}
		v.Key, v.KMSKey = key.Wrapped, key.KMSKey
	}
	if v.AccountID, err = a.owner(ctx, o.ID, o.Account); err != nil {
		return v, err
	}
	if a.opt.Account == "" {
		v.Service = r.Service
	}
	if err := ec2.Volumes.Add(ctx, a.tx, v); err != nil {
		return v, err
	}
	return v, cmp.Or(a.adopted(ctx, "volume", v.ID, v.AccountID), a.offerVolume(ctx, &v))
}

// snapshot adds a snapshot whose blocks are in the object store.
func (a *adoption) snapshot(ctx context.Context, o *orphan) (err error) {
	if o.incomplete {
		return refuse("The snapshot %s was never completed, and can only be removed.", o.ID)
	}
	r, recorded := a.records.Snapshots[o.ID]
	s := cloud.Snapshot{ID: o.ID, State: cloud.SnapshotCompleted, Frozen: true, Percent: 100, SizeBytes: o.SizeBytes,
		SizeGiB: max(r.SizeGiB, (o.SizeBytes+1<<30-1)>>30), VolumeID: r.VolumeID, Zone: r.Zone,
		Description: r.Description, Lock: r.Lock, Created: cmp.Or(r.Created, a.tx.Now())}
	var key cloud.DiskKey
	switch {
	case !recorded:
		key, err = a.keyFrom(ctx, o.ID)
	case r.Encrypted():
		key, err = a.recoverKey(ctx, o.ID, r.DiskKey())
	}
	if err != nil {
		return err
	}
	s.Key, s.KMSKey = key.Wrapped, key.KMSKey
	if err := a.addSnapshot(ctx, s, r.AccountID); err != nil || r.Service == "" || a.opt.Account != "" {
		return err
	}
	return a.recoverSnapshot(ctx, s.ID)
}

// keyFrom returns the key that the operator names. Blocks do not show whether they are encrypted.
func (a *adoption) keyFrom(ctx context.Context, id string) (none cloud.DiskKey, err error) {
	switch a.opt.KeyFrom {
	case "none":
		return none, nil
	case "":
		return none, refuse("It is unknown whether %s is encrypted. Pass --key-from none if it is not, or else "+
			"--key-from with the ID of its volume.", id)
	}
	v, _, err := ec2.Volumes.Find(ctx, a.tx, a.opt.KeyFrom)
	s, _, serr := ec2.Snapshots.Find(ctx, a.tx, a.opt.KeyFrom)
	switch {
	case err != nil || serr != nil:
		return none, errors.Join(err, serr)
	case v.Key != nil:
		return v.DiskKey(), nil
	case s.Key != nil:
		return s.DiskKey(), nil
	}
	return none, refuse("--key-from %s is not an encrypted volume or snapshot of this cloud; "+
		"adopt it first if it is an orphan.", cloud.Clip(a.opt.KeyFrom))
}

// addSnapshot adds s as a private snapshot.
func (a *adoption) addSnapshot(ctx context.Context, s cloud.Snapshot, former string) (err error) {
	if s.AccountID, err = a.owner(ctx, s.ID, former); err != nil {
		return err
	}
	s.Public, s.ShareWith = false, nil
	if err := ec2.Snapshots.Add(ctx, a.tx, s); err != nil {
		return err
	}
	return a.adopted(ctx, "snapshot", s.ID, s.AccountID)
}

// imageFile adds the images and snapshots that had an imported file, or a new image if none is recorded.
func (a *adoption) imageFile(ctx context.Context, o *orphan) error {
	if err := ec2.ReleaseImageFile(ctx, a.tx, o.hash); err != nil {
		return err
	}
	images, snapshots := a.recordsOfFile(o.hash)
	if len(images)+len(snapshots) == 0 {
		return a.unrecordedImage(ctx, o)
	}
	for _, s := range snapshots {
		if err := a.addSnapshot(ctx, s, s.AccountID); err != nil {
			return err
		}
	}
	for _, r := range images {
		if err := a.image(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (a *adoption) unrecordedImage(ctx context.Context, o *orphan) (err error) {
	r := cloud.Image{Name: "recovered-" + o.hash[:16], Type: a.opt.Kind, Arch: "x86_64", State: cloud.ImageAvailable,
		RootDevice: "/dev/sda1", EnaSupport: true, Hash: o.hash, SizeBytes: o.SizeBytes}
	switch path, _ := a.m.ImagePath(o.hash); {
	case filepath.Ext(path) != ".qcow2" && r.Type != "kernel" && r.Type != "ramdisk":
		return refuse("%s is a kernel or a ramdisk: specify which with --kind.", o.ID)
	case filepath.Ext(path) != ".qcow2":
	case r.Type != "" && r.Type != "machine":
		return refuse("%s is a machine image.", o.ID)
	default:
		r.Type, r.SizeBytes = "machine", a.diskBytes
	}
	if r.AccountID, err = a.owner(ctx, o.ID, ""); err != nil {
		return err
	}
	if err := ec2.AddImage(ctx, a.tx, &r); err != nil {
		return err
	}
	if r.Type == "machine" {
		a.out.say("its boot settings are unknown: it is registered for x86_64 and BIOS")
	}
	return a.adopted(ctx, "image", r.ID, r.AccountID)
}

// image adds a recorded image as a private one, with the snapshots and the kernel that it needs.
func (a *adoption) image(ctx context.Context, r cloud.Image) (err error) {
	parts := []string{r.KernelID, r.RamdiskID}
	for _, im := range r.Mappings {
		parts = append(parts, im.SnapshotID)
	}
	for _, id := range parts {
		if err := a.need(ctx, r.ID, id); err != nil {
			return err
		}
	}
	if r.AccountID, err = a.owner(ctx, r.ID, r.AccountID); err != nil {
		return err
	}
	r.Public, r.LaunchTo = false, nil
	taken, err := ec2.ImageNameTaken(ctx, a.tx.Rx, r.AccountID, r.Name)
	if taken {
		a.out.say("the name %q is taken, so %s is called recovered-%[2]s", r.Name, r.ID)
		r.Name = "recovered-" + r.ID
	}
	if err == nil {
		err = ec2.CheckImage(ctx, a.tx.Rx, &r)
	}
	if err == nil {
		err = ec2.Images.Add(ctx, a.tx, r)
	}
	if err != nil {
		return err
	}
	return a.adopted(ctx, "image", r.ID, r.AccountID)
}

// need adopts a snapshot, kernel or ramdisk of an image, unless the store has it.
func (a *adoption) need(ctx context.Context, image, id string) error {
	_, isSnapshot, err := ec2.Snapshots.Find(ctx, a.tx, id)
	_, isImage, ierr := ec2.Images.Find(ctx, a.tx, id)
	if err != nil || ierr != nil || id == "" || isSnapshot || isImage {
		return errors.Join(err, ierr)
	}
	switch o := a.find(id); {
	case o == nil:
		return refuse("The image %s needs %s, which is gone. Adopt its other snapshots one by one.", image, id)
	case o.hash != "":
		return a.imageFile(ctx, o)
	default:
		return a.snapshot(ctx, o)
	}
}
