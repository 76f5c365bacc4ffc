package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"eucad/roles/config"
	"eucad/store/backup"
)

var nfsLocalLocks = []string{"nolock", "local_lock=all", "local_lock=flock"}

// networkFileSystems has, by type, the mount options with which flock(2) excludes no other host.
var networkFileSystems = map[string][]string{
	"nfs": nfsLocalLocks, "nfs4": nfsLocalLocks,
	"lustre": {"localflock", "noflock"},
	"cifs":   {"nobrl"}, "smb3": {"nobrl"},
	"gfs2": {"localflocks"}, "ocfs2": {"localflocks"},

	"afs": nil, "beegfs": nil, "ceph": nil, "gpfs": nil, "panfs": nil, "wekafs": nil,
	"fuse.ceph-fuse": nil, "fuse.glusterfs": nil, "fuse.sshfs": nil,
}

// mountOf returns the file system that holds dir, or will once it is created. It returns the zero value for a local
// one whose files have other device numbers than its mount, such as Btrfs.
func mountOf(dir string) (mountinfo.Info, error) {
	var st unix.Stat_t
	err := unix.Stat(dir+"/.", &st) // the suffix triggers an automount
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return mountOf(parent)
	}
	var mounts []*mountinfo.Info
	if err == nil {
		mounts, err = mountinfo.GetMounts(nil)
	}
	if err != nil {
		return mountinfo.Info{}, fmt.Errorf("find the file system of %s: %w", dir, err)
	}
	for _, m := range mounts {
		if unix.Mkdev(uint32(m.Major), uint32(m.Minor)) == st.Dev {
			return *m, nil
		}
	}
	return mountinfo.Info{}, nil
}

// lockProblem returns an error if the mount's options keep its locks from other hosts.
func lockProblem(m mountinfo.Info) error {
	for option := range strings.SplitSeq(m.VFSOptions, ",") {
		if slices.Contains(networkFileSystems[m.FSType], option) {
			return fmt.Errorf("%s (%s) is mounted with %s, so two heads could write to the same volume", m.Mountpoint,
				m.FSType, option)
		}
	}
	return nil
}

// sqliteProblem returns an error for any network file system; see https://sqlite.org/wal.html.
func sqliteProblem(m mountinfo.Info) error {
	if _, remote := networkFileSystems[m.FSType]; remote {
		return fmt.Errorf("%s is a network file system (%s), on which SQLite can corrupt the cloud's databases",
			m.Mountpoint, m.FSType)
	}
	return nil
}

// checkPool refuses a directory of volumes whose locks are unsafe.
func checkPool(dir string) error {
	m, err := mountOf(dir)
	if problem := lockProblem(m); problem != nil {
		return fmt.Errorf("the volumes in %s: %w; mount it without that option (Lustre needs flock), or choose another "+
			"--volumes", dir, problem)
	}
	return err
}

const sqliteFix = "put --dir on a local disk, or keep the cloud in PostgreSQL"

func hasSQLiteStore(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, backup.StoreFile))
	return err == nil
}

// CheckNewStore refuses to create a real cloud's SQLite databases on a network file system. Existing ones still open,
// and Doctor reports them.
func CheckNewStore(c config.Config) error {
	if err := c.ResolveDatabase(); err != nil || c.Database != "" || c.Hypervisor == "sim" || hasSQLiteStore(c.Dir) {
		return err
	}
	m, err := mountOf(c.Dir)
	if problem := sqliteProblem(m); problem != nil {
		return fmt.Errorf("--dir %s: %w; %s", c.Dir, problem, sqliteFix)
	}
	return err
}
