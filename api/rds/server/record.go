package server

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
	"eucad/store/base/platform"
)

const (
	recordFile = "record.json"
	restoreDir = "restore"
)

// A record says what a volume holds. Snapshots have it too, so later releases must be able to read it.
type record struct {
	Database, Server string
	Epoch            uint64
	Primary          bool

	Creating  bool `json:",omitempty"` // the data is incomplete, and no client has seen it
	Replaying bool `json:",omitempty"` // restoreDir has all of the log

	Version string // the newest of the engine that has had the data
	Key     []byte // of the archived log

	// The engine has last started with these.
	Parameters map[string]string `json:",omitempty"`
	MemoryMiB  int
}

func readRecord(dir string) (r record, _ error) {
	text, err := os.ReadFile(filepath.Join(dir, recordFile))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return r, fmt.Errorf("read the volume's record: %w", err)
	}
	return r, nil
}

// supersedes reports whether the volume has seen a promotion that d does not know, as after a restore of the store.
func (r *record) supersedes(d *channel.Desired) bool {
	return r.Server == d.Server && (d.Epoch < r.Epoch || r.Primary && d.Role == channel.Replica)
}

func (s *Server) currentRecord() record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.record
}

// save stores the record. With flush, all that has been written before is on the disk first.
func (s *Server) save(r record, flush bool) error {
	if flush {
		if err := s.flushVolume(); err != nil {
			return err
		}
	}
	text, _ := json.Marshal(r) // all of its types can be encoded
	root := engine.Host{UID: os.Getuid(), GID: os.Getgid()}
	if err := root.WriteFile(filepath.Join(s.Dir, recordFile), bytes.NewReader(text)); err != nil {
		return err
	}
	s.update(func(*channel.Status) { s.record = r })
	return nil
}

func (s *Server) flushVolume() error {
	dir, err := os.Open(s.Dir)
	if err == nil {
		err = errors.Join(platform.SyncFileSystem(dir), dir.Close())
	}
	if err != nil {
		return fmt.Errorf("flush the volume: %w", err)
	}
	return nil
}

func newKey() []byte {
	key := make([]byte, 32)
	rand.Read(key)
	return key
}

// emptyDir makes an empty directory on the volume for the engine.
func (s *Server) emptyDir(name string) error {
	dir := filepath.Join(s.Dir, name)
	return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700), os.Chown(dir, s.UID, s.GID))
}

// prepare makes the volume that of the desired server: a new database, a replica or a restored copy.
func (s *Server) prepare(ctx context.Context, d *channel.Desired) error {
	r := s.currentRecord()
	if engine.CompareVersions(r.Version, s.Engine.Version()) > 0 {
		return fmt.Errorf("the data has been used by version %s, and the pack has only %s", r.Version, s.Engine.Version())
	}
	var err error
	switch {
	case r.Server == "" || r.Creating:
		err = s.create(ctx, d, r)
	case r.Server != d.Server:
		err = s.adopt(ctx, d, r)
	}
	if err != nil {
		return err
	}
	if r = s.currentRecord(); r.Replaying {
		if err := s.replay(ctx, d); err != nil {
			return err
		}
	}
	r = s.currentRecord()
	next := r
	next.Database, next.Epoch, next.Primary = d.DatabaseID, d.Epoch, d.Role == channel.Primary
	next.Version, next.Replaying = s.Engine.Version(), false
	if r.Database != d.DatabaseID {
		next.Key = newKey()
	} else if r.Epoch == next.Epoch && r.Primary == next.Primary && r.Version == next.Version && !r.Replaying {
		return nil
	}
	if err := s.save(next, r.Replaying); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(s.Dir, restoreDir))
}

func (s *Server) create(ctx context.Context, d *channel.Desired, r record) error {
	if files, _ := os.ReadDir(filepath.Join(s.Dir, engine.DataDir)); !d.New || len(files) > 0 && !r.Creating {
		return errors.New("the volume does not have this database's data")
	}
	r = record{Database: d.DatabaseID, Server: d.Server, Epoch: d.Epoch, Primary: true, Creating: true, Key: newKey(),
		Version: s.Engine.Version()}
	err := errors.Join(s.save(r, false), s.emptyDir(engine.DataDir), s.emptyDir(engine.LogsDir),
		s.emptyDir(engine.TempDir))
	if err != nil {
		return err
	}
	if err := s.Engine.Create(ctx); err != nil {
		return fmt.Errorf("create the database: %w", err)
	}
	r.Creating = false
	return s.save(r, true)
}

var errNeedsLog = errors.New("the front end has yet to send the log")

func (s *Server) adopt(ctx context.Context, d *channel.Desired, r record) error {
	s.mu.Lock()
	needsLog := !d.Until.IsZero() && !s.haveLog
	s.mu.Unlock()
	if needsLog {
		return errNeedsLog
	}
	if err := errors.Join(s.emptyDir(engine.LogsDir), s.emptyDir(engine.TempDir)); err != nil {
		return err
	}
	if err := s.Engine.Adopt(ctx, d.Role == channel.Replica); err != nil {
		return fmt.Errorf("prepare the copy: %w", err)
	}
	r.Server, r.Epoch, r.Primary, r.Replaying = d.Server, d.Epoch, d.Role == channel.Primary, !d.Until.IsZero()
	r.Version = s.Engine.Version()
	return s.save(r, true)
}

func (s *Server) replay(ctx context.Context, d *channel.Desired) error {
	return s.withParameters(ctx, d, func(settings engine.Settings) error {
		if err := s.Engine.Replay(ctx, settings, filepath.Join(s.Dir, restoreDir), d.Until); err != nil {
			s.Engine.Kill()
			return fmt.Errorf("replay the log: %w", err)
		}
		return nil
	})
}
