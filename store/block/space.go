package block

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"eucad/store/base/file"
)

// Space returns the used and total bytes of the file system that holds the volumes; see DirSpace.
// For Ceph it returns errors.ErrUnsupported.
func (s *Server) Space(ctx context.Context) (used, total int64, err error) {
	if s.opt.Ceph != "" {
		return 0, 0, fmt.Errorf("the volumes are in Ceph, see ceph df: %w", errors.ErrUnsupported)
	}
	// statfs cannot be canceled, and hangs while an NFS server is down. Only one call may be stuck in it.
	select {
	case s.measuring <- struct{}{}:
	case <-ctx.Done():
		return 0, 0, ctx.Err()
	}
	var result struct {
		used, total int64
		err         error
	}
	done := make(chan struct{})
	go func() {
		result.used, result.total, result.err = DirSpace(s.opt.Dir)
		<-s.measuring
		close(done)
	}()
	select {
	case <-done:
		return result.used, result.total, result.err
	case <-ctx.Done():
		return 0, 0, ctx.Err()
	}
}

// DirSpace returns the used and total bytes of the file system of dir. The total leaves out reserved
// space, so that both are equal when guests are paused and uploads are refused.
func DirSpace(dir string) (used, total int64, err error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return 0, 0, fmt.Errorf("statfs %s: %w", dir, err)
	}
	used = int64(fs.Blocks-fs.Bfree) * int64(fs.Bsize)
	return used, used + file.Room(fs), nil
}
