package host

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"eucad/hyper"
	"eucad/hyper/libvirt"
	"eucad/net/link"
	"eucad/net/linux"
	"eucad/roles/config"
	"eucad/roles/loop"
	"eucad/store/base/clock"
	"eucad/store/base/file"
	"eucad/store/cloud"
)

// These files in the state directory describe this machine, so backups leave them out.
const (
	sharingFile = "node/sharing.json"
	sysctlsFile = "node/sysctls.json"
)

// sharing is how eucad shares this host with its other work. It is saved at each start, for doctor and purge.
type sharing struct {
	config.Sharing

	// Upgraded is set if the last start was of a release that may have made the host a router; see unrecordedForwarding.
	Upgraded bool `json:"upgraded,omitempty"`
}

// loadSharing returns the settings of the last start.
func loadSharing(dir string) (s sharing, err error) {
	name := filepath.Join(dir, sharingFile)
	saved, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		_, err := os.Stat(filepath.Join(dir, "node", "volumes")) // each start creates it, and no restore does
		return sharing{Upgraded: err == nil}, nil
	}
	if err == nil && json.Unmarshal(saved, &s) != nil {
		err = fmt.Errorf("%s is damaged; delete it", name)
	}
	return s, err
}

// openSharing returns the settings of this start. It must precede the creation of node/volumes.
func openSharing(c config.Config) (sharing, error) {
	s, err := loadSharing(c.Dir)
	if err != nil {
		return s, err
	}
	s.Sharing = c.Sharing
	if _, absent := os.Stat(filepath.Join(c.Dir, sharingFile)); absent != nil && !s.Upgraded {
		return s, s.save(c.Dir)
	}
	return s, nil // applySharing saves them, so that a full disk does not prevent a restart
}

func (s sharing) save(dir string) error {
	name := filepath.Join(dir, sharingFile)
	saved, _ := os.ReadFile(name)
	s.Upgraded = false // the network driver has recorded the forwarding by now
	data, err := json.Marshal(s)
	if err != nil || bytes.Equal(data, saved) {
		return err
	}
	return errors.Join(file.MakeDir(filepath.Dir(name), 0o711), file.Write(name, data))
}

func (s sharing) routing() linux.Routing { return cmp.Or(linux.Routing(s.Routing), linux.RoutingAuto) }

// offersReserved reports whether the node's capacity includes huge pages and other domains.
func (s sharing) offersReserved() bool { return s.Memory == config.MemoryAll }

// limit returns the part of the whole host that guests may have.
func (s sharing) limit(whole cloud.Capacity, reservedMiB int) cloud.Capacity {
	if len(s.CPUs) > 0 {
		whole.CPUs = min(whole.CPUs, len(s.CPUs))
	}
	if !s.offersReserved() {
		whole.MemoryMiB = max(whole.MemoryMiB-reservedMiB, 0)
	}
	if s.Memory.IsLimit() {
		whole.MemoryMiB = min(whole.MemoryMiB, int(s.Memory))
	}
	return whole
}

// checkPublicInterface leaves a missing interface to the network driver.
func checkPublicInterface(name string) error {
	if name == "" {
		return nil
	}
	d, ok, err := link.Find(name)
	if err != nil || !ok {
		return err
	}
	if err := d.CheckEthernet(); err != nil {
		return fmt.Errorf("--public-interface: %w; public addresses need ARP, so choose an Ethernet interface, or use "+
			"--public-routing head", err)
	}
	return nil
}

// offer returns the capacity that the node reports. Only one goroutine may call it.
func (h *host) offer(ctx context.Context, whole cloud.Capacity, has hyper.Host) cloud.Capacity {
	if d, ok := h.driver.(libvirt.Hypervisor); ok && !h.sharing.offersReserved() {
		ctx, cancel := context.WithTimeout(ctx, slowCall) // another program's stuck domain must not make the node look lost
		defer cancel()
		if mib, err := d.ReservedMiB(ctx); err == nil {
			h.reservedMiB = mib
		} else {
			slog.Warn("cannot measure the memory of the host's other work; using the last value", "err", err)
		}
	}
	h.noteCPUOptions(has)
	return h.sharing.exclusive(h.sharing.limit(whole, h.reservedMiB), has)
}

// applySharing saves the settings, and applies --node-cpus to the guests that already run. It retries until both
// succeed or ctx ends. With dedicated cores it goes on, so that other guests get back those that have become free.
func (h *host) applySharing(ctx context.Context) error {
	for again := true; again; {
		var unconfined error
		if d, ok := h.driver.(libvirt.Hypervisor); ok {
			unconfined = d.ConfineRunning(ctx)
		}
		if ctx.Err() != nil {
			break
		}
		h.troubles.Note("--node-cpus", unconfined, "check that libvirt runs, and that machine.slice may use these CPUs")
		unsaved := h.sharing.save(filepath.Dir(h.dir))
		h.troubles.Note(sharingFile, unsaved, "free disk space; until then, doctor describes earlier routing and capacity")
		again = (cmp.Or(unconfined, unsaved) != nil || h.sharing.DedicatedCPUs) &&
			loop.Pause(ctx, clock.System, loop.RetryMax)
	}
	return nil
}
