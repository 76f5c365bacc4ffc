package host

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/hyper/libvirt"
	"eucad/net/linux"
	"eucad/roles/config"
	"eucad/store/cloud"
)

// doctorSharing reports how eucad affects the host's other work.
func doctorSharing(ctx context.Context, c config.Config) (found []admin.Finding) {
	if c.Hypervisor == "sim" || os.Geteuid() != 0 {
		return nil
	}
	m, _ := mountOf(c.Dir) // other checks report an unusable directory
	if err := sqliteProblem(m); err != nil && hasSQLiteStore(c.Dir) {
		found = append(found, admin.Finding{What: "storage: " + err.Error() + "; a new cloud would refuse to start there",
			Fix: sqliteFix})
	}
	if slices.Equal(c.Roles, []string{"frontend"}) {
		return found
	}
	s, err := loadSharing(c.Dir)
	if err != nil {
		return append(found, admin.Finding{What: err.Error()})
	}
	if status, err := linux.ReadRouting(filepath.Join(c.Dir, sysctlsFile)); err != nil {
		found = append(found, admin.Finding{Skipped: true, What: "routing: " + err.Error()})
	} else {
		found = append(found, routingFinding(s.routing(), status))
	}
	if slices.Equal(c.Roles, []string{"cluster"}) {
		return found
	}
	if s.DedicatedCPUs || s.HugePageMiB > 0 { // only the running node can measure these; see noteCPUOptions
		return append(found, admin.Finding{OK: true,
			What: "capacity: --dedicated-cpus or --huge-pages decides what guests get; see eucad node list"})
	}
	whole, reservedMiB, err := measureHost(ctx, c)
	if err != nil {
		return append(found, admin.Finding{Skipped: true, What: "capacity: " + err.Error()})
	}
	return append(found, capacityFinding(s, whole, reservedMiB))
}

func routingFinding(mode linux.Routing, status linux.RoutingStatus) admin.Finding {
	const routes = "routing: this host routes between its own networks"
	switch {
	case mode == linux.RoutingOn:
		return admin.Finding{OK: true, What: routes + " (--host-routing on)"}
	case !status.Guarded && (status.ForGuests || len(status.Inherited) > 0 ||
		mode == linux.RoutingOff && len(status.Global) > 0):
		return admin.Finding{What: routes + ", because eucad's nftables rules are missing",
			Fix: "start eucad, which restores them"}
	case mode == linux.RoutingAuto && len(status.Global) > 0:
		return admin.Finding{OK: true, Note: true,
			What: routes + " unless its firewall prevents that, because of " + strings.Join(status.Global, " and "),
			Fix: "if that is unwanted, run " + stopRouting(status) +
				"; if Docker or libvirt needs it, run eucad setup --host-routing off instead"}
	case mode == linux.RoutingAuto && len(status.Inherited) > 0:
		return admin.Finding{OK: true, Note: true,
			What: "routing: this host has stopped routing between its own networks, as an earlier release of eucad made it do",
			Fix:  "if other machines need that, run eucad setup --host-routing on"}
	}
	return admin.Finding{OK: true, What: "routing: eucad adds none between this host's own networks"}
}

func stopRouting(status linux.RoutingStatus) string {
	return "sysctl -w " + strings.Join(status.Global, "=0 ") + "=0"
}

func measureHost(ctx context.Context, c config.Config) (whole cloud.Capacity, reservedMiB int, err error) {
	scratch, err := os.MkdirTemp("", "eucad-doctor")
	if err != nil {
		return whole, 0, err
	}
	defer os.RemoveAll(scratch)
	d, err := libvirt.Open(libvirt.Options{Dir: scratch, Socket: c.Libvirt, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return whole, 0, err
	}
	defer d.Close()
	has, err := d.Host(ctx)
	if err == nil {
		reservedMiB, err = d.ReservedMiB(ctx)
	}
	return withoutMemoryDisk(c, capacity(has)), reservedMiB, err
}

func capacityFinding(s sharing, whole cloud.Capacity, reservedMiB int) admin.Finding {
	offered := s.limit(whole, reservedMiB)
	f := admin.Finding{OK: true,
		What: fmt.Sprintf("capacity: guests get %d of %d CPUs and %d MiB", offered.CPUs, whole.CPUs, offered.MemoryMiB)}
	if reservedMiB > 0 {
		f.What += fmt.Sprintf("; huge pages and other libvirt domains hold %d MiB", reservedMiB)
	}
	if s.Memory.IsLimit() && offered.MemoryMiB < int(s.Memory) {
		f.Note, f.Fix = true, fmt.Sprintf("lower --node-memory: this host cannot spare %d MiB", s.Memory)
	}
	return f
}
