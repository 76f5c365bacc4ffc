package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/module/deletion"
	"eucad/store/schema"
	"eucad/store/traffic"
)

// A RestoredTraffic says what a restore did with the messages or the telemetry database. If it is neither kept nor in
// the backup, it starts empty.
//
// A restore keeps the cloud's own database if that is sound and not older than the backup's. Going back would lose
// acknowledged messages, and deliver deleted ones again.
type RestoredTraffic struct {
	Name     traffic.Name
	InBackup bool
	Kept     bool
	SetAside error // why the one that was there is not kept
	Damaged  bool  // that is why, so a repair may recover its data

	Refilled []string // see refillTraffic
}

// planTraffic leaves in tmp the traffic databases that the cloud should get, except those that stay in dir.
func (out *Restored) planTraffic(ctx context.Context, dir, tmp, former string, o RestoreOptions) error {
	for _, l := range schema.Traffic() {
		done, staged := RestoredTraffic{Name: l.Name}, filepath.Join(tmp, l.Name.File())
		saved, err := l.Verify(tmp)
		if done.InBackup = there(staged); done.InBackup && err != nil {
			return fmt.Errorf("read %s of the backup: %w", l.Name.Title(), err)
		}
		own := firstWith(l.Name.File(), o.current, former, dir)
		if other, earlier := otherCloud(dir, tmp, o.others); other && !onlyKeyIsForeign(l, own, dir, tmp) {
			if own != "" {
				done.SetAside = traffic.ErrForeign
			}
			own = firstWith(l.Name.File(), earlier...)
		}
		if own != "" {
			if done.SetAside = l.VerifyCloud(own, cloudID(tmp)); done.SetAside == nil {
				done.Damaged, done.SetAside = whyNotKept(l, own, done.InBackup, saved)
			}
			done.Kept = done.SetAside == nil
		}
		switch err = nil; {
		case done.Kept:
			if done.InBackup {
				err = rename{staged, filepath.Join(tmp, savedDir, l.Name.File())}.do()
			}
			if err == nil && (own != dir || o.Import != nil) {
				err = errors.Join(l.Copy(own, tmp), syncFile(staged))
			}
		case done.InBackup:
		case done.SetAside != nil || wasCreated(ctx, tmp, l.Name) || wasCreated(ctx, o.current, l.Name):
			err = l.Create(tmp)
		default: // it was never used
			continue
		}
		if err != nil {
			return fmt.Errorf("prepare %s: %w", l.Name.Title(), err)
		}
		out.Traffic = append(out.Traffic, done)
	}
	return nil
}

// whyNotKept judges the cloud's own database in dir. saved is the last write of the backup's.
func whyNotKept(l traffic.Layout, dir string, inBackup bool, saved int64) (damaged bool, _ error) {
	switch written, err := l.Verify(dir); {
	case err != nil || !inBackup:
		return traffic.Repairable(err), err
	case written < saved:
		return false, errors.New("it is older than the backup's")
	case deletion.IsRehearsal(filepath.Join(dir, StoreFile)):
		return false, errors.New("it is from an earlier restore without --take-over")
	}
	return false, nil
}

// onlyKeyIsForeign reports whether the database in own records the cloud of the backup in tmp, despite dir's key.
func onlyKeyIsForeign(l traffic.Layout, own, dir, tmp string) bool {
	return own != "" && l.VerifyCloud(own, cloudID(dir)) != nil && l.VerifyCloud(own, cloudID(tmp)) == nil
}

// otherCloud reports whether dir holds another cloud than the backup in tmp. A key that is lost or truncated says
// nothing. earlier has the directory where the backup's cloud was set aside, if a mistaken restore has replaced it.
func otherCloud(dir, tmp string, stores []string) (other bool, earlier []string) {
	key := func(dir string) []byte {
		b, _ := os.ReadFile(filepath.Join(dir, StoreFile+store.KeySuffix))
		return b
	}
	if own := key(dir); len(own) != len(key(tmp)) || bytes.Equal(own, key(tmp)) {
		return false, nil
	}
	for _, name := range stores {
		if at := filepath.Dir(name); bytes.Equal(key(at), key(tmp)) {
			return true, []string{at}
		}
	}
	return true, nil
}

// firstWith returns the first directory that has a file, or "".
func firstWith(file string, dirs ...string) string {
	for _, dir := range dirs {
		if there(filepath.Join(dir, file)) {
			return dir
		}
	}
	return ""
}
