package admin

import (
	"context"
	"net/http"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A LocalVolume is an EBS volume that has a file on a node's own disk.
type LocalVolume struct {
	ID       string `json:"id"`
	Account  string `json:"account"`
	Node     string `json:"node"`
	Zone     string `json:"zone"`
	SizeGiB  int64  `json:"size_gib"`
	Instance string `json:"instance,omitempty"`
	Blocked  string `json:"blocked,omitempty"` // why it cannot be migrated now
}

// Migrated is the result of a migration.
type Migrated struct {
	ID    string `json:"id"`
	Bytes int64  `json:"bytes"` // copied; data shared with the image is not
}

// A Migrator moves a node-local volume to the volume server of its zone. If both have a copy and neither is known
// to be current, use chooses one: "node" or "server".
type Migrator func(ctx context.Context, id, use string) (bytes int64, err error)

func (s *Server) handleLocalVolumes(mux *http.ServeMux, migrate Migrator) {
	mux.Handle("GET /volumes/local", answer(s.localVolumes))
	mux.Handle("POST /volumes/{id}/migrate", answer(func(r *http.Request) (m Migrated, err error) {
		m.ID = r.PathValue("id")
		m.Bytes, err = migrate(audited(r, "MigrateVolume"), m.ID, r.FormValue("use"))
		return m, err
	}))
}

func (s *Server) localVolumes(r *http.Request) ([]LocalVolume, error) {
	ctx, out := r.Context(), []LocalVolume{}
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		all, err := ec2.VolumesToMigrate(ctx, rx)
		if err != nil {
			return err
		}
		for _, v := range all {
			l := LocalVolume{ID: v.ID, Account: v.AccountID, Node: v.Node, Zone: v.Zone, SizeGiB: v.SizeGiB,
				Instance: v.InstanceID}
			if _, err := ec2.CheckIdle(ctx, rx, v); err != nil && cloud.FaultCode(err) == "" {
				return err
			} else if err != nil && v.NeedsMigration() {
				l.Blocked = errorOf(err).Message
			}
			out = append(out, l)
		}
		return nil
	})
	return out, err
}
