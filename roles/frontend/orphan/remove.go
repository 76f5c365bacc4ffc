package orphan

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/module/ec2"
)

// Remove deletes an orphan and its data.
func (m *Manager) Remove(ctx context.Context, id string) (admin.Outcome, error) {
	if err := m.awaitPlan(ctx, id); err != nil {
		return admin.Outcome{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.VerifyStorage(ctx); err != nil {
		return admin.Outcome{}, refuse("Nothing was removed: %v", err)
	}
	if id == telemetryChunks {
		return m.removeChunks(ctx)
	}
	if id == unindexedBlobs {
		n, bytes, err := m.Objects.RemoveUnindexedBlobs(ctx)
		return admin.Outcome{Lines: []string{fmt.Sprintf("deleted %d blobs (%d bytes)", n, bytes)}}, err
	}
	s, o, err := m.find(ctx, id)
	if err != nil {
		return admin.Outcome{}, err
	}
	var out outcome
	switch why := s.protection(o, m.DB.Now()); {
	case why != "":
		err = refuse("%s is %s. Adopt it, or remove it after that.", o.ID, why)
	case o.Kind == admin.OrphanInstance:
		err = m.removeGuest(ctx, s, o, &out)
	case s.users[o.ID] != "": // its server refuses only while the guest is connected
		err = refuse("%s is in use by %s. Remove the guest that uses it first.", o.ID, s.users[o.ID])
	case o.Kind == admin.OrphanVolume:
		err = m.removeVolume(ctx, o, &out)
	case o.Kind == admin.OrphanBucket:
		err = m.removeBucket(ctx, o, &out)
	case o.hash != "":
		err = m.removeImageFile(ctx, s, o, &out)
	case o.Kind == admin.OrphanImage:
		err = m.removeSnapshots(ctx, o.snapshots, &out)
	default:
		err = m.removeSnapshots(ctx, []string{o.ID}, &out)
	}
	return admin.Outcome{Lines: out}, err
}

func (m *Manager) removeGuest(ctx context.Context, s *survey, o *orphan, out *outcome) error {
	h, err := m.Host(ctx, o.Location)
	if err == nil {
		err = h.RemoveOrphan(ctx, o.ID)
	}
	if err != nil {
		return fmt.Errorf("remove %s on node %s: %w", o.ID, o.Location, err)
	}
	out.say("removed the guest %s and its node-local disks from node %s", o.ID, o.Location)
	for _, v := range o.instance.Volumes {
		if s.find(v.VolumeID) != nil {
			out.say("its volume %s is kept: adopt or remove it separately", v.VolumeID)
		}
	}
	return nil
}

func (m *Manager) removeVolume(ctx context.Context, o *orphan, out *outcome) error {
	server, err := m.Server(ctx, o.Location)
	if err == nil {
		err = server.Delete(ctx, o.ID)
	}
	if errors.Is(err, block.ErrBusy) {
		return refuse("%v. Remove the guest that uses it first, or wait for its snapshot.", err)
	}
	if err != nil {
		return fmt.Errorf("delete %s in zone %s: %w", o.ID, o.Location, err)
	}
	out.say("deleted the volume %s", o.ID)
	return nil
}

func (m *Manager) removeBucket(ctx context.Context, o *orphan, out *outcome) error {
	b, err := m.Objects.Bucket(strings.TrimPrefix(o.ID, bucketPrefix))
	if err != nil {
		return err
	}
	out.say("deleted the bucket %s and all its objects", b.Name)
	return m.Objects.PurgeBucket(ctx, b)
}

func (m *Manager) removeSnapshots(ctx context.Context, ids []string, out *outcome) error {
	for _, id := range ids {
		out.say("deleted the snapshot %s; its space is freed once no volume needs its blocks and deletions are not "+
			"paused (see eucad deletions status)", id)
	}
	return m.DB.Write(ctx, func(tx store.Tx) error {
		for _, id := range ids {
			if err := ec2.DiscardSnapshot(ctx, tx, id); err != nil {
				return err
			}
		}
		return tx.Audit(ctx)
	})
}

func (m *Manager) removeImageFile(ctx context.Context, s *survey, o *orphan, out *outcome) error {
	if len(s.unchecked) > 0 {
		return refuse("Orphaned volumes may need %s, and eucad could not search %s", o.ID, strings.Join(s.unchecked, "; "))
	}
	for _, v := range s.orphans {
		if v.base == o.hash || v.instance.KernelHash == o.hash || v.instance.RamdiskHash == o.hash {
			return refuse("The orphan %s needs %s: adopt or remove it first.", v.ID, o.ID)
		}
	}
	var used bool
	err := m.DB.Write(ctx, func(tx store.Tx) (err error) {
		if err := ec2.ReleaseImageFile(ctx, tx, o.hash); err != nil {
			return err
		}
		if used, err = ec2.HashUsed(ctx, tx.Rx, o.hash); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	if err != nil {
		return err
	}
	if used || m.IsBase(o.hash) {
		out.say("removed %s; its file is deleted once no volume or instance is based on it", o.ID)
		return nil
	}
	path, _ := m.ImagePath(o.hash)
	out.say("removed %s and deleted its file", o.ID)
	return os.Remove(path)
}
