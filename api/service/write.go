package service

import (
	"context"
	"errors"

	"eucad/store"
	"eucad/store/cloud"
)

// A change is the part of a Write that runs in the transaction; see Repeat.
type change struct {
	request any
	do      func(store.Tx) (any, error)
	keep    func(out any) (string, error)
	again   func(tx store.Tx, stored string) (any, error)
}

func write(ctx context.Context, db *store.DB, c change) (out any, err error) {
	var rest *partial
	t := tokenOf(ctx)
	err = db.Write(ctx, func(tx store.Tx) error {
		t := t
		stored, found, err := t.find(ctx, tx, c.request)
		if err == nil && found {
			out, err = c.again(tx, stored)
		}
		if err != nil || found {
			return err
		}
		out, err = c.do(tx)
		if part, ok := errors.AsType[*partial](err); ok {
			rest = part
			return tx.Audit(ctx)
		}
		if err == nil && t.token != "" {
			if stored, err = c.keep(out); err == nil {
				err = t.keep(ctx, tx, stored)
			}
		}
		if commit := callOf(ctx).hooks.Commit; err == nil && commit != nil {
			err = commit(tx, wireOf(orEmpty(out)))
		}
		if err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	if s := callOf(ctx).service; s.Codes.ClientToken != "" && cloud.FaultCode(err) == store.TokenMismatch {
		return nil, s.fault(s.Codes.ClientToken, err.Error())
	}
	if rest != nil && (err == nil || errors.Is(err, cloud.ErrDryRun)) {
		return nil, rest.fault
	}
	return out, err
}

// Audited runs change in a write transaction, together with the audit record of the current call.
func Audited(ctx context.Context, s Server, change func(store.Tx) error) error {
	return s.Store().Write(ctx, func(tx store.Tx) error {
		if err := change(tx); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
}

// Partial is the error of a method that has done a part of what it was asked
// for: that part stays, though the call is answered with the fault. EC2 does so
// where it works zone by zone.
func Partial(fault error) error { return &partial{fault} }

type partial struct{ fault error }

func (p *partial) Error() string { return "done in part: " + p.fault.Error() }
