package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/api/rds/engine"
)

// stagedFile, in the data directory, says that Replay has put its log in place, and must not do so again: the server
// may have written after it. It has the server's ID, the time, and the position of the last commit.
const stagedFile = "replay.staged"

// Replay implements engine.Engine. It leaves the engine running.
//
// With recovery_target_time, PostgreSQL would exit if no later commit follows. So Replay cuts the log itself, puts it
// where a standby looks for it, and promotes that standby, which unlike other ends of a recovery needs no checkpoint.
func (e *Engine) Replay(ctx context.Context, s engine.Settings, dir string, until time.Time) error {
	e.Kill()
	key := fmt.Sprintf("%s %d ", s.Server, until.UnixMicro())
	text, _ := os.ReadFile(e.data(stagedFile)) // usually there is none
	last, staged := strings.CutPrefix(string(text), key)
	if !staged {
		position, err := e.stage(ctx, dir, until)
		if err != nil {
			return fmt.Errorf("prepare the log for recovery: %w", err)
		}
		last = decimal(position)
		if err := e.host.WriteFile(e.data(stagedFile), strings.NewReader(key+last)); err != nil {
			return err
		}
	}
	s.Source = netip.AddrPort{}
	if err := e.start(ctx, s, e.isStandby()); err != nil {
		return err
	}
	// PostgreSQL takes a missing file or a damaged record for the end of the log.
	complete, err := e.holds(ctx, "pg_current_wal_flush_lsn() - '0/0' > "+decimal(number(last)))
	if err == nil && !complete {
		err = errors.New("recovery has ended early, because the log is damaged or does not continue the snapshot")
	}
	if err != nil {
		e.Kill()
	}
	return err
}

// stage adds the log up to a time to the snapshot's own, and returns the position of its last commit.
func (e *Engine) stage(ctx context.Context, dir string, until time.Time) (uint64, error) {
	names, err := listSegments(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return 0, err
	}
	end, last, err := findEnd(ctx, dir, names, until)
	if err != nil {
		return 0, err
	}
	if err := e.flush(); err != nil { // the files are about to replace some that are on the disk
		return 0, err
	}
	for _, name := range names {
		if start := segmentStart(name); start < end {
			if err := e.stageSegment(filepath.Join(dir, name), int64(min(end-start, segmentSize))); err != nil {
				return 0, err
			}
		}
	}
	return last, errors.Join(e.becomeStandby(), e.flush())
}

// findEnd returns where the last commit up to a time ends and begins, or 0 for both. Nothing after it may be replayed,
// because DROP DATABASE deletes files before its own commit.
func findEnd(ctx context.Context, dir string, names []string, until time.Time) (end, last uint64, err error) {
	var following []byte
	for _, name := range slices.Backward(names) {
		log, err := os.ReadFile(filepath.Join(dir, name))
		if err = errors.Join(err, ctx.Err()); err != nil {
			return 0, 0, err
		}
		for at, t := range commits(append(log, following...)) {
			if t.After(until) {
				break
			}
			last, end = segmentStart(name)+uint64(at.from), segmentStart(name)+uint64(at.to)
		}
		if following = log; last != 0 {
			break
		}
	}
	return end, last, nil
}

// stageSegment puts up to size bytes of a file into the log. If the snapshot has more of that file, the rest stays,
// because its data may depend on it.
func (e *Engine) stageSegment(from string, size int64) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	to := filepath.Join(e.LogDir(), filepath.Base(from))
	if size == segmentSize && info.Size() == segmentSize && os.Link(from, to+".new") == nil {
		// Renaming leaves both names if an earlier call has linked the same file.
		return errors.Join(source.Chown(e.host.UID, e.host.GID), os.Rename(to+".new", to), os.RemoveAll(to+".new"))
	}
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, io.LimitReader(source, size))
	return errors.Join(err, f.Truncate(segmentSize), f.Chown(e.host.UID, e.host.GID), f.Close())
}
