package hyper

// A Service makes a Machine a service guest: it has one disk of its own, a control port (attach.Control), and neither a
// screen nor a power button. Xen cannot run it.
type Service struct {
	Disks []SharedDisk

	// Durable says that its own disk is a volume. Any other service guest holds nothing that must be kept, and is never
	// sent to another host. A driver may start that from the saved state of an equal machine to whose control port nobody
	// had attached.
	Durable bool `json:",omitempty"`
}

// Disposable reports whether m is a service guest that is not Durable.
func (m *Machine) Disposable() bool { return m.Service != nil && !m.Service.Durable }

// A SharedDisk is a raw, read-only disk that many machines have.
type SharedDisk struct {
	Serial string
	Path   string
}

// SharedFiles returns the paths of the files that m only reads, but for the bases of its disks.
func (m *Machine) SharedFiles() []string {
	paths := []string{m.Kernel, m.Initrd}
	if m.Service != nil {
		for _, d := range m.Service.Disks {
			paths = append(paths, d.Path)
		}
	}
	return paths
}
