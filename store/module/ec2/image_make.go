package ec2

import (
	"context"
	"errors"

	"eucad/store"
	"eucad/store/cloud"
)

var imagesPending = Images.Where("json_extract(body, '$.State') = 'pending'")

// ImagesPending returns the images, of every account, that are being made.
func ImagesPending(ctx context.Context, rx store.Rx) ([]cloud.Image, error) {
	return Images.Query(ctx, rx, imagesPending)
}

// SnapImage begins the snapshots that m still needs of volumes, all at one instant. The caller
// stores m.
func SnapImage(ctx context.Context, tx store.Tx, m *cloud.Image) error {
	if err := inheritUEFIData(ctx, tx.Rx, m); err != nil {
		return err
	}
	group := cloud.NewID("x")
	for n := range m.Mappings {
		im := &m.Mappings[n]
		if im.VolumeID == "" {
			continue
		}
		v, err := Volumes.Get(ctx, tx, m.AccountID, im.VolumeID)
		if err != nil {
			return err
		}
		s, err := AddSnapshot(ctx, tx, v, "Created by CreateImage("+m.Instance+") for "+m.ID, group)
		if err != nil {
			return err
		}
		im.SnapshotID, im.VolumeID = s.ID, ""
		for _, t := range m.SnapTags {
			t.ResourceID = s.ID
			if err := tx.PutTag(ctx, m.AccountID, t); err != nil {
				return err
			}
		}
	}
	m.SnapTags = nil
	return nil
}

// atSnapshotLimit reports whether a volume of which m needs a snapshot has too many pending ones.
func atSnapshotLimit(ctx context.Context, rx store.Rx, m *cloud.Image) (bool, error) {
	for _, im := range m.Mappings {
		v, ok, err := Volumes.Find(ctx, rx, im.VolumeID)
		if ok {
			err = allowSnapshot(ctx, rx, v)
		}
		if cloud.FaultCode(err) == snapshotLimitCode {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// StepImage has an image that is being made get on, as far as its instance and snapshots let
// it. It returns the instance to start again, if that has come so far; nil else.
func StepImage(ctx context.Context, tx store.Tx, id string) (start *cloud.Instance, err error) {
	m, ok, err := Images.Find(ctx, tx, id)
	if err != nil || !ok || m.State != cloud.ImagePending {
		return nil, err
	}
	if m.InstanceStore && m.Hash == "" {
		return nil, nil // a transfer brings its content
	}
	i, _, err := Instances.Find(ctx, tx, m.Instance)
	if err != nil {
		return nil, err
	}
	fail := func(why string) (*cloud.Instance, error) {
		m.State, m.Why = cloud.ImageFailed, why
		if m.Restart && i.State == cloud.Stopped {
			start = &i
		}
		m.Restart = false
		return start, Images.Put(ctx, tx, m)
	}
	frozen, whole, lacks := true, true, false
	for _, im := range m.Mappings {
		lacks = lacks || im.VolumeID != ""
		if im.SnapshotID == "" {
			continue
		}
		s, ok, err := Snapshots.Find(ctx, tx, im.SnapshotID)
		if err != nil {
			return nil, err
		}
		if !ok || s.State == cloud.SnapshotError {
			return fail("the snapshot " + im.SnapshotID + " could not be created")
		}
		frozen, whole = frozen && (s.Frozen || !s.AtWork()), whole && !s.AtWork()
	}
	switch {
	case lacks && (i.ID == "" || i.Ending()):
		return fail("the instance " + m.Instance + " was terminated")
	case lacks && i.State != cloud.Stopped:
		return nil, nil // its guest is being shut down
	case lacks:
		if wait, err := atSnapshotLimit(ctx, tx.Rx, &m); err != nil || wait {
			return nil, err
		}
		if err := SnapImage(ctx, tx, &m); err != nil {
			return fail(err.Error())
		}
		return nil, Images.Put(ctx, tx, m)
	case m.Restart && frozen:
		m.Restart = false
		if i.State == cloud.Stopped {
			start = &i
		}
	case !whole:
		return nil, nil // and no write, which would have this called again at once
	}
	if whole {
		m.State = cloud.ImageAvailable
	}
	return start, errors.Join(err, Images.Put(ctx, tx, m))
}
