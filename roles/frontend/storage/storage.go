// Package storage has the volume servers of zones do what the store says of volumes and
// snapshots, and writes what became of it.
//
// Each volume or snapshot that a server has something to do for is asked for by itself,
// beside the others, until it is done: what was asked for before is no more work.
package storage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/roles/loop"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	gate "eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

const (
	routine   = 5 * time.Second  // between looks at what failed
	askTime   = 20 * time.Second // for a server to answer
	askMost   = 16               // servers are asked at once
	lookAgain = time.Second      // at a snapshot that is being copied
	lateAfter = 5 * time.Second  // it is said what a volume waits for
)

// ErrNoContent says that the source of a copy is missing or damaged, so that trying again cannot help.
var ErrNoContent = errors.New("the content of its source is missing or damaged")

// ErrNoHead says that a zone's head was removed, and that no other has taken its place.
var ErrNoHead = errors.New("no head")

// Contents keep what snapshots have.
type Contents interface {
	// Copy makes a snapshot that has what another one has, encrypted by key if there is one: that
	// takes long, and say is told how far it is. It may be called again after an interruption.
	// Any error but ErrNoContent is temporary.
	Copy(ctx context.Context, from, to string, key []byte, say func(done, total int64)) error

	// Delete deletes what a snapshot has.
	Delete(ctx context.Context, snapshot string) error
}

// Options are what a Keeper works with.
type Options struct {
	// Server returns the volume server of a zone.
	Server func(ctx context.Context, zone string) (volume.Server, error)

	// Policy says where instances start again that were shut down for an image.
	Policy place.Policy

	// Freeze asks a node to freeze or thaw a guest's file systems.
	Freeze func(ctx context.Context, node string, req plan.Freeze) (plan.FreezeResult, error)

	// Zones are all that there are.
	Zones func() []string

	// Contents are those of snapshots.
	Contents Contents
}

// A Keeper keeps volumes and snapshots as the store has them.
type Keeper struct {
	db    *store.DB
	opt   Options
	pass  *loop.Loop
	watch *loop.Loop
	moves *loop.Loop
	turn  chan struct{}
	idle  bool // the last look found nothing to do or to wait for

	surveyed sync.Map // by zone: the time before which its volumes are not listed again
	compared sync.Map // by zone: the *surveyMemory of its last survey
	counted  sync.Map // by zone: the number of its volumes in its last survey
	failing  sync.Map // by zone: when the first of its failed probes was sent

	downtimes sync.Map // by zone: its *downtime

	mu      sync.Mutex
	busy    map[string]bool // volumes and snapshots that a server is asked for
	running sync.WaitGroup
}

// New returns a Keeper that does nothing before Run.
func New(db *store.DB, o Options) *Keeper {
	k := &Keeper{db: db, opt: o, turn: make(chan struct{}, askMost), busy: map[string]bool{}}
	k.pass = loop.New(db.Clock(), db.Troubles(), "storage", routine, k.look).Batching()
	k.watch = loop.New(db.Clock(), db.Troubles(), "stalled volumes", routine, k.lookForStalled)
	k.moves = loop.New(db.Clock(), db.Troubles(), "moves between pools", routine, k.lookForMoves)
	return k
}

// Run follows the store until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	defer k.running.Wait()
	k.running.Go(func() { k.watch.Run(ctx) })
	k.running.Go(func() { k.moves.Run(ctx) })
	own := k.db.Watch(ec2.KindVolume, ec2.KindSnapshot, ec2.KindImage, ec2.KindRootReplacement, ec2.KindTransfer,
		store.KindAccount)
	return k.pass.RunOn(ctx, func() <-chan struct{} {
		if k.idle {
			return own
		}
		return k.db.Changed() // work under way may wait for any row
	})
}

// look begins what has yet to be done.
func (k *Keeper) look(ctx context.Context) error {
	var volumes []cloud.Volume
	var snapshots []cloud.Snapshot
	var images []cloud.Image
	var roots []cloud.RootReplacement
	var gone []string
	var repairing, paused bool
	err := k.db.Read(ctx, func(rx store.Rx) (err error) {
		if volumes, err = ec2.VolumesAtWork(ctx, rx); err != nil {
			return err
		}
		if snapshots, err = ec2.SnapshotsAtWork(ctx, rx); err != nil {
			return err
		}
		if images, err = ec2.ImagesPending(ctx, rx); err != nil {
			return err
		}
		if roots, err = ec2.ReplacementsAtWork(ctx, rx); err != nil {
			return err
		}
		if repairing, err = ec2.CopyRepairDue(ctx, rx); err != nil || repairing {
			return err
		}
		if gone, err = ec2.SnapshotsToCollect(ctx, rx); err != nil || len(gone) == 0 {
			return err
		}
		if paused, err = gate.Paused(ctx, rx); paused {
			gone = nil
		}
		return err
	})
	if err != nil {
		return err
	}
	was := k.idle
	k.idle = len(volumes)+len(snapshots)+len(images)+len(roots)+len(gone) == 0 && !repairing && !paused
	if was && !k.idle {
		k.pass.Wake() // Run has already chosen what ends its next wait
	}
	for _, v := range volumes {
		// Who follows its snapshots asks the server about it: it goes after them.
		if v.State == cloud.VolumeDeleting &&
			slices.ContainsFunc(snapshots, func(s cloud.Snapshot) bool { return s.VolumeID == v.ID }) {
			continue
		}
		k.begin(ctx, v.ID, func(ctx context.Context) error { return k.doVolume(ctx, v) })
	}
	direct, snapshots := split(snapshots, func(s cloud.Snapshot) bool { return s.Direct != nil })
	late, _ := split(direct, func(s cloud.Snapshot) bool { return s.Direct.Until.Before(k.db.Now()) })
	if len(late) > 0 {
		err = k.write(ctx, late, func(s *cloud.Snapshot) {
			s.State, s.Why = cloud.SnapshotError, "no block was written for "+s.Direct.Timeout.String()
		})
	}
	for _, all := range together(snapshots) {
		if repairing && all[0].CopyOf != "" { // its source may still be empty
			continue
		}
		k.begin(ctx, all[0].ID, func(ctx context.Context) error { return k.doSnapshots(ctx, all) })
	}
	for _, m := range images {
		err = errors.Join(err, k.step(ctx, m.ID, "the image "+m.ID+" was created", ec2.StepImage))
	}
	for _, r := range roots {
		err = errors.Join(err, k.step(ctx, r.ID, "its root volume was replaced", ec2.StepReplacement))
	}
	if err != nil {
		return err
	}
	for _, id := range gone {
		k.begin(ctx, id, func(ctx context.Context) error { return k.doGone(ctx, id) })
	}
	return nil
}

// split returns those for which f holds, and the others.
func split[T any](all []T, f func(T) bool) (are, others []T) {
	for _, v := range all {
		if f(v) {
			are = append(are, v)
		} else {
			others = append(others, v)
		}
	}
	return are, others
}

// begin has do run unless it does already. What fails is tried again by a later look.
func (k *Keeper) begin(ctx context.Context, id string, do func(context.Context) error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.busy[id] {
		return
	}
	k.busy[id] = true
	k.running.Go(func() {
		rev := k.db.Rev()
		err := do(ctx)
		k.mu.Lock()
		delete(k.busy, id)
		k.mu.Unlock()
		switch {
		case ctx.Err() != nil:
		case errors.Is(err, errGuestBehind) && k.db.Rev() != rev:
			k.pass.Wake() // its node may have reported meanwhile
		case err != nil:
			slog.Debug("a volume server operation has not succeeded yet", "id", id, "err", err)
		default:
			k.pass.Wake() // the row may have changed meanwhile
		}
	})
}

// ask calls f with the volume server of a zone.
func (k *Keeper) ask(ctx context.Context, zone string, f func(context.Context, volume.Server) error) error {
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := k.db.Clock().WithTimeout(ctx, askTime)
	defer cancel()
	s, err := k.opt.Server(ctx, zone)
	if err != nil {
		return err
	}
	return f(ctx, s)
}

// doVolume has a volume's server make it, let it grow, or delete it.
func (k *Keeper) doVolume(ctx context.Context, v cloud.Volume) error {
	forced := v.Turn(isForced)
	epoch := v.NextEpoch()
	err := k.ask(ctx, v.Zone, func(ctx context.Context, s volume.Server) error {
		switch {
		case v.State == cloud.VolumeDeleting:
			err := s.Fence(ctx, v.ID, "", epoch) // nobody needs it any more
			if err == nil {
				err = s.Delete(ctx, v.ID)
			}
			return err
		case forced:
			return s.Fence(ctx, v.Lease(), "", epoch)
		}
		return s.Make(ctx, diskOf(v))
	})
	if err == nil && v.State != cloud.VolumeDeleting && !forced {
		err = k.awaitGuests(ctx, v)
	}
	if err != nil && k.db.Now().Sub(since(v)) < lateAfter {
		return err
	}
	if v.Change != nil {
		defer k.WakeMoves()
	}
	return errors.Join(err, k.db.Write(ctx, func(tx store.Tx) error {
		now, ok, rerr := ec2.Volumes.Find(ctx, tx, v.ID)
		if rerr != nil || !ok || !now.AtWork() || now.State != v.State || now.SizeGiB != v.SizeGiB ||
			now.Turn(isForced) != forced || now.Lease() != v.Lease() {
			return rerr // another look sees to that
		}
		if err != nil {
			if now.Late == err.Error() {
				return nil
			}
			now.Late = err.Error()
			return ec2.Volumes.Put(ctx, tx, now)
		}
		now.Late = ""
		switch {
		case now.State == cloud.VolumeDeleting:
			slog.Info("volume deleted", "volume", v.ID)
			return ec2.Volumes.Delete(ctx, tx, now)
		case forced:
			now.Epoch = epoch
			return ec2.FencedVolume(ctx, tx, now)
		case now.State == cloud.VolumeCreating:
			now.State = cloud.VolumeAvailable
		}
		if c := now.Change; c != nil && c.State == cloud.Modifying {
			if err := ec2.FinishModification(ctx, tx.Rx, &now); err != nil {
				return err
			}
		}
		return ec2.Volumes.Put(ctx, tx, now)
	}))
}

var errGuestBehind = errors.New("the guest does not see the new size yet")

// awaitGuests returns errGuestBehind until all running guests see the size of a volume that grows.
func (k *Keeper) awaitGuests(ctx context.Context, v cloud.Volume) error {
	if v.Change == nil {
		return nil
	}
	return k.db.Read(ctx, func(rx store.Rx) error {
		now, _, err := ec2.Volumes.Find(ctx, rx, v.ID)
		if err != nil {
			return err
		}
		instance, err := ec2.GuestBehind(ctx, rx, now)
		if err == nil && instance != "" {
			err = fmt.Errorf("instance %s: %w", instance, errGuestBehind)
		}
		return err
	})
}

func isForced(a *cloud.VolumeAttachment) bool { return a.Forced }

// since returns when a volume began to wait, as far as is known.
func since(v cloud.Volume) time.Time {
	if v.Change != nil {
		return v.Change.Start
	}
	return v.Created
}

// together returns snapshots by when they were asked for: those of one call have one instant.
func together(all []cloud.Snapshot) (out [][]cloud.Snapshot) {
	at := map[string]int{}
	for _, s := range all {
		key := s.ID
		if !s.Frozen && s.Group != "" {
			key = s.Group
		}
		n, ok := at[key]
		if !ok {
			n = len(out)
			at[key], out = n, append(out, nil)
		}
		out[n] = append(out[n], s)
	}
	return out
}

// doSnapshots has snapshots begin that have not, all at one instant, or follows one that has.
func (k *Keeper) doSnapshots(ctx context.Context, all []cloud.Snapshot) error {
	switch s := all[0]; {
	case s.CopyOf != "":
		return k.copy(ctx, s)
	case s.Frozen:
		return k.follow(ctx, s)
	}
	volumes, disks := map[string]string{}, []hyper.Disk{}
	err := k.db.Read(ctx, func(rx store.Rx) error {
		for _, s := range all {
			v, ok, err := ec2.Volumes.Find(ctx, rx, s.VolumeID)
			if err != nil {
				return err
			}
			if ok {
				volumes[v.ID], disks = s.ID, append(disks, diskOf(v))
			}
		}
		return nil
	})
	if err == nil && len(disks) > 0 {
		err = k.ask(ctx, all[0].Zone, func(ctx context.Context, s volume.Server) error {
			for _, d := range disks { // its instance may not have used it yet
				if err := s.Make(ctx, d); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err == nil && len(disks) > 0 {
		err = k.withFrozenGuest(ctx, all, func() error {
			return k.ask(ctx, all[0].Zone, func(ctx context.Context, s volume.Server) error { return s.Freeze(ctx, volumes) })
		})
	}
	if errors.Is(err, block.ErrMissing) {
		return k.fail(ctx, all, whyMissing)
	}
	if err != nil {
		return errors.Join(err, k.failIfKeyDeleted(ctx, all))
	}
	return k.write(ctx, all, func(s *cloud.Snapshot) {
		if s.Frozen = true; volumes[s.VolumeID] == "" {
			s.State, s.Why = cloud.SnapshotError, "its volume was deleted before it began"
		}
	})
}

// copy gives a pending copy the content of its source.
func (k *Keeper) copy(ctx context.Context, s cloud.Snapshot) error {
	key, err := k.keyOfCopy(ctx, s) // under a disabled KMS key, the copy stays pending
	if cloud.FaultCode(err) == ec2.KMSKeyDeleted {
		return k.fail(ctx, []cloud.Snapshot{s}, whyKeyDeleted)
	}
	if err == nil {
		err = k.opt.Contents.Copy(ctx, s.CopyOf, s.ID, key, k.percent(ctx, s))
	}
	if errors.Is(err, ErrNoContent) {
		slog.Error("snapshot copy failed", "snapshot", s.ID, "source", s.CopyOf, "err", err)
		return k.fail(ctx, []cloud.Snapshot{s}, ErrNoContent.Error())
	}
	if err != nil {
		return err
	}
	return k.write(ctx, []cloud.Snapshot{s}, func(s *cloud.Snapshot) {
		s.State, s.Percent, s.CopyOf = cloud.SnapshotCompleted, 100, ""
	})
}

// keyOfCopy returns the key by which a copy is encrypted that is of a snapshot which is not.
func (k *Keeper) keyOfCopy(ctx context.Context, s cloud.Snapshot) (key []byte, err error) {
	if !s.PlainCopy {
		return nil, nil
	}
	err = k.db.Read(ctx, func(rx store.Rx) (err error) {
		key, err = ec2.OpenDiskKey(ctx, rx, s.DiskKey())
		return err
	})
	return key, err
}

// diskOf returns what a volume's server is to make of it.
func diskOf(v cloud.Volume) hyper.Disk {
	return hyper.Disk{ID: v.ID, SizeBytes: v.SizeGiB << 30, Base: v.Content(), Encrypted: v.Encrypted,
		PlainBase: v.PlainBase}
}

// write changes snapshots that are still pending.
func (k *Keeper) write(ctx context.Context, all []cloud.Snapshot, change func(*cloud.Snapshot)) error {
	return k.db.Write(ctx, func(tx store.Tx) error {
		for _, s := range all {
			now, ok, err := ec2.Snapshots.Find(ctx, tx, s.ID)
			if err != nil {
				return err
			}
			if !ok || now.State != cloud.SnapshotPending {
				continue
			}
			change(&now)
			if err := ec2.Snapshots.Put(ctx, tx, now); err != nil {
				return err
			}
		}
		return nil
	})
}

const (
	whyMissing    = "the data of its volume is missing or damaged"
	whyKeyDeleted = "its KMS key was deleted"
)

// failIfKeyDeleted fails the snapshots whose KMS key is deleted. A volume server that lacks their data key can
// never get it, and they would hold up their group and the deletion of their volume.
func (k *Keeper) failIfKeyDeleted(ctx context.Context, all []cloud.Snapshot) error {
	var lost []cloud.Snapshot
	err := k.db.Read(ctx, func(rx store.Rx) error {
		for _, s := range all {
			deleted, err := ec2.KMSKeyIsDeleted(ctx, rx, s.KMSKey)
			if err != nil {
				return err
			}
			if deleted {
				lost = append(lost, s)
			}
		}
		return nil
	})
	if err != nil || len(lost) == 0 {
		return err
	}
	return k.fail(ctx, lost, whyKeyDeleted)
}

// fail marks snapshots that are still pending as failed.
func (k *Keeper) fail(ctx context.Context, all []cloud.Snapshot, why string) error {
	return k.write(ctx, all, func(s *cloud.Snapshot) { s.State, s.Why = cloud.SnapshotError, why })
}

// percent returns what writes how far a snapshot is.
func (k *Keeper) percent(ctx context.Context, s cloud.Snapshot) func(done, total int64) {
	last := s.Percent
	return func(done, total int64) {
		now := done * 100 / total
		if now <= last {
			return
		}
		last = now
		if err := k.write(ctx, []cloud.Snapshot{s}, func(s *cloud.Snapshot) { s.Percent = now }); err != nil {
			slog.Debug("cannot record a snapshot's progress", "snapshot", s.ID, "err", err)
		}
	}
}

// follow waits until a snapshot is copied, and writes how far it is.
func (k *Keeper) follow(ctx context.Context, s cloud.Snapshot) error {
	for percent := int64(-1); ; {
		var done, total int64
		err := k.ask(ctx, s.Zone, func(ctx context.Context, v volume.Server) (err error) {
			done, total, err = v.Progress(ctx, s.VolumeID, s.ID)
			return err
		})
		switch {
		case errors.Is(err, block.ErrLost):
			return k.fail(ctx, []cloud.Snapshot{s}, block.ErrLost.Error()+": create a new snapshot")
		case errors.Is(err, block.ErrMissing), errors.Is(err, block.ErrNoVolume):
			return k.fail(ctx, []cloud.Snapshot{s}, whyMissing)
		case err != nil:
			return errors.Join(err, k.failIfKeyDeleted(ctx, []cloud.Snapshot{s}))
		case done == total:
			return k.write(ctx, []cloud.Snapshot{s}, func(s *cloud.Snapshot) {
				s.State, s.Percent = cloud.SnapshotCompleted, 100
			})
		}
		if now := done * 100 / total; now != percent {
			percent = now
			if err := k.write(ctx, []cloud.Snapshot{s}, func(s *cloud.Snapshot) { s.Percent = now }); err != nil {
				return err
			}
		}
		if !loop.Pause(ctx, k.db.Clock(), lookAgain) {
			return ctx.Err()
		}
	}
}

// step has something get on for which an instance may be shut down, and starts that again when
// do returns it: after what was done.
func (k *Keeper) step(
	ctx context.Context, id, what string, do func(context.Context, store.Tx, string) (*cloud.Instance, error),
) error {
	return k.db.Write(ctx, func(tx store.Tx) error {
		i, err := do(ctx, tx, id)
		if err != nil || i == nil {
			return err
		}
		return k.startAgain(ctx, tx, i, what)
	})
}

// startAgain starts an instance that was shut down for something.
func (k *Keeper) startAgain(ctx context.Context, tx store.Tx, i *cloud.Instance, what string) error {
	if err := tx.CheckAccountActive(ctx, i.AccountID); cloud.FaultCode(err) != "" { // it stays stopped
		i.Imaging = ""
		return errors.Join(ec2.Release(ctx, tx, i), ec2.Instances.Put(ctx, tx, *i))
	} else if err != nil {
		return err
	}
	if ok, err := ec2.Resume(ctx, tx, i, "after "+what); ok || err != nil {
		return err
	}
	i.Imaging = ""
	i.Reason = &cloud.StateReason{Code: "Server.InsufficientInstanceCapacity", // until it is placed
		Message: "Server.InsufficientInstanceCapacity: " +
			"There was not enough capacity to restart the instance after " + what}
	if err := ec2.Instances.Put(ctx, tx, *i); err != nil {
		return err
	}
	choice, err := ec2.PlaceAgain(ctx, tx, i, k.opt.Policy)
	if cloud.FaultCode(err) != "" { // its node was taken out of service
		return errors.Join(ec2.Release(ctx, tx, i), ec2.Instances.Put(ctx, tx, *i))
	}
	if err != nil {
		return err
	}
	return ec2.StartAgain(ctx, tx, i, choice, "after "+what)
}
