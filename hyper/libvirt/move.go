package libvirt

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/selinux"
	"eucad/store/base/crash"
	"eucad/store/base/file"
)

// A machine moves from QEMU to QEMU, by sockets of both hosts' own: neither of the libvirtds is
// told of the other, for whoever reaches a libvirtd has its host. So the one that
// comes is started by libvirt as any other is, paused, and QEMU told to wait for its state.

const (
	moveRate     = 10 << 30               // bytes a second: the network is the limit
	movePause    = 300 * time.Millisecond // that a guest may stand still for the rest of its memory
	pauseMost    = 2000 * time.Second     // the same, as QEMU bounds it
	moveLook     = 10 * time.Millisecond  // between looks whether QEMU has done what it was told
	moveTime     = 30 * time.Second       // for that
	chunkMost    = 4 << 20                // bytes
	chunkSize    = 256 << 10              // of a state
	stateSocket  = "state.tunnelmigrate." // see roles/node's sockets: AppArmor knows these names
	awaitsState  = "inmigrate"
	stateIsThere = "paused"
)

// A parcel goes before the state of a machine: both in chunks, of which an empty one is the
// last. What the guest has written to its console follows.
type parcel struct {
	Kind     string    // of hypervisor, and newerKind
	GuestCPU *guestCPU // nil from eucad 0.7.0
	Boot     uint64
	Domain   string // its XML
}

func writeChunk(w io.Writer, b []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(b)), uint32(len(b))), b...))
	return err
}

func readChunk(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > chunkMost {
		return nil, fmt.Errorf("a chunk of %d bytes is too large", n)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}

// Send writes the state of a machine; see hyper.Driver.
func (d *Driver) Send(ctx context.Context, id string, w io.Writer) error {
	return d.send(ctx, id, w, false)
}

func (d *Driver) send(ctx context.Context, id string, w io.Writer, pause bool) error {
	unlock, err := d.locks.lock(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	r := d.record(id)
	dom, running, err := d.find(ctx, id, r.machine.Machine.UUID)
	if err != nil {
		return err
	}
	if !running || r.state.State != hyper.Running {
		return fmt.Errorf("machine %s is not running", id)
	}
	if r.machine.Machine.Nested {
		return refuse("machine %s has nested virtualization, so its state cannot be saved", id)
	}
	if _, err := d.Thaw(ctx, id); err != nil {
		return err
	}
	if err := d.sendParcel(ctx, r, dom, w); err != nil {
		return fmt.Errorf("send machine %s: %w", id, err)
	}
	if pause { // not through libvirt, whose reason for the pause would keep resume from undoing it
		err = d.monitor(ctx, dom, "stop", nil, nil)
	}
	if err == nil {
		err = d.sendState(ctx, id, dom, w)
	}
	if err == nil {
		var said []byte
		if said, _, err = d.Console(ctx, id); err == nil {
			err = writeChunk(w, said)
		}
	}
	if err == nil {
		r.state.State = hyper.Still
		err = d.keepState(r)
	}
	if err != nil { // QEMU may think that all went well
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTime)
		defer cancel()
		return fmt.Errorf("send machine %s: %w", id, errors.Join(err, d.resume(ctx, id, dom)))
	}
	d.streams.End(id) // QEMU stays until the machine is removed
	return nil
}

func (d *Driver) sendParcel(ctx context.Context, r record, dom golibvirt.Domain, w io.Writer) error {
	kind, err := d.kind(ctx)
	if err != nil {
		return err
	}
	p := parcel{Kind: kind + newerKind, Boot: r.state.Boot}
	live, err := d.definition(ctx, dom)
	if err != nil {
		return err
	}
	if p.GuestCPU, err = d.cpuOf(ctx, dom, live); err != nil {
		return err
	}
	if live.CPU.Numa != nil {
		p.Kind = kind + numaKind + newerKind
	}
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		p.Domain, err = l.DomainGetXMLDesc(dom, golibvirt.DomainXMLInactive|golibvirt.DomainXMLSecure|
			golibvirt.DomainXMLMigratable)
		return err
	})
	if err != nil {
		return err
	}
	b, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return writeChunk(w, b)
}

// sendState has QEMU write the state of a machine. It stands still then.
func (d *Driver) sendState(ctx context.Context, id string, dom golibvirt.Domain, w io.Writer) error {
	qemu, err := d.qemuAccount(ctx)
	if err != nil {
		return err
	}
	if err := file.MakeDir(d.sockets, 0o711); err != nil {
		return err
	}
	path := filepath.Join(d.sockets, stateSocket+"dest."+id)
	os.Remove(path) // of an eucad that died
	l, err := selinux.Listen(path)
	if err != nil {
		return err
	}
	defer l.Close()
	if err := l.SetDeadline(time.Now().Add(moveTime)); err != nil {
		return err
	}
	if err := d.labelForGuest(ctx, dom, path); err != nil {
		return err
	}
	if err := errors.Join(os.Chmod(path, 0o600), os.Chown(path, int(qemu.uid), int(qemu.gid))); err != nil {
		return err
	}
	pause, err := d.downtime(ctx)
	if err != nil {
		return err
	}
	capabilities := []any{map[string]any{"capability": "auto-converge", "state": true}}
	for _, order := range []struct {
		what string
		args map[string]any
	}{
		{"migrate-set-capabilities", map[string]any{"capabilities": capabilities}},
		{"migrate-set-parameters", map[string]any{"max-bandwidth": moveRate, "downtime-limit": pause.Milliseconds()}},
		{"migrate", map[string]any{"uri": "unix:" + path}},
	} {
		if err := d.monitor(ctx, dom, order.what, order.args, nil); err != nil {
			return err
		}
	}
	crash.After("begin to send", id)
	defer context.AfterFunc(ctx, func() { l.Close() })()
	c, err := l.Accept()
	if err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	defer context.AfterFunc(ctx, func() { c.Close() })()
	for b := make([]byte, chunkSize); err == nil; {
		var n int
		if n, err = c.Read(b); n > 0 {
			err = errors.Join(err, writeChunk(w, b[:n]))
		}
	}
	c.Close() // if it is too early, QEMU goes on with the guest
	if ctx.Err() != nil || !errors.Is(err, io.EOF) {
		return errors.Join(context.Cause(ctx), err)
	}
	if err := writeChunk(w, nil); err != nil {
		return err
	}
	return await(ctx, func() (bool, error) {
		var now struct {
			Status string
			Error  string `json:"error-desc"`
		}
		err := d.monitor(ctx, dom, "query-migrate", nil, &now)
		if now.Status == "failed" || now.Status == "cancelled" {
			err = fmt.Errorf("QEMU aborted the migration: %s", now.Error)
		}
		return now.Status == "completed", err
	})
}

// downtime returns how little of a guest's memory must be left, in the time that it takes to send,
// before QEMU stops the guest for the rest.
//
// Each time that QEMU looks what is left, its emulation before 9.0 goes blind to writes to the pages
// that are in use (mended by its commit 03bfc2188f): the guest would go on with some old memory. So
// nothing may be sent between such a look and the stop.
func (d *Driver) downtime(ctx context.Context) (time.Duration, error) {
	if kind, err := d.kind(ctx); err != nil || kind != "qemu" {
		return d.pause, err
	}
	version, err := d.qemuVersion(ctx)
	switch major := version / 1_000_000; {
	case major < 8: // all is sent once, without a look, and then what has changed
		return 0, err
	case major < 9: // may look even then: the first look is the last
		return pauseMost, err
	}
	return d.pause, err
}

// await asks for something until it is so.
func await(ctx context.Context, so func() (bool, error)) error {
	for end := time.Now().Add(moveTime); ; {
		is, err := so()
		if is || err != nil {
			return err
		}
		if time.Now().After(end) {
			return errors.New("timed out waiting for QEMU")
		}
		if err := sleep(ctx, moveLook); err != nil {
			return err
		}
	}
}

// Receive makes a machine of what Send writes; see hyper.Driver.
func (d *Driver) Receive(ctx context.Context, m hyper.Machine, r io.Reader) error {
	return d.load(ctx, m, r, false)
}

// load is Receive. With newBoot the guest counts as m.Boot rather than as the boot that was sent.
func (d *Driver) load(ctx context.Context, m hyper.Machine, r io.Reader, newBoot bool) error {
	if err := m.Check(); err != nil {
		return err
	}
	unlock, err := d.locks.lock(ctx, m.ID)
	if err != nil {
		return err
	}
	defer unlock()
	dom, running, err := d.find(ctx, m.ID, m.UUID)
	if err == nil && running { // of an earlier try
		err = d.cut(ctx, m.ID, dom)
	}
	if err != nil {
		return err
	}
	if err := d.receive(ctx, m, r, newBoot); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTime)
		defer cancel()
		if dom, running, _ := d.find(ctx, m.ID, m.UUID); running {
			err = errors.Join(err, d.cut(ctx, m.ID, dom))
		}
		return fmt.Errorf("receive machine %s: %w", m.ID, err)
	}
	return nil
}

func (d *Driver) receive(ctx context.Context, m hyper.Machine, r io.Reader, newBoot bool) error {
	var p parcel
	b, err := readChunk(r)
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil {
		return err
	}
	if !newBoot {
		m.Boot = p.Boot
	}
	x, err := d.unpack(ctx, p, m)
	if err != nil {
		return err
	}
	if err := d.prepare(ctx, m); err != nil {
		return err
	}
	if err := d.installTPM(m, true); err != nil {
		return err
	}
	if err := d.lend(ctx, m); err != nil {
		return err
	}
	crash.Before("start to receive", m.ID)
	if err := d.create(ctx, x, m); refusesCPU(err) {
		return refuse("libvirt cannot give the guest the same CPU on this host: %w", err)
	} else if err != nil {
		return err
	}
	crash.After("start to receive", m.ID)
	dom, running, err := d.find(ctx, m.ID, m.UUID)
	if err != nil || !running {
		return errors.Join(err, errors.New("QEMU exited"))
	}
	if err := d.checkSameCPU(ctx, dom, p.GuestCPU); err != nil {
		return err
	}
	if err := d.bePatient(ctx, dom, m.Disks...); err != nil {
		return err
	}
	if err := d.receiveState(ctx, m.ID, dom, r); err != nil {
		return err
	}
	said, err := readChunk(r)
	if err == nil { // virtlogd goes on after it
		err = appendTo(filepath.Join(d.machineDir(m.ID), consoleFile), said)
	}
	if err != nil {
		return err
	}
	rec := d.record(m.ID)
	rec.state = state{State: hyper.Still, Boot: m.Boot, Host: d.boot, Since: time.Now().UTC()}
	return d.keepState(rec)
}

// unpack returns the domain of p as this host has it, or why the guest cannot run here.
func (d *Driver) unpack(ctx context.Context, p parcel, m hyper.Machine) (*libvirtxml.Domain, error) {
	kind, err := d.kind(ctx)
	if err != nil {
		return nil, err
	}
	if theirs := strings.TrimSuffix(strings.TrimSuffix(p.Kind, newerKind), numaKind); theirs != kind {
		return nil, refuse("the guest runs on %.64s, and this host uses %s", theirs, kind)
	}
	cpu, err := d.acceptCPU(ctx, kind, p.GuestCPU)
	if err != nil {
		return nil, err
	}
	ours := qemuDomain(kind, m, d.machineDir(m.ID))
	ours.CPU = cpu.xml(m)
	ours.QEMUCommandline = awaitState()
	theirs := &libvirtxml.Domain{}
	if err := theirs.Unmarshal(p.Domain); err != nil {
		return nil, err
	}
	if err := arrange(ours, theirs); err != nil {
		return nil, err
	}
	if err := d.keepCells(ours, theirs, m); err != nil {
		return nil, err
	}
	return ours, d.checkMachineType(ctx, ours.OS.Type.Machine)
}

// awaitState returns the arguments with which QEMU waits for receiveState.
func awaitState() *libvirtxml.DomainQEMUCommandline {
	return &libvirtxml.DomainQEMUCommandline{Args: []libvirtxml.DomainQEMUCommandlineArg{
		{Value: "-incoming"}, {Value: "defer"}}}
}

var errOther = errors.New("the incoming guest does not match its expected configuration, which is being changed")

// arrange puts the devices of a domain where the guest knows them from another host. Nothing else
// is taken from there: who may describe a domain to libvirt has its host.
func arrange(ours, theirs *libvirtxml.Domain) error {
	to, from := ours.Devices, theirs.Devices
	if from != nil && !slices.ContainsFunc(from.Disks, isSeed) { // eucad 0.10.0 starts guests without it
		to.Disks = slices.DeleteFunc(to.Disks, isSeed)
	}
	if theirs.UUID != ours.UUID || theirs.OS == nil || theirs.OS.Type == nil || from == nil ||
		len(from.Disks) != len(to.Disks) || len(from.Interfaces) != len(to.Interfaces) ||
		len(from.Videos) != len(to.Videos) || len(from.RNGs) != 1 || from.MemBalloon == nil {
		return errOther
	}
	ours.OS.Type.Machine, to.Controllers = theirs.OS.Type.Machine, from.Controllers
	to.RNGs[0].Address, to.MemBalloon.Address = from.RNGs[0].Address, from.MemBalloon.Address
	for i := range to.Videos {
		to.Videos[i].Address = from.Videos[i].Address
	}
	if len(from.Panics) > 0 { // started by eucad 0.7.0
		to.Panics = []libvirtxml.DomainPanic{{Model: "isa"}}
	}
	for i, disk := range to.Disks {
		at := slices.IndexFunc(from.Disks, func(o libvirtxml.DomainDisk) bool { return o.Serial == disk.Serial })
		if at < 0 || disk.Source.Network == nil && !isSeed(disk) && !isPack(disk) {
			return errOther
		}
		to.Disks[i].Address = from.Disks[at].Address
	}
	for i, nic := range to.Interfaces {
		at := slices.IndexFunc(from.Interfaces, func(o libvirtxml.DomainInterface) bool {
			return o.MAC != nil && o.MAC.Address == nic.MAC.Address
		})
		if at < 0 {
			return errOther
		}
		to.Interfaces[i].Address = from.Interfaces[at].Address
	}
	return nil
}

// receiveState has QEMU read the state of a machine.
func (d *Driver) receiveState(ctx context.Context, id string, dom golibvirt.Domain, r io.Reader) error {
	qemu, err := d.qemuAccount(ctx)
	if err != nil {
		return err
	}
	dir := filepath.Join(d.sockets, id) // where QEMU may make its socket
	if err := errors.Join(file.MakeDir(d.sockets, 0o711), file.MakeDir(dir, 0o700)); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := d.labelForGuest(ctx, dom, dir); err != nil {
		return err
	}
	if err := os.Chown(dir, int(qemu.uid), int(qemu.gid)); err != nil {
		return err
	}
	path := filepath.Join(dir, stateSocket+"dest."+id)
	if err := d.monitor(ctx, dom, "migrate-incoming", map[string]any{"uri": "unix:" + path}, nil); err != nil {
		return err
	}
	c, err := (&net.Dialer{}).DialContext(ctx, "unix", path)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { c.Close() })()
	for {
		b, err := readChunk(r)
		if err == nil && len(b) > 0 {
			_, err = c.Write(b)
		}
		if err != nil {
			return errors.Join(context.Cause(ctx), err)
		}
		if len(b) == 0 {
			break
		}
	}
	c.Close()
	return await(ctx, func() (bool, error) {
		var now struct{ Status string }
		err := d.monitor(ctx, dom, "query-status", nil, &now)
		if err == nil && now.Status != awaitsState && now.Status != stateIsThere {
			err = fmt.Errorf("QEMU reports the machine state %s", now.Status)
		}
		return now.Status == stateIsThere, err
	})
}

func appendTo(path string, b []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Close())
}

// goOn has a machine go on that stands still.
func (d *Driver) goOn(ctx context.Context, r record, m hyper.Machine, dom golibvirt.Domain) error {
	if err := d.claimTPM(m); err != nil {
		return err
	}
	if err := d.signal(ctx, m.ID, "continue",
		func(l *golibvirt.Libvirt) error { return l.DomainResume(dom) }); err != nil {
		return err
	}
	r.state.State = hyper.Running
	return d.keepState(r)
}
