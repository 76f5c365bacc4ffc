package ovf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

type diskElement struct {
	ID        string `xml:"diskId,attr"`
	File      string `xml:"fileRef,attr"`
	Parent    string `xml:"parentRef,attr"`
	Capacity  string `xml:"capacity,attr"`
	Units     string `xml:"capacityAllocationUnits,attr"`
	Boot      string `xml:"boot,attr"`           // oVirt
	Interface string `xml:"disk-interface,attr"` // oVirt
}

// An item is a device, such as a controller or a disk drive.
type item struct {
	Configurations  string `xml:"configuration,attr"` // those that have it; "" for all
	Caption         token
	InstanceID      token
	ResourceType    token
	ResourceSubType token
	Address         token // a controller's number among those of its type
	Parent          token // a drive's controller
	AddressOnParent token
	HostResource    token // "ovf:/disk/ID", or "/disk/ID" from VirtualBox
}

// A token is the text of an element, without the white space around it.
type token string

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *token) UnmarshalText(b []byte) error {
	*t = token(strings.TrimSpace(string(b)))
	return nil
}

// number returns 0 for a missing address, which leaves the order to the document.
func (t token) number() int {
	n, _ := strconv.Atoi(string(t))
	return n
}

func (it item) diskID() string {
	_, id, _ := strings.Cut(string(it.HostResource), "/disk/")
	return id
}

// removable reports whether a drive is for floppies, CDs or DVDs. VirtualBox lists their images as disks.
func (it item) removable() bool { return slices.Contains([]token{"14", "15", "16"}, it.ResourceType) }

// isTPM recognizes VMware's and oVirt's. The latter's caption could also be the name of a disk.
func (it item) isTPM() bool {
	return it.ResourceSubType == "vmware.vtpm" || it.Caption == "TPM" && it.diskID() == ""
}

func (it item) isVirtioController() bool {
	const scsi, otherStorage = "6", "20"
	return (it.ResourceType == scsi || it.ResourceType == otherStorage) &&
		startsWith(string(it.ResourceSubType), "virtio")
}

// disks returns the hard disks of the default configuration in order, and then those that no drive has.
func (e *envelope) disks(s *system, items []item) (disks []Disk, err error) {
	var ids []string
	configuration := e.defaultConfiguration()
	for _, drive := range drivesInOrder(s, items) {
		in := strings.Fields(drive.Configurations)
		if (len(in) == 0 || slices.Contains(in, configuration)) && !slices.Contains(ids, drive.diskID()) {
			ids = append(ids, drive.diskID())
		}
	}
	byID := map[string]diskElement{}
	for _, d := range e.Disks {
		if _, twice := byID[d.ID]; twice {
			return nil, fmt.Errorf("two disks have the ID %.80q", d.ID)
		}
		byID[d.ID] = d
		if d.ID == "" || !slices.ContainsFunc(items, func(it item) bool { return it.diskID() == d.ID }) {
			ids = append(ids, d.ID)
		}
	}
	for _, id := range ids {
		element, ok := byID[id]
		if !ok {
			return nil, fmt.Errorf("a drive refers to the undefined disk %.80q", id)
		}
		d, err := element.resolve(e.Files, s.Properties)
		if err != nil {
			return nil, fmt.Errorf("the disk %.80q %w", id, err)
		}
		switch {
		case strings.HasSuffix(strings.ToLower(d.Name), ".iso"):
		case element.Boot == "true":
			disks = slices.Insert(disks, 0, d)
		default:
			disks = append(disks, d)
		}
	}
	return disks, nil
}

func (e *envelope) defaultConfiguration() (id string) {
	for n, c := range e.Configurations {
		if n == 0 || c.Default == "true" || c.Default == "1" {
			id = c.ID
		}
	}
	return id
}

// drivesInOrder sorts the disk drives as a guest names them. Nothing orders different types of controllers, so they
// follow their first drives in the document.
func drivesInOrder(s *system, items []item) (drives []item) {
	byID, firstOfType := map[token]item{}, map[token]int{}
	for _, it := range items {
		byID[it.InstanceID] = it
		if it.diskID() != "" && !it.removable() {
			drives = append(drives, it)
		}
	}
	for n, drive := range slices.Backward(drives) {
		firstOfType[byID[drive.Parent].ResourceType] = n
	}
	slices.SortStableFunc(drives, func(a, b item) int {
		onA, onB := byID[a.Parent], byID[b.Parent]
		return cmp.Or(cmp.Compare(firstOfType[onA.ResourceType], firstOfType[onB.ResourceType]),
			cmp.Compare(onA.Address.number(), onB.Address.number()), cmp.Compare(a.Parent.number(), b.Parent.number()),
			cmp.Compare(a.AddressOnParent.number(), b.AddressOnParent.number()))
	})
	for _, boot := range s.BootOrder {
		if n := slices.IndexFunc(drives, func(it item) bool { return it.InstanceID == token(boot.Item) }); n >= 0 {
			return slices.Concat(drives[n:n+1], drives[:n], drives[n+1:])
		}
	}
	return drives
}

func (d diskElement) resolve(files []File, properties []setting) (Disk, error) {
	if d.Parent != "" {
		return Disk{}, fmt.Errorf("holds only changes to %.80q; export a full clone of the machine", d.Parent)
	}
	if d.File != "" {
		n := slices.IndexFunc(files, func(f File) bool { return f.ID == d.File && f.Name != "" })
		if n < 0 {
			return Disk{}, fmt.Errorf("refers to the undefined file %.80q", d.File)
		}
		return Disk{File: files[n]}, nil
	}
	if n := slices.IndexFunc(properties, func(p setting) bool { return d.Capacity == "${"+p.Key+"}" }); n >= 0 {
		d.Capacity = properties[n].Value
	}
	count, err := strconv.ParseInt(strings.TrimSpace(d.Capacity), 10, 64)
	unit := units[strings.ToLower(strings.ReplaceAll(d.Units, " ", ""))]
	if err != nil || unit == 0 || count <= 0 || count > math.MaxInt64/unit {
		return Disk{}, fmt.Errorf("has the invalid capacity %.80q", strings.TrimSpace(d.Capacity+" "+d.Units))
	}
	return Disk{BlankBytes: count * unit}, nil
}

var units = map[string]int64{"": 1, "byte": 1, "byte*2^0": 1, "byte*2^10": 1 << 10, "byte*2^20": 1 << 20,
	"byte*2^30": 1 << 30, "byte*2^40": 1 << 40, "kilobytes": 1 << 10, "megabytes": 1 << 20, "gigabytes": 1 << 30}
