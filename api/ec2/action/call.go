package action

import (
	"context"
	"slices"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// A server is a pointer to a family's Server, which has its Env embedded.
type server interface {
	service.Server
	env() *Env
}

func (e *Env) env() *Env { return e }

// Store implements service.Server.
func (e *Env) Store() *store.DB { return e.DB }

// Read is service.Read.
func Read[S server, In, Out any](
	do func(S, context.Context, store.Rx, In) (Out, error),
) service.Action[S] {
	return service.Read(do)
}

// Held is Read for an action that clients wait by: with ids named, it is answered once all
// of these are at rest, or after a while; see Env.Hold.
func Held[S server, In, Out, T any](
	t *store.Table[T], ids func(In) []string, rest func(*T) bool,
	do func(S, context.Context, store.Rx, In) (Out, error),
) service.Action[S] {
	return service.Handle(func(s S, ctx context.Context, in In) (out Out, err error) {
		if named := ids(in); len(named) > 0 && !query.DryRun(ctx) {
			err := s.env().Hold(ctx, func() (all bool, err error) {
				err = s.env().DB.Read(ctx, func(rx store.Rx) error {
					list, err := List(ctx, rx, t, named...)
					all = !slices.ContainsFunc(list, func(v T) bool { return !rest(&v) })
					if cloud.FaultCode(err) != "" { // which do is to tell
						all, err = true, nil
					}
					return err
				})
				return all, err
			})
			if err != nil {
				return out, err
			}
		}
		err = s.env().DB.Read(ctx, func(rx store.Rx) (err error) {
			out, err = do(s, ctx, rx, in)
			return err
		})
		return out, err
	})
}

// Call makes an Action of a method that gets no transaction: it needs none, or
// it lasts longer than one may (it waits for commits, see Env.Hold; it asks a
// node) and opens its own. Say at the method which of these it is.
func Call[S server, In, Out any](
	do func(S, context.Context, In) (Out, error),
) service.Action[S] {
	return service.Handle(do)
}

// Write is service.Write.
func Write[S server, In, Out any](
	do func(S, context.Context, store.Tx, In) (Out, error),
) service.Action[S] {
	return service.Write(do)
}

// Prepare is service.Prepare.
func Prepare[S server, In, P, Out any](
	prepare func(S, context.Context, In) (P, error),
	do func(S, context.Context, store.Tx, P) (Out, error),
) service.Action[S] {
	return service.Prepare(prepare, do)
}

// Repeat is service.Repeat.
func Repeat[S server, In, P, Out any](
	prepare func(S, context.Context, In) (P, error),
	do func(S, context.Context, store.Tx, P) (Out, error),
	keep func(Out) (string, error),
	again func(S, context.Context, store.Tx, P, string) (Out, error),
) service.Action[S] {
	return service.Repeat(prepare, do, keep, again)
}

// Partial is service.Partial.
func Partial(fault error) error { return service.Partial(fault) }
