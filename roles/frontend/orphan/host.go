package orphan

import (
	"context"
	"errors"
	"net/http"

	"eucad/api/admin"
	"eucad/hyper"
	"eucad/roles/peer"
)

// Path is where a node serves its orphaned guests to the front end.
const Path = "/orphans/"

// A Host has guests that its plan may not know.
type Host interface {
	OrphanGuests(ctx context.Context) ([]admin.OrphanGuest, error)
	RemoveOrphan(ctx context.Context, id string) error
	Holdings(ctx context.Context) (hyper.Holdings, error)
}

// An OwnHost is the node in a front end's process, which the admin API serves too.
type OwnHost interface {
	Host
	admin.HostOrphans
}

// Handler serves h at Path.
func Handler(h Host) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+Path+"list", peer.Handle(func(ctx context.Context, _ struct{}) ([]admin.OrphanGuest, error) {
		return h.OrphanGuests(ctx)
	}))
	mux.Handle("POST "+Path+"remove", peer.Handle(func(ctx context.Context, id string) (struct{}, error) {
		return struct{}{}, h.RemoveOrphan(ctx, id)
	}))
	mux.Handle("POST "+Path+"holdings", peer.Handle(func(ctx context.Context, _ struct{}) (hyper.Holdings, error) {
		return h.Holdings(ctx)
	}))
	return mux
}

// Remote is the Host of another process.
type Remote struct{ *peer.Client }

// OrphanGuests implements Host.
func (r Remote) OrphanGuests(ctx context.Context) (all []admin.OrphanGuest, err error) {
	err = r.Call(ctx, http.MethodPost, Path+"list", struct{}{}, &all)
	return all, err
}

// RemoveOrphan implements Host.
func (r Remote) RemoveOrphan(ctx context.Context, id string) error {
	return r.Call(ctx, http.MethodPost, Path+"remove", id, nil)
}

var errOlder = errors.New("its version cannot hold accounts, so it gets no changes during a rewind")

// Holdings implements Host.
func (r Remote) Holdings(ctx context.Context) (all hyper.Holdings, err error) {
	err = r.Call(ctx, http.MethodPost, Path+"holdings", struct{}{}, &all)
	if e, ok := errors.AsType[*peer.Error](err); ok && e.Status == http.StatusNotFound {
		err = errOlder
	}
	return all, err
}
