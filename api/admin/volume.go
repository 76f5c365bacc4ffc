package admin

import (
	"context"
	"net/http"
)

// Migrated is the result of a migration.
type Migrated struct {
	ID    string `json:"id"`
	Bytes int64  `json:"bytes"` // copied; data shared with the image is not
}

// A Migrator moves a node-local volume to the volume server of its zone. If both have a copy and neither is known
// to be current, use chooses one: "node" or "server".
type Migrator func(ctx context.Context, id, use string) (bytes int64, err error)

func (s *Server) handleLocalVolumes(mux *http.ServeMux, migrate Migrator) {
	mux.Handle("POST /volumes/{id}/migrate", answer(func(r *http.Request) (m Migrated, err error) {
		m.ID = r.PathValue("id")
		m.Bytes, err = migrate(audited(r, "MigrateVolume"), m.ID, r.FormValue("use"))
		return m, err
	}))
}
