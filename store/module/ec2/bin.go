package ec2

import (
	"context"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rbin"
)

// A resource in the Recycle Bin keeps its row, its tags and its data. The row's field Recycled hides it from the
// table's Get and List, so entering and leaving the bin are one write at any size, and the code that serves, moves and
// collects data needs to know nothing of the bin.
//
// EndVolume, EndSnapshot and DeregisterImage decide what enters it, from the call in their context. Their callers have
// no say, so a new service gets the safety net without asking for it.

// clientDeletions are the actions with which a client names what it wants deleted.
var clientDeletions = []string{"DeleteSnapshot", "DeleteVolume", "DeregisterImage", "TerminateInstances"}

// byClient reports whether the current deletion is a client's own, rather than eucad's or the operator's decision.
func byClient(ctx context.Context) bool {
	c := cloud.CallFrom(ctx)
	return c.Service == "ec2" && !c.Internal && slices.Contains(clientDeletions, c.Action)
}

// newBinEntry returns the entry for a resource that is being deleted, or nil if nothing retains it.
func newBinEntry(ctx context.Context, tx store.Tx, account, ruleType, id string, client bool) (*cloud.Recycled, error) {
	if _, replay := tx.Scratch(); replay { // its volumes have no data
		return nil, nil
	}
	byRule, err := rbin.Retention(ctx, tx, account, ruleType, id)
	if err != nil {
		return nil, err
	}
	net, err := rbin.LoadSafetyNet(ctx, tx.Rx)
	period := byRule
	if !client || net.ProtectClients {
		period = max(period, net.Retention)
	}
	if err != nil || period == 0 {
		return nil, err
	}
	if a, _, err := store.Accounts.Find(ctx, tx, account); err != nil || a.State != cloud.AccountActive {
		return nil, err // nobody is left to restore it
	}
	entry := &cloud.Recycled{Entered: tx.Now(), Until: tx.Now().Add(period)}
	if byRule > 0 {
		entry.RuleUntil = tx.Now().Add(byRule)
	}
	return entry, nil
}

// EndVolume deletes a detached volume, or moves it to the Recycle Bin.
func EndVolume(ctx context.Context, tx store.Tx, v cloud.Volume) error {
	return endVolume(ctx, tx, v, "", byClient(ctx))
}

// endVolume is EndVolume for a deletion that was decided earlier, with the termination of an instance.
func endVolume(ctx context.Context, tx store.Tx, v cloud.Volume, instance string, client bool) (err error) {
	if v.Recycled != nil {
		return nil
	}
	if v.WasRecycled && instance != "" {
		v.WasRecycled, client = false, false
	}
	if v.State == cloud.VolumeAvailable && v.Pool == cloud.PoolNetwork && !v.Hidden() {
		if v.Recycled, err = newBinEntry(ctx, tx, v.AccountID, rbin.Volume, v.ID, client); err != nil {
			return err
		}
	}
	if v.Recycled == nil {
		return destroyVolume(ctx, tx, v)
	}
	if err := noteInstance(ctx, tx.Rx, v.Recycled, v.AccountID, instance); err != nil {
		return err
	}
	if v.Unprovisioned && !client { // as on AWS, nobody pays for the volumes of a failed launch
		v.Recycled.RuleUntil = time.Time{}
	}
	return Volumes.Put(ctx, tx, v)
}

// noteInstance records in an entry which instance, if any, has had the volume.
func noteInstance(ctx context.Context, rx store.Rx, entry *cloud.Recycled, account, instance string) error {
	if instance == "" {
		return nil
	}
	entry.InstanceID = instance
	tags, err := rx.Tags(ctx, account, "", instance)
	for _, t := range tags {
		switch t.Key {
		case "Name":
			entry.InstanceName = t.Value
		case "aws:autoscaling:groupName":
			entry.Group = t.Value
		case "aws:cloudformation:stack-name":
			entry.Stack = t.Value
		}
	}
	return err
}

// EndSnapshot deletes a snapshot, or moves it to the Recycle Bin. It returns a Fault if the snapshot is locked.
func EndSnapshot(ctx context.Context, tx store.Tx, s cloud.Snapshot) error {
	err := checkUnlocked(ctx, tx.Rx, &s)
	if err == nil && s.State == cloud.SnapshotCompleted {
		s.Recycled, err = newBinEntry(ctx, tx, s.AccountID, rbin.Snapshot, s.ID, byClient(ctx))
	}
	switch {
	case err != nil:
		return err
	case s.Recycled == nil:
		return Snapshots.Delete(ctx, tx, s)
	}
	s.Lock, s.Group = nil, strings.TrimPrefix(s.Group, backupGroup) // or the next backup would delete it
	return Snapshots.Put(ctx, tx, s)
}

// endImage deletes an image, or moves it to the Recycle Bin. As on AWS, that takes only images with an EBS root.
func endImage(ctx context.Context, tx store.Tx, m cloud.Image) (err error) {
	if m.Type == "machine" && !m.InstanceStore && (m.State == cloud.ImageAvailable || m.State == cloud.ImageDisabled) {
		if m.Recycled, err = newBinEntry(ctx, tx, m.AccountID, rbin.Image, m.ID, byClient(ctx)); err != nil {
			return err
		}
	}
	if m.Recycled == nil {
		return Images.Delete(ctx, tx, m)
	}
	return Images.Put(ctx, tx, m)
}

// binDue is the value of the column bin_due.
func binDue(r *cloud.Recycled) int64 {
	if r == nil {
		return 0
	}
	return r.Due().UnixMilli()
}

// outsideSafetyNet is the N of a Use that leaves out the safety net's entries.
func outsideSafetyNet(n string) string { return n + " * (1 - row.safety_net)" }

// feedState is the state that the change feed reports.
func feedState(state string, r *cloud.Recycled) string {
	if r != nil && state != string(cloud.VolumeDeleting) {
		return "recycled"
	}
	return state
}
