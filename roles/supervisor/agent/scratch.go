package agent

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"eucad/hyper/control"
)

const (
	scratchDir = "/mnt"
	mkfs       = "/usr/sbin/mkfs.ext4"

	maxTmpFiles = 200_000 // of about 1,300,000 on the disk
)

// formatScratch puts /var/task and /opt on the scratch disk. The disk is empty and dies with the guest, so it needs
// neither zeroing nor a journal.
func (s *sandbox) formatScratch() error {
	disk, err := findDisk(control.ScratchSerial)
	if err != nil {
		return err
	}
	err = s.run(nil, mkfs, "-qF", "-m0", "-O", "quota,project,sparse_super2,^has_journal,^resize_inode", "-E",
		"nodiscard,lazy_itable_init=1,num_backup_sb=0,quotatype=usrquota:prjquota", disk)
	if err != nil {
		return err
	}
	const options = "usrquota,prjquota,nobarrier,noinit_itable,no_prefetch_block_bitmaps"
	if err := mount(disk, scratchDir, "ext4", restricted|unix.MS_NOATIME, options); err != nil {
		return err
	}
	return errors.Join(os.Chmod(scratchDir, 0o700),
		os.Mkdir(scratchDir+"/task", 0o755), bind(scratchDir+"/task", "/var/task"),
		os.Mkdir(scratchDir+"/opt", 0o755), bind(scratchDir+"/opt", "/opt"))
}

// makeTmp makes a directory whose owner and project have the given ID.
func makeTmp(dir string, id int) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	const setAttributes, inheritProject = 0x401c5820, 0x200   // FS_IOC_FSSETXATTR and FS_XFLAG_PROJINHERIT
	attributes := [7]uint32{0: inheritProject, 3: uint32(id)} // struct fsxattr
	return errors.Join(ioctl(f, setAttributes, unsafe.Pointer(&attributes)), f.Chown(id, group))
}

// limitTmp sets two quotas. df shows the project's, but a file's owner can change its project.
func limitTmp(id, mib int) error {
	f, err := os.Open(scratchDir)
	if err != nil {
		return err
	}
	defer f.Close()
	const setQuota, userQuota, projectQuota, limitsValid = 0x800008 << 8, 0, 2, 5 // see quotactl(2)
	limits := [9]uint64{0: uint64(mib) << 10, 3: maxTmpFiles, 8: limitsValid}     // struct if_dqblk
	for _, kind := range []uintptr{userQuota, projectQuota} {
		_, _, errno := unix.Syscall6(unix.SYS_QUOTACTL_FD, f.Fd(), setQuota|kind, uintptr(id),
			uintptr(unsafe.Pointer(&limits)), 0, 0)
		if errno != 0 {
			return fmt.Errorf("limit /tmp: %w", errno)
		}
	}
	return nil
}
