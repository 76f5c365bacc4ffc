package ec2

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// volumesAtWorkOfInstance has the form of attachedVolumes.
const volumesAtWorkOfInstance = `SELECT body FROM volume WHERE instance_id = ?1 AND instance_id <> '' AND +at_work = 1
	UNION ALL SELECT v.body FROM volume_sharer s JOIN volume v ON v.id = s.volume_id
	WHERE s.instance_id = ?1 AND v.instance_id <> ?1 AND +v.at_work = 1`

// NoteDiskSizes records that the guest of an instance sees its disks with these sizes, which
// completes their growth.
func NoteDiskSizes(ctx context.Context, tx store.Tx, instance string, disks []string, sizes []int64) error {
	volumes, err := Volumes.Query(ctx, tx, volumesAtWorkOfInstance, instance)
	if err != nil {
		return err
	}
	for _, v := range volumes {
		at := slices.Index(disks, v.ID)
		if at < 0 || at >= len(sizes) || sizes[at] < v.SizeGiB<<30 || !growing(&v) ||
			slices.Contains(v.Change.SeenBy, instance) {
			continue
		}
		v.Change.SeenBy = append(v.Change.SeenBy, instance)
		if err := Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
	}
	return nil
}

func growing(v *cloud.Volume) bool {
	return v.Change != nil && v.Change.State == cloud.Modifying && v.Change.To.SizeGiB > v.Change.From.SizeGiB
}

// GuestBehind returns a running instance whose guest has yet to see the new size of a growing
// volume, or "".
func GuestBehind(ctx context.Context, rx store.Rx, v cloud.Volume) (string, error) {
	if !growing(&v) {
		return "", nil
	}
	for _, a := range v.Attachments() {
		if a.Attachment == cloud.Detaching || slices.Contains(v.Change.SeenBy, a.InstanceID) {
			continue
		}
		i, _, err := Instances.Find(ctx, rx, a.InstanceID)
		if err != nil || i.State == cloud.Running || i.State == cloud.Pending {
			return i.ID, err
		}
	}
	return "", nil
}
