package redo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"eucad/store/sql/capture"
	"eucad/store/sql/sqlite"
)

// A Replayed says how far a log has brought a copy of its database.
type Replayed struct {
	Position capture.Position
	Time     time.Time // of the last piece that was read; zero if the log does not reach the copy
	Torn     bool      // an incomplete piece follows it

	// Short says why changes after Time are lost although the database was in use. It is nil if the log was read to its
	// end. Until is the latest time at which the log shows the database in use, or zero.
	Short error
	Until time.Time
}

// ErrNoLog says that no log continues a backup. Its copy of the database is unchanged.
var ErrNoLog = errors.New("no log continues this backup")

// ErrBehind is the Short of a log that is intact, but older than the copy.
var ErrBehind = errors.New("it does not reach the newest backup")

// errEnough ends a replay at the time that was asked for.
var errEnough = errors.New("the time is reached")

// Replay brings the SQLite file name, a copy of the database at a position, to the newest logged state, or to the last
// one up to a time that is not zero. It stops before a damaged piece, and does not sync the file. After any error but
// ErrNoLog, discard the file.
func (x *Files) Replay(ctx context.Context, name string, from capture.Position, to time.Time) (_ Replayed, err error) {
	chain := x.newestFrom(from)
	if chain == nil {
		return Replayed{}, ErrNoLog
	}
	c, err := sqlite.Open(name, 0)
	if err != nil {
		return Replayed{}, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	r := &replay{c: c, from: from, to: to, at: chain[0].After.Position}
	if r.rows, err = capture.NewReplayer(c); err != nil {
		return Replayed{}, err
	}
	// The journal only has to undo a damaged piece.
	err = c.Script(`PRAGMA journal_mode = DELETE; PRAGMA synchronous = OFF; PRAGMA cache_size = -65536; BEGIN`)
	if err != nil {
		return Replayed{}, err
	}
	out, err := x.follow(ctx, chain, r)
	switch {
	case err != nil:
		return Replayed{}, err
	case r.found:
		out.Position, out.Time = r.at, r.time
	case out.Short != nil:
		out.Position = from
	case r.at < from:
		out = Replayed{Position: from, Short: ErrBehind, Until: r.time}
	default:
		return Replayed{}, ErrNoLog
	}
	return out, cmp.Or(capture.Stop(&sqlite.Engine{Conn: c}), c.Exec(`COMMIT`))
}

// follow replays a chain, and says if it ends early.
func (x *Files) follow(ctx context.Context, chain []*file, r *replay) (out Replayed, _ error) {
	head := chain[len(chain)-1]
	for n, f := range chain {
		limit := int64(math.MaxInt64)
		if f != head {
			limit = chain[n+1].After.Size
		}
		switch err := f.pieces(ctx, x.Key, limit, r.piece); {
		case err == nil:
		case errors.Is(err, errEnough):
			return out, nil
		case f == head && f.isWhole() && errors.Is(err, errTorn) && f.modified.Sub(r.time) < 2*Heartbeat:
			out.Torn = true // as a crash leaves it, within the usual lag; parts appear complete or not at all
		case isDamage(err):
			return Replayed{Short: fmt.Errorf("%s: %w", f.name, err), Until: x.lastUse()}, nil
		default:
			return out, fmt.Errorf("%s: %w", f.name, err)
		}
	}
	if newer := x.newerThan(head); newer != nil {
		why := cmp.Or(newer.damage, errors.New("the files before it or their backup are missing"))
		return Replayed{Short: fmt.Errorf("%s: %w", newer.name, why), Until: x.lastUse()}, nil
	}
	if head.hasHole() {
		return Replayed{Short: fmt.Errorf("%s: one of its parts is missing", head.name), Until: x.lastUse()}, nil
	}
	return out, nil
}

// lastUse returns when the newest file was last written.
func (x *Files) lastUse() (last time.Time) {
	for _, f := range x.all {
		if f.modified.After(last) {
			last = f.modified.UTC()
		}
	}
	return last
}

type replay struct {
	c    *sqlite.Conn
	rows *capture.Replayer // nil only reads
	from capture.Position
	to   time.Time

	at    capture.Position
	time  time.Time
	found bool // the log has passed through from, so the copy is not of a fork
}

func (r *replay) piece(s stamp, in *frameReader) error {
	through := s.through(r.at)
	onPath := r.found || r.at == r.from || s.includes(r.from)
	switch {
	case !r.to.IsZero() && s.Time.After(r.to):
		r.found, r.at = onPath, max(r.at, r.from)
		return errEnough
	case through > r.from && !onPath:
		return ErrNoLog
	}
	var err error
	switch {
	case r.rows == nil:
		_, err = io.Copy(io.Discard, in)
	case len(s.Commits) == 0:
	case through <= r.from:
		err = r.rows.Skip(in)
	case in.last: // all of it is authentic
		err = r.rows.Apply(in)
	default:
		err = r.applyOrUndo(in)
	}
	if err == nil {
		r.found, r.at, r.time = onPath, through, s.Time
	}
	return err
}

// applyOrUndo applies a piece whose later frames may be damaged.
func (r *replay) applyOrUndo(in *frameReader) error {
	if err := r.c.Script(`COMMIT; BEGIN`); err != nil {
		return err
	}
	err := r.rows.Apply(in)
	if isDamage(err) {
		return cmp.Or(r.c.Script(`ROLLBACK; BEGIN`), err)
	}
	return err
}
