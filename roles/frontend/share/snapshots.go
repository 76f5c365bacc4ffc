package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"eucad/roles/frontend/recycle"
	"eucad/store"
	"eucad/store/base/file"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	stateTrouble = "the snapshots and imports of the account "

	refusal = "This account has used its share of the cloud's free space. Delete snapshots or other data, or ask the " +
		"operator to add space or to raise the limit '" + cloud.QuotaDiskShare + "'."
)

var errShare = cloud.Faultf("SnapshotLimitExceeded", refusal)

// AdmitBlock returns an error if a snapshot may not store another block. A client that writes the blocks gets a quota
// fault, and can try again. Any other snapshot fails, and block.ErrNoSnapshot makes its volume server give it up.
func (g *Guard) AdmitBlock(ctx context.Context, id string) error {
	if _, nearlyFull := g.stateSpace(); !nearlyFull {
		return nil
	}
	var s cloud.Snapshot
	var found bool
	err := g.db.Read(ctx, func(rx store.Rx) (err error) {
		s, found, err = ec2.Snapshots.Find(ctx, rx, id)
		return err
	})
	if err != nil || !found || ec2.IsBackupSnapshot(&s) || s.State == cloud.SnapshotCompleted { // the last is a repair
		return err
	}
	if err := g.admit(ctx, s.AccountID, 0); !errors.Is(err, errShare) || s.Direct != nil {
		return err
	}
	err = g.db.Write(ctx, func(tx store.Tx) error {
		s, found, err := ec2.Snapshots.Find(ctx, tx, id)
		if err != nil || !found || s.State != cloud.SnapshotPending {
			return err
		}
		s.State, s.Why = cloud.SnapshotError, refusal
		return ec2.Snapshots.Put(ctx, tx, s)
	})
	return cmp.Or(err, block.ErrNoSnapshot)
}

// LimitImport returns a reader of an import's source that fails when the account is over its share.
func (g *Guard) LimitImport(ctx context.Context, account string, r io.ReadCloser) io.ReadCloser {
	return &importReader{ReadCloser: r, admit: func(read int64) error { return g.admit(ctx, account, read) }}
}

type importReader struct {
	io.ReadCloser
	admit           func(read int64) error
	read, nextCheck int64
}

func (r *importReader) Read(b []byte) (int, error) {
	if r.read >= r.nextCheck {
		if err := r.admit(r.read); err != nil {
			return 0, err
		}
		r.nextCheck = r.read + block.BlockSize
	}
	n, err := r.ReadCloser.Read(b)
	r.read += int64(n)
	return n, err
}

func (g *Guard) stateSpace() (s space, nearlyFull bool) {
	if g.opt.Dir == "" {
		return s, false
	}
	var err error
	s.used, s.total, err = block.DirSpace(g.opt.Dir)
	return s, err == nil && s.nearlyFull() // the write reports a broken disk
}

// admit returns errShare if an account may add nothing to the state directory. It has so many bytes there that no row
// names yet.
func (g *Guard) admit(ctx context.Context, account string, unrecorded int64) error {
	problem, err := g.stateProblem(ctx, account, unrecorded)
	if problem == nil {
		return err
	}
	g.db.Troubles().Set(stateTrouble+account, problem, fix)
	g.refused.Store(account, unrecorded)
	s, _ := g.stateSpace()
	for _, p := range append(g.localPools(), place{}) {
		short := recycle.Shortage{Zone: p.name, Pool: p.pool, Used: s.used, Total: s.total}
		if soon, err := short.WillFree(ctx, g.db, g.BinUsage); soon || err != nil { // callers retry, as on a full disk
			return cmp.Or(err, fmt.Errorf("deleted data has yet to be purged: %w", file.ErrNoRoom))
		}
	}
	return errShare
}

// stateProblem returns nil unless the account is over its share of a nearly full state directory.
func (g *Guard) stateProblem(ctx context.Context, account string, unrecorded int64) (problem, err error) {
	s, nearlyFull := g.stateSpace()
	if !nearlyFull {
		return nil, nil
	}
	var limits cloud.Limits
	err = g.db.Read(ctx, func(rx store.Rx) (err error) {
		limits, err = rx.Limits(ctx, account)
		return err
	})
	if err != nil || isExempt(limits) {
		return nil, err
	}
	held, err := g.stateHoldings(ctx, s)
	if err != nil || !s.overShare(limits, held[account]+unrecorded) {
		return nil, err
	}
	return s.problem(g.NameOf(ctx, account), held[account]+unrecorded,
		"its new snapshot data and imports are refused"), nil
}

// reviewRefusals clears the reports of accounts that would no longer be refused.
func (g *Guard) reviewRefusals(ctx context.Context) error {
	for account, unrecorded := range g.refused.Range {
		problem, err := g.stateProblem(ctx, account.(string), unrecorded.(int64))
		if err != nil {
			return err
		}
		if problem == nil {
			g.refused.Delete(account)
			g.db.Troubles().Clear(stateTrouble + account.(string))
		}
	}
	return nil
}
