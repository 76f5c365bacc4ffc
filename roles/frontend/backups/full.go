package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/module/ec2"
)

// lastBackupSetting holds an admin.FullBackup. It is in the store so that the next leader knows it.
const lastBackupSetting = "last-full-backup"

// backupCallTime bounds the calls that a backup can do without, because the database may accept no writes.
const backupCallTime = 30 * time.Second

// BackUpFully is backup.MakeFull for both the command and the schedule. It reports a complete backup to the front end.
func BackUpFully(
	ctx context.Context, dir string, o backup.Options, front admin.Backups, blobs backup.BlobReader,
) (backup.Result, error) {
	began := time.Now()
	if !o.SkipVolumes {
		o.Volumes = backupVolumes{front}
	}
	out, err := backup.MakeFull(ctx, dir, o, blobs, began)
	if err != nil {
		return out, err
	}
	ctx, cancel := context.WithTimeout(ctx, backupCallTime)
	defer cancel()
	made := admin.FullBackup{Made: began.UTC(), Path: out.Path, Volumes: !o.SkipVolumes,
		KeyCopied: backup.KeyCopyConfirmed(dir)}
	if err := front.RecordFullBackup(ctx, made); err != nil {
		out.Notes = append(out.Notes, "eucad doctor and the console will not show this backup: "+err.Error())
	}
	return out, nil
}

type backupVolumes struct{ front admin.Backups }

// Snapshot implements backup.Volumes.
func (v backupVolumes) Snapshot(ctx context.Context, progress func(done, total int64)) (backup.Snapshots, error) {
	report, err := v.front.SnapshotVolumes(ctx, progress)
	return backup.Snapshots{Completed: report.Completed, Failures: report.Failures, Notes: report.Notes}, err
}

// Release implements backup.Volumes.
func (v backupVolumes) Release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backupCallTime)
	defer cancel()
	_ = v.front.ReleaseSnapshots(ctx) // the hold expires otherwise
}

// RecordFullBackup implements admin.Backups.
func (b *Backups) RecordFullBackup(ctx context.Context, made admin.FullBackup) error {
	var omitted bool
	err := b.DB.Read(ctx, func(rx store.Rx) error {
		var last admin.FullBackup
		_ = readBackupSetting(ctx, rx, lastBackupSetting, &last) // this write repairs it
		made.KeyCopied = made.KeyCopied || last.KeyCopied        // it may have been confirmed on another front end
		groups, err := ec2.VolumeGroups(ctx, rx)
		omitted = len(groups) > 0 && !made.Volumes
		return err
	})
	if err != nil || omitted {
		return err
	}
	return saveBackupSetting(ctx, b.DB, lastBackupSetting, made)
}

// RecordVerdict implements admin.Backups.
func (b *Backups) RecordVerdict(ctx context.Context, v admin.BackupVerdict) error {
	return updateLastBackup(ctx, b.DB, v.Path, func(last *admin.FullBackup) {
		last.Damage, last.Missing = v.Damage, false
	})
}

// updateLastBackup changes the record of the last full backup, if that is still the one at path.
func updateLastBackup(ctx context.Context, db *store.DB, path string, change func(*admin.FullBackup)) error {
	return db.Write(ctx, func(tx store.Tx) error {
		var last admin.FullBackup
		if err := readBackupSetting(ctx, tx.Rx, lastBackupSetting, &last); err != nil || last.Path != path {
			return err
		}
		change(&last)
		return writeBackupSetting(ctx, tx, lastBackupSetting, last)
	})
}

// Last reports the last full backup as overdue after two intervals, or if a wrong clock has hidden its age.
func (b *Backups) Last(ctx context.Context) (admin.LastBackup, error) {
	last := admin.LastBackup{Automatic: b.Config.FullBackup.To != ""}
	if err := loadBackupSetting(ctx, b.DB, lastBackupSetting, &last.FullBackup); err != nil || last.Made.IsZero() {
		return last, err
	}
	if !last.KeyCopied && !backup.KeyCopyConfirmed(b.Config.Dir) {
		last.KeyAdvice = "on the leading front end, " + backup.KeyAdvice
	}
	last.Overdue = time.Since(last.Made) > 2*b.Config.FullBackup.Every || backup.InFuture(last.Made, time.Now())
	return last, nil
}

// loadBackupSetting leaves v unchanged if the setting is absent.
func loadBackupSetting(ctx context.Context, db *store.DB, key string, v any) error {
	return db.Read(ctx, func(rx store.Rx) error { return readBackupSetting(ctx, rx, key, v) })
}

func saveBackupSetting(ctx context.Context, db *store.DB, key string, v any) error {
	return db.Write(ctx, func(tx store.Tx) error { return writeBackupSetting(ctx, tx, key, v) })
}

func readBackupSetting(ctx context.Context, rx store.Rx, key string, v any) error {
	text, err := rx.Setting(ctx, key)
	if err = cmp.Or(err, json.Unmarshal([]byte(cmp.Or(text, "null")), v)); err != nil {
		return fmt.Errorf("setting %s: %w", key, err)
	}
	return nil
}

func writeBackupSetting(ctx context.Context, tx store.Tx, key string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, key, string(text))
}
