package hyper

// Hardware adapts a Machine to its operating system. Xen supports only the zero value, and only Virtio disks.
type Hardware struct {
	Emulated bool `json:",omitempty"` // its NICs are e1000e with one queue, and its Seed is a CD
	Windows  bool `json:",omitempty"` // it has Hyper-V's enlightenments and timers
}

// A Drive is how a Disk appears to the guest. Only Virtio disks can be attached and detached while it runs. The Target
// of the others is "sda", "sdb", ….
type Drive string

// Kinds of drives.
const (
	Virtio Drive = ""
	SATA   Drive = "sata"
	CDROM  Drive = "cdrom" // read-only; it boots if the root disk does not
)

// DiskLetters returns the end of the nth disk's name, as Linux counts: a to z, aa, ….
func DiskLetters(n int) string {
	if n < 26 {
		return string(rune('a' + n))
	}
	return DiskLetters(n/26-1) + DiskLetters(n%26)
}
