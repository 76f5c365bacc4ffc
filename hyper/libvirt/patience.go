package libvirt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
	"eucad/store/base/crash"
)

// Of itself QEMU fails requests at once when a volume server goes away; libvirt before 9.2
// does not tell it otherwise, whatever the domain says (reconnect). So a disk gets another
// connection here, that is patient, under the name of the first: it is all the same to libvirt.
//
// Until then the connection ends with the eucad that made it. So a guest starts paused, and one
// that an eucad leaves so which dies is started anew; see halfStarted. A disk that is
// attached counts, in our records, when it is patient; see setDisks.

// wake has a machine that was started paused go on, once its disks are patient.
func (d *Driver) wake(ctx context.Context, m hyper.Machine, dom golibvirt.Domain) error {
	if err := d.bePatient(ctx, dom, m.Disks...); err != nil {
		return fmt.Errorf("start machine %s: %w", m.ID, err)
	}
	return d.signal(ctx, m.ID, "wake", func(l *golibvirt.Libvirt) error { return l.DomainResume(dom) })
}

// halfStarted reports whether an eucad that died has left a machine paused, which has not run yet.
func (d *Driver) halfStarted(ctx context.Context, id string, dom golibvirt.Domain) (half bool, err error) {
	if r := d.record(id); r.state.alive() || r.machine.Machine.UUID == "" || !onNetwork(r.machine.Machine) {
		return false, nil
	}
	err = d.signal(ctx, id, "inspect", func(l *golibvirt.Libvirt) error {
		state, _, err := l.DomainGetState(dom, 0)
		half = golibvirt.DomainState(state) == golibvirt.DomainPaused
		return err
	})
	return half, err
}

// endHalf ends a machine that was left half started, and reports whether it was: then all is as
// before its start. One that is being started just now is waited for.
func (d *Driver) endHalf(ctx context.Context, id string, dom golibvirt.Domain) (bool, error) {
	if pinning, err := d.isPinning(ctx, id, dom); err != nil || pinning { // too long to wait for
		return pinning, err
	}
	if half, err := d.halfStarted(ctx, id, dom); err != nil || !half {
		return false, err
	}
	unlock, err := d.locks.lock(ctx, id)
	if err != nil {
		return false, err
	}
	defer unlock()
	half, err := d.halfStarted(ctx, id, dom)
	if err == nil && half {
		err = d.cut(ctx, id, dom)
	}
	return half, err
}

// letGo has QEMU know that connections to volume servers have ended which went away. Else it would
// wait for these when it is to end, until libvirt kills it ten seconds later.
func (d *machines) letGo(ctx context.Context, id string, qemu monitor) {
	if !onNetwork(d.record(id).machine.Machine) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, letGoTime)
	defer cancel()
	type instance struct {
		Type string `json:"type"`
		Node string `json:"node-name,omitempty"`
	}
	var all []instance
	err := qemu(ctx, "query-yank", nil, &all)
	all = slices.DeleteFunc(all, func(i instance) bool { return i.Type != "block-node" })
	if err == nil && len(all) > 0 {
		err = qemu(ctx, "yank", map[string]any{"instances": all}, nil)
	}
	if err != nil {
		d.log.Debug("QEMU may wait for volume servers before it exits", "instance", id, "err", err)
	}
}

const letGoTime = 2 * time.Second

// onNetwork reports whether a machine has disks of volume servers.
func onNetwork(m hyper.Machine) bool {
	return slices.ContainsFunc(m.Disks, func(disk hyper.Disk) bool { return disk.Epoch != 0 })
}

// bePatient has QEMU wait for the volume servers of disks when they go away for a while, and
// not tell the guest of errors.
func (d *Driver) bePatient(ctx context.Context, dom golibvirt.Domain, disks ...hyper.Disk) error {
	have, err := d.patient(ctx, dom)
	for _, disk := range disks {
		if is, there := have[disk.ID]; !there || is || err != nil {
			continue
		}
		if err = d.reconnect(ctx, dom, disk); err != nil {
			err = fmt.Errorf("disk %s: %w", disk.ID, err)
		}
	}
	return err
}

// patient returns which disks of volume servers a domain has, and whether libvirt has told
// QEMU to wait for these.
func (d *Driver) patient(ctx context.Context, dom golibvirt.Domain) (map[string]bool, error) {
	all, err := d.disks(ctx, dom)
	out := map[string]bool{}
	for id, x := range all {
		if x.Source != nil && x.Source.Network != nil {
			out[id] = x.Source.Network.Reconnect != nil
		}
	}
	return out, err
}

// A node is a block device of QEMU's: a layer of a disk.
type node struct {
	Name string `json:"node-name"`
	Kind string `json:"drv"`
	File string `json:"file"`
}

// reconnect gives a disk a new connection, which waits for its server and knows the disk's
// current size.
func (d *Driver) reconnect(ctx context.Context, dom golibvirt.Domain, disk hyper.Disk) error {
	var nodes []node
	if err := d.monitor(ctx, dom, "query-named-block-nodes", map[string]any{"flat": true}, &nodes); err != nil {
		return err
	}
	const spare = "eucad-"
	has := map[string]bool{}
	name := "" // that libvirt's nodes of the disk begin with
	for _, n := range nodes {
		if has[n.Name] = true; n.Kind == "nbd" && strings.Contains(n.File, disk.ID) {
			name = strings.TrimSuffix(strings.TrimPrefix(n.Name, spare), "-storage")
		}
	}
	if name == "" {
		return errors.New("QEMU has no such disk")
	}
	format, storage, ours := name+"-format", name+"-storage", spare+name // takes its place meanwhile
	readOnly := disk.Drive == hyper.CDROM
	connect := func(name string) error {
		return d.monitor(ctx, dom, "blockdev-add", map[string]any{"driver": "nbd", "node-name": name, "export": disk.ID,
			"server":          map[string]string{"type": "unix", "path": disk.Path},
			"reconnect-delay": reconnectSeconds, "discard": "unmap", "read-only": readOnly}, nil)
	}
	use := func(name string) error {
		if !has[format] { // libvirt leaves it out for raw disks from QEMU 9.0 on
			return d.setDrive(ctx, dom, disk, name)
		}
		return d.monitor(ctx, dom, "blockdev-reopen", map[string]any{"options": []any{map[string]any{"driver": "raw",
			"node-name": format, "read-only": readOnly, "discard": "unmap", "file": name}}}, nil)
	}
	drop := func(name string) error {
		return d.monitor(ctx, dom, "blockdev-del", map[string]any{"node-name": name}, nil)
	}
	crash.Before("reconnect", disk.ID)
	for _, step := range []struct {
		needed bool // an eucad that died may have done it
		do     func(string) error
		name   string
	}{{!has[ours], connect, ours}, {true, use, ours}, {has[storage], drop, storage}, {true, connect, storage},
		{true, use, storage}, {true, drop, ours}} {
		if !step.needed {
			continue
		}
		if err := step.do(step.name); err != nil {
			return err
		}
		crash.After("a step of reconnect", disk.ID)
	}
	return nil
}

// setDrive makes the guest's device for a disk use another block node.
func (d *Driver) setDrive(ctx context.Context, dom golibvirt.Domain, disk hyper.Disk, node string) error {
	have, err := d.disks(ctx, dom)
	if err != nil {
		return err
	}
	x := have[disk.ID]
	if x == nil || x.Alias == nil {
		return errors.New("libvirt has no such disk")
	}
	device := "/machine/peripheral/" + x.Alias.Name
	if disk.Drive == hyper.Virtio {
		device += "/virtio-backend"
	}
	return d.inDeviceThread(ctx, dom, node, func() error {
		return d.monitor(ctx, dom, "qom-set", map[string]any{"path": device, "property": "drive", "value": node}, nil)
	})
}

// monitor has QEMU do what libvirt has no word for.
func (d *Driver) monitor(ctx context.Context, dom golibvirt.Domain, what string, args map[string]any, out any) error {
	text, err := json.Marshal(qmpOrder{what, args})
	if err != nil {
		return err
	}
	var answer string
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		answer, err = l.QEMUDomainMonitorCommand(dom, string(text), 0)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	var a qmpAnswer
	if err := json.Unmarshal([]byte(answer), &a); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return a.read(what, out)
}
