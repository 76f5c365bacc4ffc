package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"eucad/hyper/libvirt"
	"eucad/hyper/selinux"
	"eucad/net/balancer/worker"
	"eucad/net/link"
	"eucad/net/linux"
	"eucad/net/mesh"
	"eucad/roles/config"
	"eucad/roles/node/lend"
	"eucad/roles/node/spill"
	"eucad/store/backup"
	"eucad/store/base/file"
)

// Purge takes everything of eucad's off this host, guests and their disks
// first. No eucad may run in c.Dir meanwhile.
func Purge(ctx context.Context, c config.Config) error {
	lock, err := file.LockStateDir(ctx, c.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	spareKey, err := backup.KeepSpareKey(c.Dir)
	if err != nil {
		return fmt.Errorf("%w; nothing was deleted; move that key to a safe place, and repeat the purge", err)
	}
	if spareKey != "" {
		slog.Warn("the key of the cloud's backups stays on this host; delete it once you have another copy, or need none",
			"directory", filepath.Dir(spareKey))
	}
	claim, err := claimHost(claimFile)
	if err != nil {
		return err
	}
	defer claim.Close()
	d, err := libvirt.Open(libvirt.Options{Dir: filepath.Join(c.Dir, "node"), Socket: c.Libvirt})
	if err != nil {
		return err
	}
	defer d.Close()
	all, err := d.List(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, m := range all {
		errs = append(errs, d.Remove(ctx, m.ID))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	err = errors.Join(
		worker.Remove(), removeKeepers(), spill.RemoveAll(), lend.HostGate().Disable(),
		d.RemoveSockets(all), removeNetwork(ctx, c),
		mesh.Remove(slog.Default()), link.RemoveRoutes(), os.Remove(claimFile),
	)
	if err != nil {
		return err
	}
	if os.RemoveAll(c.Dir) != nil {
		lock.Close() // NFS keeps a deleted file under another name while it is open
		err = os.RemoveAll(c.Dir)
	}
	if left, _ := os.ReadDir(c.Dir); err != nil && len(left) > 0 { // else it is where a disk is mounted
		return err
	}
	return selinux.Remove(ctx)
}

// removeNetwork warns if the host is left routing because of eucad, or routes again without it.
func removeNetwork(ctx context.Context, c config.Config) error {
	err := linux.Remove(ctx, linux.Options{PublicRange: c.PublicRange, PublicInterface: c.PublicInterface,
		SysctlFile: filepath.Join(c.Dir, sysctlsFile)})
	if err != nil {
		return err
	}
	status, err := linux.ReadRouting(filepath.Join(c.Dir, sysctlsFile))
	s, damaged := loadSharing(c.Dir)
	status.Global = append(status.Global, status.Inherited...)
	if len(status.Inherited) > 0 || len(status.Global) > 0 && (s.routing() == linux.RoutingOff || damaged != nil) {
		slog.Warn("this host routes between its own networks: forwarding stays on, because other programs may need it",
			"fix", stopRouting(status))
	}
	return err
}
