package notify

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"sync"
	"time"

	"eucad/store"
)

const (
	setting   = "notifications"
	storeTime = 3 * time.Second
)

// state is what the store keeps.
type state struct {
	Open     map[string]Event
	Backlogs map[string]backlog // by destination.id
}

// A keeper writes the state in the background, because a write to a failing disk cannot be interrupted.
type keeper struct {
	writing sync.WaitGroup

	mu            sync.Mutex
	saved, newest string
	busy          bool
}

// load reads the state. If it cannot, the current findings are reported again, which is better than silence.
func (n *Notifier) load(ctx context.Context) {
	if n.opt.DB == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	var text string
	var s state
	err := n.opt.DB.Read(ctx, func(rx store.Rx) (err error) {
		if text, err = rx.Setting(ctx, setting); err != nil || text == "" {
			return err
		}
		return json.Unmarshal([]byte(text), &s)
	})
	if err != nil {
		slog.Warn("cannot read which findings were reported", "err", err)
	}
	n.keeper.saved = text
	maps.Copy(n.tracker.open, s.Open)
	for _, r := range n.recipients {
		r.backlog = s.Backlogs[r.id]
	}
}

// save writes the state if it has changed. The next pass repeats a write that fails.
func (n *Notifier) save(ctx context.Context) {
	if n.opt.DB == nil {
		return
	}
	s := state{Open: n.tracker.open, Backlogs: map[string]backlog{}}
	for _, r := range n.recipients {
		s.Backlogs[r.id] = r.backlog
	}
	text, _ := json.Marshal(s) // strings and times cannot fail
	k := &n.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	k.newest = string(text)
	if !k.busy && k.newest != k.saved {
		k.busy = true
		k.writing.Go(func() { k.write(context.WithoutCancel(ctx), n.opt.DB) }) // a stop must not cause a repeat
	}
}

// write stores the newest state, until that is stored or a write fails.
func (k *keeper) write(ctx context.Context, db *store.DB) {
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	k.mu.Lock()
	defer k.mu.Unlock()
	for k.newest != k.saved {
		text := k.newest
		k.mu.Unlock()
		err := db.Write(ctx, func(tx store.Tx) error { return tx.PutSetting(ctx, setting, text) })
		k.mu.Lock()
		if err != nil {
			slog.Debug("cannot record which findings were reported", "err", err)
			break
		}
		k.saved = text
	}
	k.busy = false
}
