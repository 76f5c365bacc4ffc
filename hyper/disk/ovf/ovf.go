// Package ovf reads the descriptor of an OVA (DMTF DSP0243): its disks in order, its firmware and its operating system.
//
// Exporters disagree about namespaces, prefixes and the form of references, so elements are matched by their local
// names. The package opens no file, and ignores what an instance type decides, such as CPUs and memory.
package ovf

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// A Machine is the virtual machine that a descriptor describes.
type Machine struct {
	Disks   []Disk   // the boot disk first, and then by controller and port
	Others  []string // names of the files that are not disks, such as CDs and UEFI variables
	UEFI    bool
	Windows bool

	SecureBoot, TPM bool
	NoVirtio        bool // it has no virtio disk controller, so its guest may lack the driver
}

// A Disk is a file, or is blank.
type Disk struct {
	File
	BlankBytes int64 // its size, if it has no file
}

// A File is a member of the OVA. With ChunkSize, it is split into members named Name.000000000 and up.
type File struct {
	ID        string `xml:"id,attr"`
	Name      string `xml:"href,attr"` // a relative URL, which some exporters do not escape
	Size      int64  `xml:"size,attr"` // optional
	ChunkSize int64  `xml:"chunkSize,attr"`
}

type envelope struct {
	XMLName xml.Name `xml:"Envelope"`
	collection
	Files          []File        `xml:"References>File"`
	Disks          []diskElement `xml:"DiskSection>Disk"`
	Configurations []struct {
		ID      string `xml:"id,attr"`
		Default string `xml:"default,attr"`
	} `xml:"DeploymentOptionSection>Configuration"`
}

type collection struct {
	Systems     []system     `xml:"VirtualSystem"`
	Collections []collection `xml:"VirtualSystemCollection"`
}

func (c *collection) systems() []system {
	all := c.Systems
	for _, inner := range c.Collections {
		all = append(all, inner.systems()...)
	}
	return all
}

type system struct {
	OS struct {
		VMware      string `xml:"osType,attr"`
		VirtualBox  string `xml:"OSType"`
		Description string
	} `xml:"OperatingSystemSection"`
	Hardware   []hardware `xml:"VirtualHardwareSection"` // alternatives for different hypervisors
	Properties []setting  `xml:"ProductSection>Property"`
	BootOrder  []struct {
		Item string `xml:"instanceId,attr"`
	} `xml:"BootOrderSection"`
	VirtualBoxFirmware struct {
		Type string `xml:"type,attr"`
	} `xml:"Machine>Hardware>Firmware"`
	VirtualBoxTPM struct {
		Type string `xml:"type,attr"`
	} `xml:"Machine>Hardware>TrustedPlatformModule"`
	BiosType token // oVirt
}

// oVirt's values of BiosType; 0 and 1 are SeaBIOS (OvfWriter.java).
const oVirtUEFI, oVirtSecureBoot = "2", "3"

type hardware struct {
	Items        []item    `xml:"Item"`
	StorageItems []item    `xml:"StorageItem"` // OVF 2
	Config       []setting // VMware
	ExtraConfig  []setting
}

// has reports whether the value of a VMware setting starts with prefix.
func (h hardware) has(key, prefix string) bool {
	return slices.ContainsFunc(slices.Concat(h.Config, h.ExtraConfig),
		func(c setting) bool { return c.Key == key && startsWith(c.Value, prefix) })
}

type setting struct {
	Key   string `xml:"key,attr"`
	Value string `xml:"value,attr"`
}

// maxItems limits each list that is searched for each disk.
const maxItems = 1000

// Parse reads a descriptor that has been converted to UTF-8. The result has no disks if the descriptor lacks the disk
// section of OVF 1 and 2.
func Parse(text string) (m Machine, err error) {
	d := xml.NewDecoder(strings.NewReader(text))
	d.Strict = false // scripts that fill in templates forget to escape "&"
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	var e envelope
	if err := d.Decode(&e); err == io.EOF {
		return m, errors.New("it contains no XML")
	} else if err != nil {
		return m, err
	}
	var s system
	switch all := e.systems(); {
	case len(all) > 1:
		return m, fmt.Errorf("it describes %d virtual machines; export each one separately", len(all))
	case len(all) == 1:
		s = all[0]
	}
	var h hardware
	if len(s.Hardware) > 0 {
		h = s.Hardware[0]
	}
	items := append(h.Items, h.StorageItems...)
	if max(len(items), len(e.Disks), len(e.Files), len(s.BootOrder)) > maxItems {
		return m, fmt.Errorf("it lists more than %d files or devices", maxItems)
	}
	if m.Disks, err = e.disks(&s, items); err != nil {
		return Machine{}, err
	}
	for _, f := range e.Files {
		if !slices.ContainsFunc(m.Disks, func(d Disk) bool { return d.File == f }) {
			m.Others = append(m.Others, f.Name)
		}
	}
	m.UEFI = startsWith(s.VirtualBoxFirmware.Type, "efi") || h.has("firmware", "efi") ||
		s.BiosType == oVirtUEFI || s.BiosType == oVirtSecureBoot
	m.SecureBoot = h.has("bootOptions.efiSecureBootEnabled", "true") || h.has("uefi.secureBoot.enabled", "true") ||
		s.BiosType == oVirtSecureBoot
	m.TPM = s.VirtualBoxTPM.Type != "" && s.VirtualBoxTPM.Type != "None" || slices.ContainsFunc(items, item.isTPM)
	m.NoVirtio = !slices.ContainsFunc(items, item.isVirtioController) &&
		!slices.ContainsFunc(e.Disks, func(d diskElement) bool { return startsWith(d.Interface, "virtio") })
	// The section's numeric ID is no help: exporters write "other" for systems that are newer than their list.
	m.Windows = startsWith(s.OS.VMware, "win") || startsWith(s.OS.VirtualBox, "win") ||
		strings.Contains(strings.ToLower(s.OS.Description), "windows")
	return m, nil
}

func startsWith(text, prefix string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(text)), prefix)
}
