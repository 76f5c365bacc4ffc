package admin

import (
	"context"
	"net/http"
	"slices"

	"eucad/store/cloud"
)

// Orphans are guests on a host that its plan does not know, as after the cloud's
// store was restored. They are left alone until an operator says otherwise.
type Orphans interface {
	Orphans(ctx context.Context) ([]string, error)
	RemoveOrphan(ctx context.Context, id string) error
}

// HandleOrphans serves /orphans, which every host with guests does, also one that
// has no other administrators' API.
func HandleOrphans(mux *http.ServeMux, o Orphans) {
	mux.Handle("GET /orphans", answer(func(r *http.Request) ([]string, error) {
		if o == nil {
			return []string{}, nil
		}
		ids, err := o.Orphans(r.Context())
		return append([]string{}, ids...), err
	}))
	if o != nil {
		mux.Handle("DELETE /orphans/{id}", answer(func(r *http.Request) (struct{}, error) {
			id := r.PathValue("id")
			ids, err := o.Orphans(r.Context())
			if err == nil && !slices.Contains(ids, id) {
				err = cloud.Faultf(cloud.NoSuchEntity, "There is no guest %q here that the cloud does not know; eucad orphan list "+
					"names them.", cloud.Clip(id))
			}
			if err != nil {
				return struct{}{}, err
			}
			return struct{}{}, o.RemoveOrphan(audited(r, "RemoveOrphan"), id)
		}))
	}
}
