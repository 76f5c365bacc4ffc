package cloud

import (
	"fmt"
	"strings"
)

// Imported is what an import has stored: a root disk or another single file, and the rest of its machine.
type Imported struct {
	Hash      string // names the file
	SizeBytes int64  // virtual

	NoBIOS, NoUEFI bool // the machine is known not to boot with this firmware
	HybridISO      bool // the disk is also an ISO file

	More            []ImportedDisk
	UEFI, Windows   bool     // according to an OVA's descriptor
	SecureBoot, TPM bool     // likewise
	NoVirtio        bool     // likewise: the machine had no virtio disk controller
	Skipped         []string // the OVA's files that are not disks
}

// An ImportedDisk is a data disk or a CD.
type ImportedDisk struct {
	Device    string
	Hash      string
	SizeBytes int64
}

// MaxImportedDisks is how many disks AWS's VM Import accepts. DataDevice has a name for each but the root.
const MaxImportedDisks = 22

// DataDevice returns the default device name of an import's nth data disk, from 0.
func DataDevice(n int) string { return fmt.Sprintf("/dev/sd%c", 'f'+n) }

// Hashes returns the names of all files.
func (c *Imported) Hashes() []string {
	all := []string{c.Hash}
	for _, d := range c.More {
		all = append(all, d.Hash)
	}
	return all
}

// UseImport gives the image its content, and the firmware and hardware that the request did not choose. bios says that
// the request named legacy-bios. It returns sentences for the importer, or "".
func (m *Image) UseImport(c Imported, choice HardwareChoice, bios bool) (notice string) {
	m.Hash, m.SizeBytes, m.Hardware = c.Hash, c.SizeBytes, choice.Resolve(c.Windows)
	m.EnaSupport = !m.Hardware.Emulated
	m.UEFI = m.UEFI || c.UEFI && !bios && !m.Paravirtual
	notice = m.MatchFirmware(c.NoBIOS, c.NoUEFI, bios)
	if c.HybridISO {
		notice += " The ISO file became the root disk. To install from it, import it with --kind iso or Format=ISO."
	}
	if c.SecureBoot && !m.SecureBoot() {
		notice += " The machine used Secure Boot, which is off unless you import it with --secure-boot."
	}
	if c.TPM {
		notice += " The keys in the machine's TPM were not imported."
		if !m.TPM {
			notice += " For a new TPM, import it with --tpm."
		}
	}
	if c.NoVirtio && choice.Profile == "" && !m.Hardware.Emulated && !m.Paravirtual {
		notice += " The machine had no virtio disk. If it cannot find its root disk, run dracut -f --no-hostonly before " +
			"the export, or import it with --hardware emulated or the tag eucad:hardware=emulated."
	}
	if len(c.Skipped) > 0 {
		notice += fmt.Sprintf(" Only the OVA's disks were imported, not %.200q.", strings.Join(c.Skipped, ", "))
	}
	return strings.TrimSpace(notice)
}
