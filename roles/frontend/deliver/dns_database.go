package deliver

import (
	"context"

	"github.com/miekg/dns"

	"eucad/net/dns/hosted"
	"eucad/store"
	"eucad/store/module/rds"
)

func (m *dnsMaster) readDatabases(ctx context.Context, rx store.Rx, ids []string) error {
	for _, id := range ids {
		d, ok, err := rds.Databases.Find(ctx, rx, id)
		if store.Unusable(err) {
			return err
		} else if err != nil { // the store has noted it
			continue
		}
		var endpoints map[string]*hosted.Database
		if ok && d.Deleted.IsZero() {
			endpoints = endpointsOf(&d)
		}
		m.setEndpoints(id, endpoints)
	}
	return nil
}

func endpointsOf(d *rds.Database) map[string]*hosted.Database {
	all := map[string]*hosted.Database{}
	for name, servers := range d.Endpoints() {
		db := &hosted.Database{}
		for _, s := range servers {
			db.Servers = append(db.Servers, hosted.DatabaseServer{Vpc: s.VpcID, Private: s.Address, Public: s.Public})
		}
		all[dns.CanonicalName(name)] = db
	}
	return all
}

// setEndpoints replaces those of a database. A name that it has lost may already be another's, such as that of a
// promoted replica.
func (m *dnsMaster) setEndpoints(id string, endpoints map[string]*hosted.Database) {
	for _, name := range m.databases[id] {
		if endpoints[name] == nil && m.databaseOf[name] == id {
			replace(m.all.Databases, m.unsent.Databases, name, nil)
			delete(m.databaseOf, name)
		}
	}
	delete(m.databases, id)
	for name, db := range endpoints {
		replace(m.all.Databases, m.unsent.Databases, name, db)
		m.databases[id], m.databaseOf[name] = append(m.databases[id], name), id
	}
}
