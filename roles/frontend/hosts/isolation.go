package hosts

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/module/deletion"
)

// An isolation keeps a restored front end from contacting hosts that have not connected to
// it. A rehearsal has the live cloud's CA, so those hosts would obey it: it could fence
// their guests, delete their volumes, and draw them away from the live front end by gossip.
type isolation struct {
	hosts    sync.Map // set of names
	ended    notifier
	expected time.Time // by when the hosts that are up have connected; zero in a rehearsal, which expects none
}

func (i *isolation) load(ctx context.Context, rx store.Rx) error {
	hosts, err := rx.IsolatedFrom(ctx)
	if err != nil || len(hosts) == 0 {
		return err
	}
	for _, name := range hosts {
		i.hosts.Store(name, true)
	}
	deletions, err := deletion.Load(ctx, rx)
	if !deletions.Rehearsal {
		i.expected = time.Now().Add(peer.ReconnectTime)
	}
	return err
}

// check returns an error if the host must not be contacted.
func (i *isolation) check(host string) error {
	if _, isolated := i.hosts.Load(host); isolated {
		return fmt.Errorf("%s has not connected to this front end since it was restored from a backup", host)
	}
	return nil
}

type awaitHostsKey struct{}

// AwaitingHosts lets the requests of h wait for hosts that are about to connect. An operator's command has one attempt,
// and often follows the start at once. Background work retries, and leases and fences must fail in time.
func AwaitingHosts(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), awaitHostsKey{}, true)))
	})
}

// await is check, but in a request of AwaitingHosts it first waits for a host that is still expected.
func (i *isolation) await(ctx context.Context, host string) error {
	if err := i.check(host); err == nil || ctx.Value(awaitHostsKey{}) == nil {
		return err
	}
	ctx, cancel := context.WithDeadline(ctx, i.expected)
	defer cancel()
	for {
		ended := i.ended.next()
		if err := i.check(host); err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

// connected records that a host takes its plan from this front end.
func (i *isolation) connected(ctx context.Context, db *store.DB, host string) {
	if _, was := i.hosts.LoadAndDelete(host); !was {
		return
	}
	i.ended.broadcast()
	if err := db.Write(ctx, func(tx store.Tx) error { return tx.EndIsolation(ctx, host) }); err != nil {
		slog.Warn("after a restart, this host must connect again before it is contacted", "node", host, "err", err)
	}
}
