package rds

import "slices"

// Hostname returns the endpoint of a DB instance.
func (d *Database) Hostname(m *Member) string { return m.Name + "." + d.Domain }

// WriterHostname returns the endpoint of a cluster.
func (d *Database) WriterHostname() string { return d.Cluster.Name + ".cluster-" + d.Domain }

// ReaderHostname returns the reader endpoint of a cluster.
func (d *Database) ReaderHostname() string { return d.Cluster.Name + ".cluster-ro-" + d.Domain }

// Endpoints returns the servers to which each of d's host names leads. A name may have none.
func (d *Database) Endpoints() map[string][]*Server {
	all := map[string][]*Server{}
	var writers, readers []*Server
	for n := range d.Members {
		m := &d.Members[n]
		s := d.Serving(m.ID)
		if s == nil {
			all[d.Hostname(m)] = nil
			continue
		}
		all[d.Hostname(m)] = []*Server{s}
		if s.ID == d.Primary {
			writers = append(writers, s)
		} else if s.Serving && s.Stopping.IsZero() && !m.Deleting {
			readers = append(readers, s)
		}
	}
	if d.Cluster != nil {
		all[d.WriterHostname()], all[d.ReaderHostname()] = writers, readers
		if readers == nil {
			all[d.ReaderHostname()] = slices.Clone(writers)
		}
	}
	return all
}
