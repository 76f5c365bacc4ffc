package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"eucad/store/base/platform"
)

// The files in the data directory through which PostgreSQL is told its role, and tells its state.
const (
	standbyFile = "standby.signal"
	promoteFile = "promote"
	pidFile     = "postmaster.pid"
)

// Create implements engine.Engine.
func (e *Engine) Create(context.Context) error {
	if err := os.RemoveAll(e.data("")); err != nil { // what an interrupted call has left
		return err
	}
	if err := e.host.CopyTree(e.data(""), filepath.Join(e.host.Pack, "data")); err != nil {
		return fmt.Errorf("copy the pack's data directory: %w", err)
	}
	c, err := e.readControl()
	if err != nil {
		return err
	}
	segments, err := listSegments(e.LogDir())
	if err != nil {
		return err
	}
	if len(segments) != 1 {
		return fmt.Errorf("the pack has %d files of log, want 1", len(segments))
	}
	f, err := os.OpenFile(filepath.Join(e.LogDir(), segments[0]), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(c.renew(), systemIdentifierAt)
	return errors.Join(err, f.Truncate(segmentSize), f.Close(), e.writeControl(c), e.flush())
}

// Adopt implements engine.Engine.
func (e *Engine) Adopt(_ context.Context, replica bool) error {
	slots, err := os.ReadDir(e.data("pg_replslot"))
	if err != nil {
		return err
	}
	stale := []string{pidFile, promoteFile, standbyFile}
	for _, slot := range slots {
		stale = append(stale, "pg_replslot/"+slot.Name())
	}
	for _, name := range stale {
		if err := os.RemoveAll(e.data(name)); err != nil {
			return err
		}
	}
	if replica {
		if err := e.becomeStandby(); err != nil {
			return err
		}
	}
	return e.flush()
}

// becomeStandby makes the stopped server start as one.
func (e *Engine) becomeStandby() error {
	c, err := e.readControl()
	if err != nil {
		return err
	}
	c.forgetPromotion()
	if err := e.host.WriteFile(e.data(standbyFile), strings.NewReader("")); err != nil {
		return err
	}
	return e.writeControl(c)
}

// isStandby reports whether the data is that of a replica, or of a restore that has not ended.
func (e *Engine) isStandby() bool {
	_, err := os.Stat(e.data(standbyFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// flush puts the whole volume on its disk, which is much quicker than a flush of each file.
func (e *Engine) flush() error {
	dir, err := os.Open(e.host.Dir)
	if err != nil {
		return err
	}
	return errors.Join(platform.SyncFileSystem(dir), dir.Close())
}
