package hosts

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"net/http"
	"sync"

	"eucad/roles/peer"
)

// A notifier wakes those who wait for something to change. The zero value is ready.
type notifier struct {
	mu sync.Mutex
	ch chan struct{}
}

// next returns a channel that closes when there is news again.
func (n *notifier) next() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ch == nil {
		n.ch = make(chan struct{})
	}
	return n.ch
}

func (n *notifier) broadcast() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ch != nil {
		close(n.ch)
		n.ch = nil
	}
}

// welcome streams what the caller would be told if it joined now, such as who
// is denied, whenever that changes. The position is a sum of what was told, so
// that a host which knows it all is told nothing, whoever told it.
func (p *Peers) welcome(w http.ResponseWriter, r *http.Request) {
	id, told := peer.Caller(r.Context()), peer.Since(r)
	err := peer.Stream(w, r, func(ctx context.Context) (string, any, error) {
		for {
			changed := p.changed.next()
			now, err := p.Authority.WelcomeOf(ctx, id)
			if err != nil {
				return "", nil, err
			}
			b, err := json.Marshal(now)
			if err != nil {
				return "", nil, err
			}
			sum := sha256.Sum256(b)
			if at := hex.EncodeToString(sum[:8]); at != told {
				told = at
				return at, now, nil
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return "", nil, ctx.Err()
			}
		}
	})
	if err != nil && r.Context().Err() == nil {
		slog.Debug("stopped sending host list updates to a host", "node", id.Name, "err", err)
	}
}
