package admin

import (
	"context"
	"net/http"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// HostOrphans are guests on a host that its plan does not know, as after the cloud's
// store was restored. They are left alone until an operator says otherwise.
type HostOrphans interface {
	Orphans(ctx context.Context) ([]string, error)
	RemoveOrphan(ctx context.Context, id string) error
}

// An OrphanGuest is what a host knows about a guest that its plan does not have.
type OrphanGuest struct {
	ID      string
	Running bool
	Boot    uint64
	Record  []byte `json:",omitempty"` // the cloud.Instance that it was started with, as JSON
}

// Kinds of orphans.
const (
	OrphanInstance = "instance"
	OrphanVolume   = "volume"
	OrphanSnapshot = "snapshot"
	OrphanImage    = "image"
	OrphanBucket   = "bucket"
	OrphanBlobs    = "blobs"
)

// An Orphan is a guest or stored data that the store has no record of.
type Orphan struct {
	ID        string `json:"id"` // a resource ID, s3://BUCKET, the hash of an image file, or unindexed-blobs
	Kind      string `json:"kind"`
	Location  string `json:"location,omitempty"` // the node of an instance, the zone of a volume
	Account   string `json:"account,omitempty"`  // the former owner, if known
	SizeBytes int64  `json:"size_bytes,omitempty"`
	Details   string `json:"details,omitempty"`
}

// An OrphanList holds the orphans of a cloud, and the places that could not be searched.
type OrphanList struct {
	Orphans   []Orphan `json:"orphans"`
	Unchecked []string `json:"unchecked,omitempty"`
}

// An Adoption supplies what no record says about an orphan.
type Adoption struct {
	Account string // ID of the new owner; "" for the former one
	KeyFrom string // of a snapshot: the volume or snapshot that has its key, or "none"
	Kind    string // of an image file: machine, kernel or ramdisk
}

// An Outcome tells an operator what was done, one fact per line.
type Outcome struct {
	Lines []string `json:"lines"`
}

// CloudOrphans finds and settles the orphans of all hosts, which only a front end can.
type CloudOrphans interface {
	List(ctx context.Context) (OrphanList, error)
	Adopt(ctx context.Context, id string, a Adoption) (Outcome, error)
	Remove(ctx context.Context, id string) (Outcome, error)
}

func (s *Server) handleCloudOrphans(mux *http.ServeMux, orphans CloudOrphans) {
	mux.Handle("GET /cloud/orphans", answer(func(r *http.Request) (OrphanList, error) {
		return orphans.List(r.Context())
	}))
	mux.Handle("POST /cloud/orphans/{id}/adopt", answer(func(r *http.Request) (Outcome, error) {
		ctx := audited(r, "AdoptOrphan")
		a := Adoption{KeyFrom: r.FormValue("key-from"), Kind: r.FormValue("kind")}
		if name := r.FormValue("account"); name != "" {
			err := s.DB.Read(ctx, func(rx store.Rx) error {
				owner, err := findActive(ctx, rx, name)
				a.Account = owner.ID
				return err
			})
			if err != nil {
				return Outcome{}, err
			}
		}
		return orphans.Adopt(ctx, r.PathValue("id"), a)
	}))
	mux.Handle("DELETE /cloud/orphans/{id}", answer(func(r *http.Request) (Outcome, error) {
		return orphans.Remove(audited(r, "RemoveOrphan"), r.PathValue("id"))
	}))
}

// HandleOrphans serves /orphans, which every host with guests does, also one that
// has no other administrators' API.
func HandleOrphans(mux *http.ServeMux, o HostOrphans) {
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
				err = cloud.Faultf(cloud.NoSuchEntity, "There is no orphaned guest %q on this host; eucad orphan list "+
					"shows all orphans.", cloud.Clip(id))
			}
			if err != nil {
				return struct{}{}, err
			}
			return struct{}{}, o.RemoveOrphan(audited(r, "RemoveOrphan"), id)
		}))
	}
}
