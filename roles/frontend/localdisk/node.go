package localdisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"

	"eucad/hyper"
	"eucad/hyper/disk"
	"eucad/roles/node"
	"eucad/store/base/crash"
	"eucad/store/block"
)

// A Source is a node-local volume, and the volume that it is copied to.
type Source struct {
	Instance string `json:",omitempty"` // "": detached
	Disk     hyper.Disk
}

// A FileState says whether a node has the file of a volume.
type FileState string

const (
	present  FileState = "present"
	migrated FileState = "migrated" // an earlier migration has discarded it
	missing  FileState = "missing"
)

// A Node is the side of a migration that has the file. Its methods are idempotent.
type Node interface {
	// Stat looks for the file.
	Stat(ctx context.Context, s Source) (FileState, error)

	// Copy creates the volume on the server, fills and verifies it, and returns how many bytes it wrote.
	Copy(ctx context.Context, s Source) (int64, error)

	// Discard deletes the file of a volume whose migration is committed.
	Discard(ctx context.Context, volume string) error
}

// Local is the Node of this process.
type Local struct {
	Agent  *node.Agent
	Driver hyper.Driver
}

// Stat implements Node.
func (l Local) Stat(_ context.Context, s Source) (FileState, error) {
	_, discarded, err := l.Agent.LocalFile(s.Instance, s.Disk.ID)
	switch {
	case discarded:
		return migrated, nil
	case errors.Is(err, fs.ErrNotExist):
		return missing, nil
	}
	return present, err
}

// Discard implements Node.
func (l Local) Discard(_ context.Context, volume string) error {
	return l.Agent.DiscardLocalFile(volume)
}

// Copy implements Node.
func (l Local) Copy(ctx context.Context, s Source) (int64, error) {
	path, _, err := l.Agent.LocalFile(s.Instance, s.Disk.ID)
	if err != nil {
		return 0, err
	}
	before, err := l.statIdle(ctx, s.Instance, path)
	if err != nil {
		return 0, err
	}
	src, err := disk.OpenOverlay(path, s.Disk.Base)
	if err != nil {
		return 0, err
	}
	defer src.Close()
	if src.Size() > s.Disk.SizeBytes {
		return 0, fmt.Errorf("%s is a disk of %d bytes, but the volume has only %d", path, src.Size(), s.Disk.SizeBytes)
	}
	if err := l.Agent.Volumes().Make(ctx, s.Disk); err != nil {
		return 0, fmt.Errorf("create the volume on its server: %w", err)
	}
	crash.After("create migration target", s.Disk.ID)
	n, err := l.send(ctx, s.Disk, src)
	if err != nil {
		return 0, err
	}
	after, err := l.statIdle(ctx, s.Instance, path)
	if err == nil && !after.ModTime().Equal(before.ModTime()) {
		err = fmt.Errorf("%s changed during the copy", path)
	}
	return n, err
}

// statIdle describes a file that no guest has open. A restored store may be wrong about that.
func (l Local) statIdle(ctx context.Context, instance, path string) (fs.FileInfo, error) {
	guests, err := l.Driver.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, g := range guests {
		if g.ID == instance && (g.State == hyper.Running || g.State == hyper.Still) {
			return nil, fmt.Errorf("the guest of %s is running", instance)
		}
	}
	return os.Stat(path)
}

// send writes src to a volume over the connection that a guest would use.
func (l Local) send(ctx context.Context, d hyper.Disk, src *disk.Overlay) (int64, error) {
	ours, theirs := net.Pipe()
	defer context.AfterFunc(ctx, func() { ours.Close() })()
	served := make(chan error, 1)
	go func() {
		defer theirs.Close()
		served <- l.Agent.Volumes().Serve(ctx, theirs, d)
	}()
	n, err := block.CopyTo(ours, d.ID, src.Extents)
	ours.Close()
	if serr := <-served; err != nil {
		return 0, errors.Join(err, serr)
	}
	return n, nil
}

// Simulated is a Node of the simulator, whose volumes have no data.
type Simulated struct{}

// Stat implements Node.
func (Simulated) Stat(context.Context, Source) (FileState, error) { return present, nil }

// Copy implements Node.
func (Simulated) Copy(context.Context, Source) (int64, error) { return 0, nil }

// Discard implements Node.
func (Simulated) Discard(context.Context, string) error { return nil }
