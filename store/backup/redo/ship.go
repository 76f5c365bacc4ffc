package redo

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"eucad/store/sql/capture"
)

// A Shipper copies a log from its local directory to a target. It is for one goroutine.
type Shipper struct {
	Database string
	Dir      string
	Local    Place // the same as Dir
	Target   Place

	shipped capture.Checkpoint // zero if the target must be listed
}

// InStep reports whether Ship would only add a part to the file that it has last shipped.
func (s *Shipper) InStep(end capture.Checkpoint) bool { return s.shipped.File == end.File }

// Ship gives the target the log up to a writer's end.
func (s *Shipper) Ship(ctx context.Context, end capture.Checkpoint) (err error) {
	if end.File == "" {
		return nil
	}
	from := s.shipped.Size
	if !s.InStep(end) {
		from, err = s.catchUp(ctx, end.File)
	}
	if err == nil && from < end.Size {
		err = s.put(ctx, end.File, partName(end.File, from), from, end.Size)
	}
	if s.shipped = end; err != nil {
		s.shipped = capture.Checkpoint{}
	}
	return err
}

// catchUp ships the files before the open one as a whole, and returns how much the target has of that one.
func (s *Shipper) catchUp(ctx context.Context, open string) (has int64, _ error) {
	local, err := list(ctx, s.Local, s.Database)
	if err != nil {
		return 0, err
	}
	remote, err := list(ctx, s.Target, s.Database)
	if err != nil {
		return 0, err
	}
	there := map[string]*file{}
	for _, f := range remote {
		there[f.name] = f
	}
	for _, f := range local {
		if f.name < open {
			if err := s.finish(ctx, f, there[f.name]); err != nil {
				return 0, err
			}
		}
	}
	if f := there[open]; f != nil {
		has = f.size()
	}
	return has, nil
}

// finish replaces the target's parts of a file by the whole. It never replaces more by less.
func (s *Shipper) finish(ctx context.Context, local, remote *file) error {
	if remote != nil && remote.size() > local.size() {
		return nil
	}
	if remote == nil || !remote.isWhole() {
		if err := s.put(ctx, local.name, local.name, 0, local.size()); err != nil || remote == nil {
			return err
		}
	}
	for _, p := range remote.parts {
		if p.name != local.name {
			_ = s.Target.Remove(ctx, p.name) // backups need no permission to delete
		}
	}
	return nil
}

func (s *Shipper) put(ctx context.Context, file, as string, from, to int64) error {
	f, err := os.Open(filepath.Join(s.Dir, file))
	if err != nil {
		return err
	}
	defer f.Close()
	return s.Target.Put(ctx, as, to-from, io.NewSectionReader(f, from, to-from))
}
