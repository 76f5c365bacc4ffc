package postgres

import (
	"context"
	"strings"
)

// Replication is what any user may learn of how a database is protected.
type Replication struct {
	// Synchronous says that commits wait for a standby. While they succeed, one has them.
	Synchronous bool

	Standbys int  // connected, synchronous or not; a base backup in progress counts as one
	Durable  bool // the primary flushes commits to its disk
	Hosts    int  // that the URL names
}

// Replication asks the primary.
func (d *Database) Replication(ctx context.Context) (Replication, error) {
	c, err := d.Connect(ctx, Control)
	if err != nil {
		return Replication{}, err
	}
	defer c.Close()
	hosts := map[string]bool{}
	for _, routes := range d.servers.routes {
		hosts[routes[0].Host] = true
	}
	r := Replication{Hosts: len(hosts)}
	var names string
	err = c.Row(`SELECT current_setting('synchronous_standby_names'), (SELECT count(*) FROM pg_stat_replication),
		current_setting('fsync') = 'on'`).Scan(&names, &r.Standbys, &r.Durable)
	r.Synchronous = strings.TrimSpace(names) != ""
	return r, err
}
