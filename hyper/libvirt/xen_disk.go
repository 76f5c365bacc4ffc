package libvirt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/attach"
)

// A domain's disks are served by its QEMU (qdisk). libxl can tell that of files only: not of NBD, of
// waiting for a server, of a pace or of a disk that grows. So libxl hears of no disks, and QEMU
// does by its options and its monitor. The host's kernel never looks into one.
//
// Each disk is a device, and a node for it, that have its id. Below is its source: the file or the
// server, behind a throttle. A disk grows by getting another source, which learns the new size.

// An object is what QEMU is told of something.
type object = map[string]any

func throttleID(d hyper.Disk) string { return "pace-" + d.ID }
func sourceID(d hyper.Disk) string   { return d.ID + "." + strconv.FormatInt(d.SizeBytes>>20, 36) }

func diskThrottle(m hyper.Machine, d hyper.Disk) object {
	return object{"qom-type": "throttle-group", "id": throttleID(d), "limits": diskLimits(m, d)}
}

func diskLimits(m hyper.Machine, d hyper.Disk) object {
	x := cmp.Or(pace(m.Shares, d), &libvirtxml.DomainDiskIOTune{})
	return object{
		"bps-total": x.TotalBytesSec, "bps-total-max": x.TotalBytesSecMax,
		"bps-total-max-length": max(x.TotalBytesSecMaxLength, 1),
		"iops-total":           x.TotalIopsSec, "iops-total-max": x.TotalIopsSecMax,
		"iops-total-max-length": max(x.TotalIopsSecMaxLength, 1),
	}
}

// diskSource names each layer and its format, so that nothing is guessed from what a guest may have written.
func diskSource(d hyper.Disk) object {
	file := func(path string) object { return object{"driver": "file", "filename": path} }
	from := file(d.Path)
	switch {
	case d.Epoch > 0:
		from = object{"driver": "nbd", "export": d.ID, "server": object{"type": "unix", "path": d.Path},
			"reconnect-delay": reconnectSeconds}
	case d.Base != "":
		from = object{"driver": "qcow2", "file": from,
			"backing": object{"driver": "qcow2", "read-only": true, "file": file(d.Base), "backing": nil}}
	case d.Format == "qcow2":
		from = object{"driver": "qcow2", "file": from, "backing": nil}
	}
	return object{"driver": "throttle", "node-name": sourceID(d), "throttle-group": throttleID(d), "discard": "unmap",
		"file": from}
}

func diskNode(d hyper.Disk) object {
	return object{"driver": "raw", "node-name": d.ID, "discard": "unmap", "file": sourceID(d)}
}

func diskDevice(d hyper.Disk) object {
	return object{"driver": "xen-disk", "id": d.ID, "vdev": "x" + d.Target, "drive": d.ID, "share-rw": true}
}

// diskOptions tell a QEMU that starts of m's disks.
func diskOptions(m hyper.Machine) (options []string) {
	add := func(option string, o object) {
		text, _ := json.Marshal(o) // of texts and numbers
		options = append(options, option, string(text))
	}
	for _, d := range m.Disks {
		add("-object", diskThrottle(m, d))
		add("-blockdev", diskSource(d))
		add("-blockdev", diskNode(d))
		add("-device", diskDevice(d))
	}
	return options
}

// The parts of disks that a QEMU has, by their ids.
type parts struct{ devices, nodes, throttles map[string]bool }

func partsOf(ctx context.Context, qemu monitor) (parts, error) {
	var errs []error
	list := func(what string, args object, prefix string) map[string]bool {
		var all []struct {
			Name string `json:"name"`
			Node string `json:"node-name"`
		}
		errs = append(errs, qemu(ctx, what, args, &all))
		have := map[string]bool{}
		for _, o := range all {
			if id := o.Name + o.Node; strings.HasPrefix(id, prefix) {
				have[id] = true
			}
		}
		return have
	}
	p := parts{
		devices:   list("qom-list", object{"path": "/machine/peripheral"}, "vol-"),
		nodes:     list("query-named-block-nodes", object{"flat": true}, "vol-"),
		throttles: list("qom-list", object{"path": "/objects"}, "pace-"),
	}
	return p, cmp.Or(errs...)
}

// setDisks gives a running domain the disks that m has, and takes the others away: those
// first, for their names may be needed. What the record says may have been interrupted, so QEMU is asked.
func (x *Xen) setDisks(ctx context.Context, r record, m hyper.Machine) error {
	qemu := x.monitor(m.ID)
	have, err := detachOthers(ctx, qemu, m.Disks)
	if err != nil && !errors.Is(err, errHoldsDisk) {
		return fmt.Errorf("disks of machine %s: %w", m.ID, err)
	}
	held := err
	err = nil
	do := func(needed bool, what string, args object) {
		if needed && err == nil {
			err = qemu(ctx, what, args, nil)
		}
	}
	for _, d := range m.Disks {
		changed := have.nodes[d.ID] && !slices.ContainsFunc(r.machine.Machine.Disks, func(was hyper.Disk) bool {
			was.MustExist = d.MustExist // it only concerns a start
			return was == d
		})
		do(!have.throttles[throttleID(d)], "object-add", diskThrottle(m, d))
		do(!have.nodes[sourceID(d)], "blockdev-add", diskSource(d))
		do(!have.nodes[d.ID], "blockdev-add", diskNode(d))
		do(!have.devices[d.ID], "device_add", diskDevice(d))
		do(changed, "qom-set", object{"path": "/objects/" + throttleID(d), "property": "limits", "value": diskLimits(m, d)})
		do(changed, "blockdev-reopen", object{"options": []object{diskNode(d)}})
		do(changed, "block_resize", object{"node-name": d.ID, "size": d.SizeBytes})
		delete(have.throttles, throttleID(d))
		delete(have.nodes, sourceID(d))
		delete(have.nodes, d.ID)
	}
	err = cmp.Or(err, held)
	for _, id := range slices.Sorted(maps.Keys(have.nodes)) { // a node comes before its source
		do(true, "blockdev-del", object{"node-name": id})
	}
	for id := range have.throttles {
		do(true, "object-del", object{"id": id})
	}
	if err != nil {
		return fmt.Errorf("disks of machine %s: %w", m.ID, err)
	}
	r.machine.Machine.Disks = m.Disks
	return x.keepMachine(r)
}

// letGoWait is how long a guest is waited for that was asked to let go of a disk.
const letGoWait = 5 * time.Second

// detachOthers asks a guest to let go of all disks but those to keep, and returns what its QEMU has then.
func detachOthers(ctx context.Context, qemu monitor, keep []hyper.Disk) (parts, error) {
	for end := time.Now().Add(letGoWait); ; {
		have, err := partsOf(ctx, qemu)
		others := maps.Clone(have.devices)
		for _, d := range keep {
			delete(others, d.ID)
		}
		if err != nil || len(others) == 0 {
			return have, err
		}
		for id := range others {
			err = errors.Join(err, qemu(ctx, "device_del", object{"id": id}, nil)) // it may just have gone
		}
		if time.Now().After(end) {
			return have, errors.Join(errHoldsDisk, err)
		}
		if err := sleep(ctx, minBackoff); err != nil {
			return have, err
		}
	}
}

// runFile returns the path of a file that is there for as long as the QEMU of a machine is.
func (x *Xen) runFile(id, kind string) string { return filepath.Join(x.sockets, id+"."+kind) }

// emulatorOptions have the QEMU of a machine be found, also by our successors.
func (x *Xen) emulatorOptions(id string) []string {
	return []string{"-pidfile", x.runFile(id, "pid"),
		"-qmp", "unix:" + quoted(x.runFile(id, "qmp")) + ",server=on,wait=off"}
}

func (x *Xen) monitor(id string) monitor { return monitorAt(x.runFile(id, "qmp")) }

// emulator returns the process id of a machine's QEMU: 0 when it has none, -1 when that can't be told.
// QEMU holds a lock on its file, which no later process of that number does.
func (x *Xen) emulator(id string) int {
	f, err := os.Open(x.runFile(id, "pid"))
	if errors.Is(err, os.ErrNotExist) {
		return 0
	}
	if err != nil {
		return -1
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) != nil {
		return -1
	}
	if lock.Type == unix.F_UNLCK {
		return 0
	}
	return cmp.Or(int(lock.Pid), -1)
}

// emulatorGrace is how long a QEMU may take to end, before it is killed.
const emulatorGrace = 10 * time.Second

// clearAway ends what is left of a machine that has no domain. libxl does not wait for its QEMU,
// which has the disks open.
func (x *Xen) clearAway(ctx context.Context, id string) error {
	x.untend(id)
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	begun := time.Now()
	for pid := x.emulator(id); pid != 0; pid = x.emulator(id) {
		if pid > 0 && time.Since(begun) > emulatorGrace {
			_ = unix.Kill(pid, unix.SIGKILL) // it may just have ended
		}
		if err := sleep(ctx, minBackoff); err != nil {
			return fmt.Errorf("the QEMU of machine %s does not exit: %w", id, err)
		}
	}
	for _, kind := range []string{"pid", "qmp", attach.Serial, attach.Screen} {
		os.Remove(x.runFile(id, kind)) // one that was killed leaves them
	}
	return nil
}
