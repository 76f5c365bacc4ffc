package libvirt

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/file"
)

// libvirt runs a swtpm beside each QEMU, so a TPM outlives eucad and is confined like its guest. swtpm encrypts its
// state, and replaces the file before it answers a command, but does not flush it. The driver flushes it, and keeps a
// numbered copy in the machine's directory.

const (
	swtpmDir  = "/var/lib/libvirt/swtpm" // not configurable before libvirt 10.10
	swtpmFile = "tpm2/tpm2-00.permall"
	tpmFile   = "tpm.json"
)

// A tpmRecord is the content of tpmFile.
type tpmRecord struct {
	hyper.TPMState
	Incoming bool `json:",omitempty"` // the machine has not run here yet, and may never
}

var _ hyper.TPMHost = (*Driver)(nil)

func qemuTPMs(m hyper.Machine) []libvirtxml.DomainTPM {
	return []libvirtxml.DomainTPM{{Model: "tpm-crb", Backend: &libvirtxml.DomainTPMBackend{
		Emulator: &libvirtxml.DomainTPMBackendEmulator{Version: "2.0", PersistentState: "yes",
			Encryption: &libvirtxml.DomainTPMBackendEncryption{Secret: m.UUID}}}}}
}

func (d *Driver) swtpmDir(m hyper.Machine) string { return filepath.Join(d.root, swtpmDir, m.UUID) }

// addTPM adds the TPM to a domain. libvirt holds its key in memory until release is called.
func (d *Driver) addTPM(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) (release func(), err error) {
	if !m.TPM {
		return func() {}, nil
	}
	if m.TPMStart == nil {
		return nil, errors.New("its TPM state has not been fetched")
	}
	x.Devices.TPMs = qemuTPMs(m)
	xml, err := (&libvirtxml.Secret{Ephemeral: "yes", Private: "yes", UUID: m.UUID,
		Usage: &libvirtxml.SecretUsage{Type: "vtpm", Name: m.ID}}).Marshal()
	if err != nil {
		return nil, err
	}
	var secret golibvirt.Secret
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		if secret, err = l.SecretDefineXML(xml, 0); err != nil {
			return err
		}
		return l.SecretSetValue(secret, hex.AppendEncode(nil, m.TPMStart.Key), 0)
	})
	if err != nil {
		return nil, fmt.Errorf("pass the TPM's key to libvirt's secret driver: %w", err)
	}
	return func() {
		err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error { return l.SecretUndefine(secret) })
		if err != nil {
			d.log.Debug("libvirt keeps a TPM's key in memory", "instance", m.ID, "err", err)
		}
	}, nil
}

// installTPM makes m.TPMStart the state from which swtpm starts.
func (d *Driver) installTPM(m hyper.Machine, incoming bool) error {
	if m.TPMStart == nil {
		return nil
	}
	t := d.tpms.lock(m.ID)
	defer t.Unlock()
	want, path := m.TPMStart.State, filepath.Join(d.swtpmDir(m), swtpmFile)
	if _, err := readSwtpm(path); err == nil && !incoming && t.record.Generation == want.Generation && !t.record.Incoming {
		return nil // swtpm's file is at least as new
	}
	// A crash between these steps must not leave old data under the new version.
	t.watched = false
	err := errors.Join(d.keepTPM(m.ID, t, tpmRecord{Incoming: true}), os.RemoveAll(d.swtpmDir(m)))
	if err == nil && len(want.Data) > 0 { // without the directory, libvirt manufactures a TPM
		for _, dir := range []string{filepath.Dir(d.swtpmDir(m)), d.swtpmDir(m), filepath.Dir(path)} {
			err = errors.Join(err, file.MakeDir(dir, 0o711))
		}
		err = errors.Join(err, file.Write(path, want.Data))
	}
	if err == nil {
		err = d.keepTPM(m.ID, t, tpmRecord{want, incoming})
	}
	if err != nil {
		return fmt.Errorf("install the TPM state of machine %s: %w", m.ID, err)
	}
	return nil
}

// claimTPM makes the state of a received machine count, before its guest runs.
func (d *Driver) claimTPM(m hyper.Machine) error {
	if !m.TPM {
		return nil
	}
	t := d.tpms.lock(m.ID)
	defer t.Unlock()
	if err := d.loadTPM(m.ID, t); err != nil || !t.record.Incoming {
		return err
	}
	return d.keepTPM(m.ID, t, tpmRecord{TPMState: t.record.TPMState})
}

// TPM returns a machine's TPM state; see hyper.TPMHost.
func (d *Driver) TPM(id string) (hyper.TPMState, error) {
	r := d.record(id)
	if !r.machine.Machine.TPM {
		return hyper.TPMState{}, nil
	}
	t := d.tpms.lock(id)
	defer t.Unlock()
	if err := d.loadTPM(id, t); err != nil || t.record.Incoming {
		return hyper.TPMState{}, err
	}
	if t.record.Generation == 0 {
		if r.state.alive() {
			return hyper.TPMState{}, fmt.Errorf("%s is missing or damaged", filepath.Join(d.machineDir(id), tpmFile))
		}
		return hyper.TPMState{}, nil
	}
	path := filepath.Join(d.swtpmDir(r.machine.Machine), swtpmFile)
	if !t.watched {
		err := d.tpms.watch(filepath.Dir(path))
		if t.watched = !errors.Is(err, fs.ErrNotExist); t.watched && err != nil {
			d.log.Warn("cannot watch a TPM; its changes are stored only before volume I/O and with reports",
				"instance", id, "err", err)
		}
	}
	data, err := readSwtpm(path)
	switch {
	case (errors.Is(err, fs.ErrNotExist) || errors.Is(err, errTorn)) && !r.state.alive():
		return t.record.TPMState, nil // not manufactured yet, or lost in a power failure
	case err != nil || bytes.Equal(data, t.record.Data):
		return t.record.TPMState, err
	}
	// The clock keeps serials growing across a restart even if a full disk has refused the record.
	t.record.Data, t.record.Serial = data, max(t.record.Serial+1, time.Now().UnixMicro())
	if err = errors.Join(flush(path), flush(filepath.Dir(path))); err == nil {
		err = d.keepTPM(id, t, t.record)
	}
	if err != nil {
		d.log.Error("cannot flush a TPM's state to the node's disk", "instance", id, "err", err)
	}
	return t.record.TPMState, nil
}

// TPMChanges signals that a TPM has changed; see hyper.TPMHost.
func (d *Driver) TPMChanges() <-chan struct{} { return d.tpms.changes }

func (d *Driver) loadTPM(id string, t *tpm) error {
	if t.record.Generation != 0 {
		return nil
	}
	return readJSON(filepath.Join(d.machineDir(id), tpmFile), &t.record)
}

func (d *Driver) keepTPM(id string, t *tpm, r tpmRecord) error {
	err := writeJSON(filepath.Join(d.machineDir(id), tpmFile), r, true)
	if err == nil {
		t.record = r
	}
	return err
}

// removeTPM deletes the TPM state of a machine that does not run.
func (d *Driver) removeTPM(m hyper.Machine) error {
	if _, err := hyper.ParseUUID(m.UUID); !m.TPM || err != nil {
		return nil
	}
	t := d.tpms.lock(m.ID)
	defer t.Unlock()
	defer d.tpms.forget(m.ID)
	os.Remove(filepath.Join(d.root, "/var/log/swtpm/libvirt/qemu", m.ID+"-swtpm.log"))
	return errors.Join(os.RemoveAll(filepath.Join(d.machineDir(m.ID), tpmFile)), os.RemoveAll(d.swtpmDir(m)))
}

var errTorn = errors.New("the TPM state is incomplete or too large")

// openSwtpm opens a path that the unprivileged swtpm controls.
func openSwtpm(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
}

// readSwtpm reads a state file, whose header has its length in bytes 6 to 9.
func readSwtpm(path string) ([]byte, error) {
	f, err := openSwtpm(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	b := make([]byte, min(info.Size(), hyper.MaxTPMState))
	if _, err := io.ReadFull(f, b); err != nil {
		return nil, err
	}
	if len(b) < 10 || int64(binary.BigEndian.Uint32(b[6:])) != int64(len(b)) {
		return nil, fmt.Errorf("%s: %w", path, errTorn)
	}
	return b, nil
}

func flush(path string) error {
	f, err := openSwtpm(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
