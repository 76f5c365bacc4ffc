package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
)

const (
	restoredSetting = "restored"      // when the store was last restored from a backup
	isolatedSetting = "isolated-from" // see Rx.IsolatedFrom
)

// A Renewal describes what MarkRestored found in a restored store.
type Renewal struct {
	FailedSnapshots []string         // were pending when the backup was made
	Fallbacks       []cloud.Snapshot // each replaces its volume's data if that is lost
	Unprotected     []string         // volumes that have no such snapshot
	Hosts           []string         // see Rx.IsolatedFrom
}

// MarkRestored settles what a backup caught in progress, names the snapshot from which
// each volume is recreated if it is lost, and isolates the store from its hosts.
// haveSnapshots says that the content of snapshots is available.
func (db *DB) MarkRestored(ctx context.Context, haveSnapshots bool) (out Renewal, err error) {
	err = db.Write(ctx, func(tx Tx) (err error) {
		out = Renewal{}
		if out.FailedSnapshots, err = tx.failPendingSnapshots(ctx); err != nil {
			return err
		}
		if err := tx.setFallbacks(ctx, haveSnapshots, &out); err != nil {
			return err
		}
		out.Hosts, err = tx.texts(ctx, `SELECT id FROM node WHERE body ->> '$.Net.Addr' <> ''
			UNION SELECT body ->> 'Head' FROM cluster WHERE body ->> 'Head' <> '' ORDER BY 1`)
		if err != nil {
			return err
		}
		return errors.Join(tx.PutSetting(ctx, isolatedSetting, strings.Join(out.Hosts, " ")),
			tx.PutSetting(ctx, restoredSetting, tx.Now().Format(time.RFC3339)))
	})
	return out, err
}

func (tx Tx) failPendingSnapshots(ctx context.Context) (ids []string, err error) {
	pending, err := tx.SnapshotsAtWork(ctx)
	for _, s := range pending {
		if err == nil {
			s.State, s.Why = cloud.SnapshotError, "the cloud was restored from a backup in which the snapshot was "+
				"still pending"
			ids, err = append(ids, s.ID), Snapshots.Put(ctx, tx, s)
		}
	}
	return ids, err
}

func (tx Tx) setFallbacks(ctx context.Context, haveSnapshots bool, out *Renewal) error {
	newest, _, err := tx.backupSnapshots(ctx)
	if err != nil {
		return err
	}
	all, err := Volumes.All(ctx, tx)
	if err != nil {
		return err
	}
	for _, v := range slices.DeleteFunc(all, func(v cloud.Volume) bool { return !holdsData(v) }) {
		s, ok := newest[v.ID]
		if !ok || !haveSnapshots {
			out.Unprotected = append(out.Unprotected, v.ID)
			continue
		}
		v.RestoreFrom, out.Fallbacks = s.ID, append(out.Fallbacks, s)
		if err := Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
	}
	return nil
}

// Restored reports whether the store was ever restored from a backup.
func (rx Rx) Restored(ctx context.Context) (bool, error) {
	at, err := rx.Setting(ctx, restoredSetting)
	return at != "", err
}

// RestoredAt returns when the store was last restored from a backup, or the zero time.
func (rx Rx) RestoredAt(ctx context.Context) (time.Time, error) {
	at, err := rx.Setting(ctx, restoredSetting)
	if at == "" {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, at)
}

// IsolatedFrom returns the hosts that have not connected since the store was restored. The
// front end must not contact them: it may be a rehearsal, and they may belong to the live cloud.
func (rx Rx) IsolatedFrom(ctx context.Context) ([]string, error) {
	hosts, err := rx.Setting(ctx, isolatedSetting)
	return strings.Fields(hosts), err
}

// EndIsolation allows the front end to contact a host, or all hosts for "".
func (tx Tx) EndIsolation(ctx context.Context, host string) error {
	hosts, err := tx.IsolatedFrom(ctx)
	if err != nil {
		return err
	}
	hosts = slices.DeleteFunc(hosts, func(name string) bool { return host == "" || name == host })
	return tx.PutSetting(ctx, isolatedSetting, strings.Join(hosts, " "))
}
