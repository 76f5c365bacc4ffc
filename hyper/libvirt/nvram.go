package libvirt

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/hyper"
	"eucad/store/base/file"
	"eucad/store/cloud/uefi"
)

const (
	nvramFile = "nvram.fd"

	// maxNVRAMFile limits a variable store, in bytes. OVMF's has 528 KiB.
	maxNVRAMFile = 4 << 20
)

var _ hyper.NVRAMReader = (*Driver)(nil)

// NVRAM returns a machine's UEFI variable store, compressed; see hyper.NVRAMReader.
func (d *Driver) NVRAM(id string) ([]byte, error) {
	if err := hyper.CheckID(id); err != nil {
		return nil, err
	}
	store, err := readStable(filepath.Join(d.machineDir(id), nvramFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the UEFI variables of machine %s: %w", id, err)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(store)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	if packed.Len() > hyper.MaxNVRAM {
		return nil, fmt.Errorf("the UEFI variables of machine %s take %d bytes compressed; the limit is %d", id,
			packed.Len(), hyper.MaxNVRAM)
	}
	return packed.Bytes(), nil
}

// readStable reads a file until two reads agree, because a running guest may be writing to it.
// The firmware copes with a store as it was at any one moment, as after a power cut.
func readStable(path string) ([]byte, error) {
	var last []byte
	for range 5 {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		b, err := readNVRAM(f)
		f.Close()
		if err != nil || bytes.Equal(b, last) {
			return b, err
		}
		last = b
	}
	return nil, errors.New("the guest keeps changing them")
}

func readNVRAM(r io.Reader) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxNVRAMFile+1))
	if err == nil && (len(b) == 0 || len(b) > maxNVRAMFile) {
		err = fmt.Errorf("the variable store is empty or larger than %d MiB", maxNVRAMFile>>20)
	}
	return b, err
}

// restoreNVRAM writes the UEFI variables that a machine had on another host. If this host has a
// store for it, the machine last ran here and that store is newer. Without either, libvirt
// copies the firmware's template.
func (d *Driver) restoreNVRAM(m hyper.Machine) error {
	path := filepath.Join(d.machineDir(m.ID), nvramFile)
	switch {
	case !m.UEFI || exists(path) || m.NVRAM == nil && !m.SecureBoot:
		return nil
	case m.NVRAM == nil: // the template would boot what the machine's own keys forbid
		return fmt.Errorf("%w: %w", hyper.ErrInvalid, hyper.Refusal("its UEFI variables are lost"))
	case uefi.IsEC2(m.NVRAM):
		store, err := initialFlash(m.NVRAM)
		if err != nil {
			return fmt.Errorf("%w: install its image's UEFI variables: %w", hyper.ErrInvalid, err)
		}
		return file.Write(path, store)
	}
	var store []byte
	r, err := gzip.NewReader(bytes.NewReader(m.NVRAM))
	if err == nil {
		store, err = readNVRAM(r)
	}
	if err != nil {
		return fmt.Errorf("%w: its saved UEFI variables are damaged: %w", hyper.ErrInvalid, err)
	}
	return file.Write(path, store)
}
