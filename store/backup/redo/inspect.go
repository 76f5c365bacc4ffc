package redo

import (
	"cmp"
	"context"
	"io"
	"math"

	"eucad/store/sql/capture"
)

// Verify reads the log after a position, and returns why a replay would end early. A log that has yet to reach the
// position is no fault.
func (x *Files) Verify(ctx context.Context, from capture.Position) (short, err error) {
	chain := x.newestFrom(from)
	if chain == nil {
		for _, f := range x.all {
			short = cmp.Or(short, f.damage)
		}
		return short, nil
	}
	out, err := x.follow(ctx, chain, &replay{from: from, at: chain[0].After.Position, found: true})
	return out.Short, err
}

// End returns the epoch of the newest file, and the last position that it has. Both are 0 without a readable one.
func (x *Files) End(ctx context.Context) (epoch uint64, at capture.Position, _ error) {
	if len(x.all) == 0 || x.all[0].damage != nil {
		return 0, 0, nil
	}
	head := x.all[0]
	at = head.After.Position
	err := head.pieces(ctx, x.Key, math.MaxInt64, func(s stamp, in *frameReader) error {
		at = s.through(at)
		_, err := io.Copy(io.Discard, in)
		return err
	})
	if isDamage(err) {
		err = nil
	}
	return head.Epoch, at, err
}
