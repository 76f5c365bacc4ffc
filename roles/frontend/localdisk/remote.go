package localdisk

import (
	"context"
	"net/http"
	"time"

	"eucad/hyper"
	"eucad/roles/peer"
	"eucad/store/cloud"
)

// Path is where a node serves its side of migrations to the front end.
const Path = "/local-disks/"

// copyTime limits one copy. It only has to exceed the time of the largest disk on a slow network.
const copyTime = 7 * 24 * time.Hour

// Handler serves n at Path.
func Handler(n Node) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+Path+"stat", handle(n.Stat))
	mux.Handle("POST "+Path+"copy", handle(n.Copy))
	mux.Handle("POST "+Path+"discard", handle(func(ctx context.Context, s Source) (struct{}, error) {
		return struct{}{}, n.Discard(ctx, s.Disk.ID)
	}))
	return mux
}

// handle checks the IDs, which become file names, and passes errors on in full: an operator reads them.
func handle[T any](f func(context.Context, Source) (T, error)) http.Handler {
	return peer.Handle(func(ctx context.Context, s Source) (out T, err error) {
		if cloud.CheckID("vol", s.Disk.ID) != nil || s.Instance != "" && hyper.CheckID(s.Instance) != nil {
			return out, peer.Errorf(http.StatusBadRequest, peer.BadRequest, "malformed volume or instance ID")
		}
		if out, err = f(ctx, s); err != nil {
			err = peer.Errorf(http.StatusConflict, "MigrationFailed", "%s", err)
		}
		return out, err
	})
}

// Remote is the Node of another host.
type Remote struct{ *peer.Client }

// Stat implements Node.
func (r Remote) Stat(ctx context.Context, s Source) (state FileState, err error) {
	err = r.Call(ctx, http.MethodPost, Path+"stat", s, &state)
	return state, err
}

// Copy implements Node.
func (r Remote) Copy(ctx context.Context, s Source) (n int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, copyTime)
	defer cancel()
	err = r.Call(ctx, http.MethodPost, Path+"copy", s, &n)
	return n, err
}

// Discard implements Node.
func (r Remote) Discard(ctx context.Context, volume string) error {
	return r.Call(ctx, http.MethodPost, Path+"discard", Source{Disk: hyper.Disk{ID: volume}}, nil)
}
