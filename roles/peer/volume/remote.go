package volume

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"

	"eucad/hyper"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/block"
)

// Path is where a host serves its volumes to others.
const Path = "/volumes/"

// protocol is what a connection is switched to by which a volume is read and written.
const protocol = "nbd"

// codes are those of errors that mean something to the other side.
var codes = map[string]error{
	"VolumeNotFound": block.ErrNoVolume, "VolumeFenced": block.ErrFenced, "VolumeBusy": block.ErrBusy,
	"SnapshotLost": block.ErrLost, "VolumeMissing": block.ErrMissing, "WritesLost": block.ErrWritesLost,
	"SnapshotGone": block.ErrNoSnapshot, "VolumeMoved": block.ErrMoved,
}

func coded(err error) error {
	for code, is := range codes {
		if errors.Is(err, is) {
			return peer.Errorf(http.StatusConflict, code, "%s", err)
		}
	}
	return err
}

func decoded(err error) error {
	if is := codes[peer.ErrorCode(err)]; is != nil {
		return fmt.Errorf("%w: %w", is, err)
	}
	return err
}

// A task is one question to a Server: the fields that a method takes.
type task struct {
	Disk     hyper.Disk        `json:",omitzero"`
	ID       string            `json:",omitempty"`
	IDs      []string          `json:",omitempty"`
	Holder   string            `json:",omitempty"`
	Epoch    uint64            `json:",omitempty"`
	All      map[string]string `json:",omitempty"`
	Snapshot string            `json:",omitempty"`
	Ticket   string            `json:",omitempty"`
	Offset   int64             `json:",omitempty"`

	Pool        string            `json:",omitempty"`
	Order       block.MoveOrder   `json:",omitzero"`
	Restriction block.Restriction `json:",omitzero"`

	// Restarts is always set, or a server of version 0.11.0 would take "make" for a restart of the guest.
	Restarts bool `json:",omitempty"`
}

// An answer is that of a task.
type answer struct {
	Done, Total int64    `json:",omitempty"`
	Used        int64    `json:",omitempty"`
	Kept        bool     `json:",omitempty"`
	Others      bool     `json:",omitempty"` // have the lease
	IDs         []string `json:",omitempty"`

	Causes map[string]block.StallCause `json:",omitempty"` // of IDs that are stalled
	Gaps   []Gap                       `json:",omitempty"`

	Listing block.Listing    `json:",omitzero"`
	Info    block.Info       `json:",omitzero"`
	Usage   block.Usage      `json:",omitzero"`
	Move    block.MoveStatus `json:",omitzero"`
	Key     []byte           `json:",omitempty"`
}

// Handler serves s to other hosts: nodes have what is theirs made and served, and front
// ends do what the cloud decides.
func Handler(s Server) http.Handler { return handler(s, peer.FrontEnd) }

// handler accepts the front end's calls from callers with the roles front.
func handler(s Server, front ...peer.Role) http.Handler {
	nodes := []peer.Role{peer.Node, peer.Cluster} // a head may run guests
	mux := http.NewServeMux()
	on := func(what string, f func(context.Context, task) (answer, error), roles ...peer.Role) {
		mux.Handle("POST "+Path+what, peer.Only(peer.Handle(func(ctx context.Context, t task) (answer, error) {
			out, err := f(ctx, t)
			return out, coded(err)
		}), roles...))
	}
	on("make", func(ctx context.Context, t task) (a answer, err error) {
		return a, s.Make(ctx, t.Disk)
	}, peer.Node, peer.Cluster, peer.FrontEnd)
	on("delete", func(ctx context.Context, t task) (a answer, err error) { return a, s.Delete(ctx, t.ID) }, front...)
	on("fence", func(ctx context.Context, t task) (a answer, err error) {
		return a, s.Fence(ctx, t.ID, t.Holder, t.Epoch)
	}, front...)
	on("lend", func(ctx context.Context, t task) (a answer, err error) {
		err = s.Lend(ctx, t.ID, peer.Caller(ctx).Name, t.Epoch, t.Holder, t.Ticket)
		if errors.Is(err, block.ErrFenced) { // nodes ask so in each move: it is no refusal for the log
			return answer{Others: true}, nil
		}
		return a, err
	}, nodes...)
	on("pass", func(ctx context.Context, t task) (a answer, err error) {
		return a, s.Pass(ctx, t.ID, peer.Caller(ctx).Name, t.Epoch, t.Ticket)
	}, nodes...)
	on("freeze", func(ctx context.Context, t task) (a answer, err error) { return a, s.Freeze(ctx, t.All) }, front...)
	on("progress", func(ctx context.Context, t task) (a answer, err error) {
		a.Done, a.Total, err = s.Progress(ctx, t.ID, t.Snapshot)
		return a, err
	}, front...)
	on("keeps", func(ctx context.Context, t task) (a answer, err error) {
		a.Kept, err = s.Keeps(ctx, t.Snapshot)
		return a, err
	}, front...)
	on("stalled", func(ctx context.Context, _ task) (answer, error) {
		stalls, err := StallsOf(ctx, s)
		return answer{IDs: slices.Sorted(maps.Keys(stalls.Volumes)), Causes: stalls.Volumes, Gaps: stalls.Gaps}, err
	}, front...)
	on("list", func(ctx context.Context, _ task) (a answer, err error) {
		a.Listing, err = ListTaken(ctx, s)
		return a, err
	}, front...)
	on("space", func(ctx context.Context, t task) (a answer, err error) {
		a.Used, a.Total, err = PoolSpace(ctx, s, t.Pool)
		return a, err
	}, front...)
	on("verify", func(ctx context.Context, t task) (a answer, err error) {
		a.Done, err = Verify(ctx, s, t.ID, t.Offset)
		return a, err
	}, front...)
	on("key", func(ctx context.Context, t task) (a answer, err error) {
		a.Key, err = Key(ctx, s, t.ID)
		return a, err
	}, front...)
	on("restarted", func(ctx context.Context, t task) (a answer, err error) {
		return a, restarted(ctx, s, t.ID, peer.Caller(ctx).Name, t.Epoch)
	}, nodes...)
	if r, err := AsPools(s); err == nil {
		on("move", func(ctx context.Context, t task) (a answer, err error) {
			a.Move, err = r.Move(ctx, t.ID, t.Order)
			return a, err
		}, front...)
		on("usage", func(ctx context.Context, t task) (a answer, err error) {
			a.Usage, err = r.Usage(ctx, t.Pool)
			return a, err
		}, front...)
		on("restrict", func(ctx context.Context, t task) (a answer, err error) {
			return a, r.Restrict(ctx, t.Pool, t.Restriction)
		}, front...)
	}
	if m, ok := s.(Movable); ok {
		on("acquire", func(ctx context.Context, t task) (a answer, err error) { return a, m.Acquire(ctx, t.ID) }, front...)
		on("release", func(ctx context.Context, t task) (a answer, err error) { return a, m.Release(ctx, t.IDs) }, front...)
		on("prefetch", func(ctx context.Context, t task) (a answer, err error) {
			return a, m.Prefetch(ctx, t.Snapshot)
		}, front...)
		on("describe", func(ctx context.Context, t task) (a answer, err error) {
			a.Info, err = m.Describe(ctx, t.ID)
			return a, err
		}, front...)
	}
	mux.Handle("GET "+Path+"open", peer.Only(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := open(w, r, s); err != nil {
			peer.ServeError(w, r, coded(err))
		}
	}), nodes...))
	return mux
}

// open serves a volume over the connection of a request.
func open(w http.ResponseWriter, r *http.Request, s Server) error {
	var d hyper.Disk
	if err := json.Unmarshal([]byte(r.URL.Query().Get("disk")), &d); err != nil {
		return peer.Errorf(http.StatusBadRequest, peer.BadRequest, "invalid disk parameter: %s", err)
	}
	host := peer.Caller(r.Context()).Name
	// After the upgrade the node would only see the connection end.
	if m, ok := s.(Movable); ok {
		if err := m.Acquire(r.Context(), d.ID); err != nil {
			return err
		}
	}
	if writesLost(s, cmp.Or(d.Lease, d.ID), host, d.Epoch) {
		return fmt.Errorf("%s: %w", d.ID, block.ErrWritesLost)
	}
	c, err := peer.UpgradeBulk(w, r, protocol)
	if err != nil {
		return err
	}
	if err := s.Serve(r.Context(), c, host, d); err != nil {
		slog.Warn("cannot serve a volume", "node", host, "volume", d.ID, "err", err)
	}
	return nil
}

// There is the Server of another host.
type There struct{ *peer.Client }

var _ Server = There{}

func (c There) do(ctx context.Context, what string, t task) (a answer, err error) {
	err = c.Call(ctx, http.MethodPost, Path+what, t, &a)
	return a, decoded(err)
}

// Make makes a volume, or has it grow.
func (c There) Make(ctx context.Context, d hyper.Disk) error {
	_, err := c.do(ctx, "make", task{Disk: d, Restarts: true})
	return err
}

// Delete deletes a volume.
func (c There) Delete(ctx context.Context, id string) error {
	_, err := c.do(ctx, "delete", task{ID: id})
	return err
}

// Fence gives the lease on a volume to holder.
func (c There) Fence(ctx context.Context, id, holder string, epoch uint64) error {
	_, err := c.do(ctx, "fence", task{ID: id, Holder: holder, Epoch: epoch})
	return err
}

// Lend lets another host read a volume. The server knows by our certificate who we are.
func (c There) Lend(ctx context.Context, id, _ string, epoch uint64, to, ticket string) error {
	a, err := c.do(ctx, "lend", task{ID: id, Holder: to, Epoch: epoch, Ticket: ticket})
	if a.Others {
		return block.ErrFenced
	}
	return err
}

// Pass gives the lease on a volume to whom it is lent.
func (c There) Pass(ctx context.Context, id, _ string, epoch uint64, ticket string) error {
	_, err := c.do(ctx, "pass", task{ID: id, Epoch: epoch, Ticket: ticket})
	return err
}

// Freeze begins snapshots.
func (c There) Freeze(ctx context.Context, all map[string]string) error {
	_, err := c.do(ctx, "freeze", task{All: all})
	return err
}

// Progress returns how far the snapshot of a volume is.
func (c There) Progress(ctx context.Context, id, snapshot string) (done, total int64, err error) {
	a, err := c.do(ctx, "progress", task{ID: id, Snapshot: snapshot})
	return a.Done, a.Total, err
}

// Keeps reports whether a snapshot is still needed there.
func (c There) Keeps(ctx context.Context, snapshot string) (bool, error) {
	a, err := c.do(ctx, "keeps", task{Snapshot: snapshot})
	return a.Kept, err
}

// Stalled returns the volumes there whose writes wait.
func (c There) Stalled(ctx context.Context) ([]string, error) {
	a, err := c.do(ctx, "stalled", task{})
	return a.IDs, err
}

// Serve joins c to the server, which knows by our certificate who we are.
func (c There) Serve(ctx context.Context, conn net.Conn, _ string, d hyper.Disk) error {
	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	server, err := c.ConnectBulk(ctx, Path+"open?disk="+url.QueryEscape(string(text)), protocol)
	if code := peer.ErrorCode(err); err != nil && (code == "" || code == peer.Unreachable) {
		return fmt.Errorf("%w: %w", plan.ErrNoVolumeServer, err)
	}
	if err != nil {
		return decoded(err)
	}
	return peer.Splice(ctx, conn, server)
}
