package hyper

// A Service makes a Machine a service guest: it has no screen, and has a control port (attach.Control). Its disks hold
// nothing that must be kept, and its state is never sent to another host. Xen cannot run it.
//
// A driver may start it from the saved state of an equal machine to whose control port nobody had attached.
type Service struct {
	Disks []SharedDisk
}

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
