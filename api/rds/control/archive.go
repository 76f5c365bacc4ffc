package control

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"time"

	"eucad/api/rds/channel"
	"eucad/store"
	"eucad/store/module/rds"
	"eucad/store/object"
)

const (
	// The row learns of new pieces after so many, or so many bytes.
	notePieces, noteBytes = 150, 64 << 20

	refreshTime = 2 * time.Second
	fresh       = 200 * time.Millisecond
)

// An archive is the current chain of a log. Its first piece is empty, and says where the log then ended.
type archive struct {
	chain  string
	pieces uint64
	end    channel.Cursor
	until  time.Time
	gap    bool

	unnoted  []storedPiece // the last ones, which the row may not count yet
	answered time.Time     // by the guest
	advanced chan struct{} // closed with its next answer
}

type storedPiece struct {
	number      uint64
	size, bytes int64 // as stored, and of log
}

func chainPrefix(account, database, chain string) string {
	return account + "/" + database + "/" + chain + "/"
}

func pieceName(prefix string, n uint64) string { return fmt.Sprintf("%s%012d", prefix, n) }

func pieceNumber(name string) uint64 {
	n, _ := strconv.ParseUint(path.Base(name), 10, 64) // only pieceName makes them
	return n
}

func (m *Manager) readPiece(ctx context.Context, name string) (channel.Piece, []byte, error) {
	var whole bytes.Buffer
	if err := m.logs.Get(ctx, name, &whole); err != nil {
		return channel.Piece{}, nil, fmt.Errorf("read the archived log %s: %w", name, err)
	}
	p, _, err := channel.SplitPiece(whole.Bytes())
	return p, whole.Bytes(), err
}

// loadArchive finds the end of the row's chain, unless that is known.
func (c *controller) loadArchive(ctx context.Context) error {
	var log rds.Log
	err := c.DB.Read(ctx, func(rx store.Rx) error {
		d, _, err := rds.Databases.Find(ctx, rx, c.id)
		log = d.Log
		return err
	})
	c.mu.Lock()
	known := c.archive.chain == log.Chain
	c.archive.unnoted = slices.DeleteFunc(slices.Clone(c.archive.unnoted), func(p storedPiece) bool {
		return p.number < log.Pieces
	})
	c.mu.Unlock()
	if err != nil {
		return err
	}
	if known {
		return c.loadEnded(ctx, log.Ended)
	}
	a := archive{chain: log.Chain, pieces: log.Pieces, until: log.Until, advanced: make(chan struct{})}
	if a.chain != "" {
		if err := c.findEnd(ctx, &a); err != nil {
			return err
		}
	}
	c.mu.Lock()
	c.archive = a
	c.mu.Unlock()
	return c.loadEnded(ctx, log.Ended)
}

// loadEnded finds the end of each former chain once. The row may count too few pieces, because a failover does not wait
// until the archive can be read.
func (c *controller) loadEnded(ctx context.Context, chains []rds.Chain) error {
	maps.DeleteFunc(c.ended, func(id string, _ archive) bool {
		return !slices.ContainsFunc(chains, func(c rds.Chain) bool { return c.ID == id })
	})
	for _, chain := range chains {
		if _, known := c.ended[chain.ID]; !known {
			a := archive{chain: chain.ID, pieces: chain.Pieces, until: chain.Until}
			if err := c.findEnd(ctx, &a); err != nil {
				return err
			}
			c.ended[chain.ID] = a
		}
	}
	return nil
}

func (c *controller) findEnd(ctx context.Context, a *archive) error {
	prefix := chainPrefix(c.account, c.id, a.chain)
	after := prefix
	if a.pieces > 0 {
		after = pieceName(prefix, a.pieces-1)
	}
	err := c.logs.Scan(ctx, prefix, after, func(v object.Version) bool {
		if a.gap = pieceNumber(v.Name) != a.pieces; !a.gap {
			a.unnoted = append(a.unnoted, storedPiece{a.pieces, v.Size, v.Size})
			a.pieces++
		}
		return !a.gap
	})
	if err != nil || a.pieces == 0 {
		return err
	}
	last, _, err := c.readPiece(ctx, pieceName(prefix, a.pieces-1))
	if object.IsLost(err) { // a restore has brought the records back further than the files
		a.gap = true
		return nil
	}
	a.end, a.until = last.End, later(a.until, last.Time)
	return err
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// transferLog archives a primary's log, or sends a restored copy that of its source.
func (s *session) transferLog(ctx context.Context, g guest, changed <-chan struct{}) error {
	const fix = "its newest commits cannot be restored meanwhile: free space for objects, or repair their backend"
	what := "the archived log of the database in " + s.boot.instance
	defer s.DB.Troubles().Clear(what)
	for sleep := idleEvery; sleep == 0 || s.wait(ctx, sleep, changed); {
		o, status := s.current()
		var err error
		more := false
		switch {
		case o == nil:
		case status.Phase == channel.NeedsLog:
			err = s.sendLog(ctx, g, o)
		case o.chain != "" && status.Phase == channel.Serving:
			more, err = s.archivePiece(ctx, g, o.chain)
		}
		if ctx.Err() != nil {
			break
		}
		if err != nil && len(o.names) > 0 {
			err = fmt.Errorf("%s of account %s: %w", o.names[0], s.account, err)
		}
		s.DB.Troubles().Note(what, err, fix)
		s.noteArchiving(err != nil && status.Phase == channel.Serving)
		if sleep = idleEvery; err != nil {
			sleep = 2 * busyEvery
		} else if more {
			sleep = 0
		}
	}
	return nil
}

func (s *session) noteArchiving(fails bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if fails == s.unarchived.IsZero() {
		s.unarchived = time.Time{}
		if fails {
			s.unarchived = s.DB.Clock().Now()
		}
		signal(s.wake)
	}
}

// archivePiece waits for the next piece, stores it, and reports whether the chain goes on.
func (s *session) archivePiece(ctx context.Context, g guest, chain string) (more bool, _ error) {
	s.mu.Lock()
	a := s.archive
	s.mu.Unlock()
	if a.chain != chain || a.gap {
		return false, nil
	}
	p, whole, err := g.piece(ctx, a.end)
	if err != nil {
		return false, err
	}
	now, keep := s.DB.Now(), !p.Gap && (p.Bytes > 0 || a.pieces == 0)
	if o, _ := s.current(); o == nil || o.chain != chain {
		return true, nil
	}
	if !p.Time.IsZero() && now.Sub(p.Time).Abs() > time.Second { // as after a pause
		if err := g.setClock(ctx); err != nil {
			return false, err
		}
	}
	if keep {
		name := pieceName(chainPrefix(s.account, s.id, chain), a.pieces)
		if err := s.logs.Put(ctx, name, bytes.NewReader(whole), int64(len(whole))); err != nil {
			return false, fmt.Errorf("store %s: %w", name, err)
		}
	}
	if p.Time.After(now.Add(time.Second)) {
		p.Time = now
	}
	s.advance(chain, p, keep, int64(len(whole)))
	return true, nil
}

func (c *controller) advance(chain string, p channel.Piece, stored bool, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := &c.archive
	if a.chain != chain {
		return
	}
	if stored {
		a.unnoted = append(slices.Clip(a.unnoted), storedPiece{a.pieces, size, p.Bytes})
		a.pieces, a.end = a.pieces+1, p.End
	}
	if a.gap = p.Gap; !p.Gap && !p.Time.IsZero() {
		a.until, a.answered = later(a.until, p.Time), c.DB.Clock().Now()
		close(a.advanced)
		a.advanced = make(chan struct{})
	}
	var unnoted int64
	for _, piece := range a.unnoted {
		unnoted += max(piece.size, piece.bytes)
	}
	if a.gap || stored && (a.pieces == 1 || len(a.unnoted) >= notePieces || unnoted >= noteBytes) {
		signal(c.wake)
	}
}

// refresh has the primary send what it has. An idle one sends nothing by itself, which costs the front end nothing.
func (c *controller) refresh(ctx context.Context) {
	ctx, cancel := c.DB.Clock().WithTimeout(ctx, refreshTime)
	defer cancel()
	c.mu.Lock()
	a := c.archive
	var primary guest
	for _, s := range c.sessions {
		if s.orders != nil && s.orders.chain == a.chain && s.status.Phase == channel.Serving {
			primary = s.guest
		}
	}
	c.mu.Unlock()
	if a.pieces == 0 || primary == nil || c.elapsed(a.answered) < fresh || primary.flush(ctx) != nil {
		return
	}
	select {
	case <-a.advanced:
	case <-ctx.Done():
	}
}

// sendLog streams the pieces from the snapshot to the time of a restore.
func (s *session) sendLog(ctx context.Context, g guest, o *orders) error {
	r, w := io.Pipe()
	read := make(chan error, 1)
	go func() {
		err := s.writePieces(ctx, w, o)
		w.CloseWithError(err)
		read <- err
	}()
	err := g.restore(ctx, r)
	r.Close()
	if readErr := <-read; object.IsLost(readErr) {
		s.mu.Lock()
		s.restoreErr = readErr
		s.mu.Unlock()
		signal(s.wake)
	}
	return err
}

func (s *session) writePieces(ctx context.Context, w io.Writer, o *orders) error {
	prefix := chainPrefix(s.account, o.source.Database, o.base.Chain)
	for n := o.base.Piece; n < o.source.Pieces; n++ {
		p, whole, err := s.readPiece(ctx, pieceName(prefix, n))
		if err != nil {
			return err
		}
		if _, err := w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(whole))), whole...)); err != nil {
			return err
		}
		if p.Time.After(o.source.Until.Add(maxSkew)) {
			break
		}
	}
	return binary.Write(w, binary.BigEndian, uint32(0))
}
