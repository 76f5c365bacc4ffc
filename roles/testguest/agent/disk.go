package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"eucad/roles/testguest"
)

// useDisk performs Write or Verify. It waits for the disk to appear, but never repeats failed I/O.
func useDisk(ctx context.Context, req testguest.Request) error {
	f, err := retry(ctx, func(context.Context) (*os.File, error) {
		disks, _ := filepath.Glob("/dev/*vd[a-z]") // vda on KVM, xvda on Xen
		if len(disks) <= req.Disk {
			return nil, errors.New("the volume did not appear in the guest")
		}
		return os.OpenFile(disks[req.Disk], os.O_RDWR|unix.O_DIRECT, 0) // the guest's cache must not answer
	})
	if err != nil {
		return err
	}
	defer f.Close()
	aligned, err := unix.Mmap(-1, 0, testguest.PatternSize, unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return err
	}
	defer unix.Munmap(aligned)
	if req.Op == testguest.Write {
		copy(aligned, testguest.Pattern(req.Text))
		_, err := f.WriteAt(aligned, 0)
		return errors.Join(err, f.Sync())
	}
	if _, err := f.ReadAt(aligned, 0); err != nil {
		return err
	}
	if !bytes.Equal(aligned, testguest.Pattern(req.Text)) {
		return fmt.Errorf("%s returned other bytes than were written", f.Name())
	}
	return nil
}
