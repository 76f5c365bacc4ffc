// Package localdisk migrates EBS volumes from qcow2 files on their nodes, where the first release kept them, to the
// volume server of their zone. That happens as soon as no guest runs on a volume, and before its instance starts again.
//
// The node copies the file's own clusters onto a volume that is based on the same image. The file remains the volume
// until one store transaction switches to the verified copy, and is deleted only afterwards. A crash at any point
// therefore loses nothing, and repeating the migration completes it.
package localdisk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	checkEvery  = time.Second      // between checks that the volume is still idle
	cleanupTime = 30 * time.Second // to delete an abandoned copy
	maxReserve  = 4 << 30          // bytes of the pool that a copy leaves free
)

// A Migrator runs migrations on the front end.
type Migrator struct {
	DB     *store.DB
	Server func(ctx context.Context, zone string) (volume.Server, error)
	Node   func(ctx context.Context, name string) (Node, error)

	running sync.Map // volume IDs
}

var errRunning = cloud.Faultf("IncorrectState", "another migration of it is running")

// A conflict is a Fault that needs the operator, because the node's file may not be the volume.
type conflict struct{ error }

func (c conflict) Unwrap() error { return c.error }

// A copyError says that the node and the server have answered, but the copy has failed.
type copyError struct{ error }

func (c copyError) Unwrap() error { return c.error }

func conflictf(format string, args ...any) error {
	return conflict{cloud.Faultf("IncorrectState", format, args...)}
}

// Migrate moves a volume to its zone's server, and returns how many bytes it copied; see admin.Migrator.
func (m *Migrator) Migrate(ctx context.Context, id, use string) (copied int64, err error) {
	if use != "" && use != "node" && use != "server" {
		return 0, cloud.Faultf("InvalidParameterValue", "--use is node or server, not %q", cloud.Clip(use))
	}
	if _, busy := m.running.LoadOrStore(id, nil); busy {
		return 0, errRunning
	}
	defer m.running.Delete(id)
	var v cloud.Volume
	err = m.DB.Read(ctx, func(rx store.Rx) (err error) {
		var ok bool
		switch v, ok, err = ec2.Volumes.Find(ctx, rx, id); {
		case err != nil:
		case !ok || v.Hidden():
			err = cloud.Faultf(cloud.NoSuchEntity, "there is no such EBS volume")
		case v.NeedsMigration():
			_, err = ec2.CheckIdle(ctx, rx, v)
		}
		return err
	})
	if err != nil || !v.NeedsMigration() && v.Node == "" {
		return 0, err
	}
	node, err := m.Node(ctx, v.Node)
	if err != nil {
		return 0, fmt.Errorf("node %s: %w", v.Node, err)
	}
	if v.NeedsMigration() {
		if copied, err = m.switchOver(ctx, node, v, use); err != nil {
			return 0, err
		}
		slog.Info("volume migrated to its volume server", "volume", id, "node", v.Node, "bytes", copied)
	}
	if err := node.Discard(ctx, id); err != nil {
		return 0, fmt.Errorf("it is on the volume server, but node %s still has its old file: %w", v.Node, err)
	}
	crash.After("discard local file", id)
	return copied, m.DB.Write(ctx, func(tx store.Tx) error { return ec2.FinishMigration(ctx, tx, id) })
}

// switchOver puts the volume's data on the server, and commits the migration.
func (m *Migrator) switchOver(ctx context.Context, node Node, v cloud.Volume, use string) (copied int64, err error) {
	server, err := m.Server(ctx, v.Zone)
	if err != nil {
		return 0, fmt.Errorf("zone %s needs a host with the cluster role to store volumes: %w", v.Zone, err)
	}
	list, err := volume.List(ctx, server)
	if _, simulated := node.(Simulated); err != nil && !simulated {
		return 0, fmt.Errorf("list the volumes of zone %s: %w", v.Zone, err)
	}
	var there block.Info
	if at := slices.IndexFunc(list.Volumes, func(i block.Info) bool { return i.ID == v.ID }); at >= 0 {
		there = list.Volumes[at]
	}
	file, err := node.Stat(ctx, Source{Instance: v.InstanceID, Disk: hyper.Disk{ID: v.ID}})
	if err != nil {
		return 0, fmt.Errorf("node %s: %w", v.Node, err)
	}
	// A copy on the server is normally left from an interrupted attempt, and is replaced. But a restored store may
	// have forgotten a migration, and then that copy is the volume.
	useServer := file == migrated || use == "server"
	forgotten := there.ID != "" && (v.Epoch == 0 || there.Epoch > v.Epoch)
	switch {
	case useServer && there.Size == 0:
		return 0, conflictf("the volume server of zone %s has no usable copy of it", v.Zone)
	case useServer:
	case file != present && there.ID != "":
		return 0, conflictf("its file is missing on node %s, and the volume server has a copy; put "+
			"the file back, or run eucad volume migrate --use server %s if an earlier migration completed", v.Node, v.ID)
	case file != present:
		return 0, conflictf("its file is missing on node %s; put it back, or delete the volume", v.Node)
	case forgotten && use == "":
		return 0, conflictf("both node %s and the volume server have a copy; if the volume was migrated and used after "+
			"the restored backup was made, run eucad volume migrate --use server %s, otherwise --use node", v.Node, v.ID)
	}
	var run ec2.Migration
	err = m.DB.Write(ctx, func(tx store.Tx) (err error) {
		run, err = ec2.BeginMigration(ctx, tx, v.ID, there.Epoch)
		return err
	})
	if err != nil {
		return 0, err
	}
	if !useServer {
		there.Size = 0
		defer func() {
			if err != nil {
				m.abandon(ctx, server, run.Volume)
			}
		}()
		if copied, err = m.copy(ctx, node, server, run); err != nil {
			return 0, copyError{err}
		}
	}
	crash.Before("commit migration", v.ID)
	err = m.DB.Write(ctx, func(tx store.Tx) error { return ec2.CommitMigration(ctx, tx, run, there.Size>>30) })
	crash.After("commit migration", v.ID)
	return copied, err
}

// copy has the node fill a fresh volume on the server. It gives up as soon as the volume is used, or the pool
// is nearly full.
func (m *Migrator) copy(ctx context.Context, node Node, server volume.Server, run ec2.Migration) (int64, error) {
	v := run.Volume
	if err := deleteCopy(ctx, server, v); err != nil { // the guest may have changed the file since an earlier attempt
		return 0, fmt.Errorf("delete the copy of an earlier attempt: %w", err)
	}
	if err := checkSpace(ctx, server); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		for clock.Sleep(ctx, m.DB.Clock(), checkEvery) {
			err := m.DB.Read(ctx, func(rx store.Rx) error {
				_, err := ec2.CheckMigration(ctx, rx, run)
				return err
			})
			if err = cmp.Or(err, checkSpace(ctx, server)); cloud.FaultCode(err) != "" {
				cancel(err)
			}
		}
	})
	n, err := node.Copy(ctx, Source{Instance: v.InstanceID,
		Disk: hyper.Disk{ID: v.ID, Format: "raw", SizeBytes: v.SizeGiB << 30, Base: v.Content(), Epoch: v.Epoch}})
	switch {
	case err == nil:
		return n, nil
	case ctx.Err() != nil:
		return 0, context.Cause(ctx)
	}
	return 0, fmt.Errorf("node %s: %w", v.Node, err)
}

// checkSpace keeps a copy that nobody has asked for from filling the pool, which would stall every guest of the zone.
func checkSpace(ctx context.Context, server volume.Server) error {
	used, total, err := volume.Space(ctx, server)
	if err == nil && total-used < min(total/20, maxReserve) { // the copy itself reports a server that does not answer
		return cloud.Faultf("IncorrectState", "the zone's pool is nearly full; add space to it")
	}
	return nil
}

// abandon frees the space of a copy that did not become the volume. The next attempt does so too.
func (m *Migrator) abandon(ctx context.Context, server volume.Server, v cloud.Volume) {
	ctx, cancel := m.DB.Clock().WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	var now cloud.Volume
	err := m.DB.Read(ctx, func(rx store.Rx) (err error) {
		now, _, err = ec2.Volumes.Find(ctx, rx, v.ID)
		return err
	})
	if err == nil && now.Pool != cloud.PoolNetwork { // a commit that reports an error may have happened
		err = deleteCopy(ctx, server, v)
	}
	if err != nil {
		slog.Warn("cannot delete the incomplete copy of a volume", "volume", v.ID, "err", err)
	}
}

// deleteCopy disconnects whoever writes to the server's copy of v, and deletes it.
func deleteCopy(ctx context.Context, server volume.Server, v cloud.Volume) error {
	err := server.Delete(ctx, v.ID)
	if !errors.Is(err, block.ErrBusy) {
		return err
	}
	if err := server.Fence(ctx, v.ID, "", v.NextEpoch()); err != nil {
		return err
	}
	return server.Delete(ctx, v.ID)
}
