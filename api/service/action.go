package service

import (
	"context"
	"maps"
	"reflect"

	"eucad/store"
)

// A Server is the receiver of a service's handlers.
type Server interface{ Store() *store.DB }

// An Action is a handler that is a method of S.
//
// The type parameters In and Out of the functions that make one are pointers to wire structs. Go compiles a generic
// function once for all pointer types, but again for each struct type.
type Action[S any] struct {
	Run func(s S, ctx context.Context, in any) (any, error)

	input      reflect.Type
	idempotent bool // it only reads, or it honours an idempotency key
}

// A Table holds actions by name. scripts/genwire generates the types of those that it finds in the source.
type Table[S any] map[string]Action[S]

// Actions are the tables of a service, bound to their servers.
type Actions map[string]BoundAction

// A BoundAction is an Action with its server.
type BoundAction struct {
	run        func(ctx context.Context, in any) (any, error)
	input      reflect.Type
	idempotent bool
}

// Bind returns the actions of tables, served by s.
func Bind[S any](s S, tables ...Table[S]) Actions {
	all := Actions{}
	for _, table := range tables {
		for name, a := range table {
			run := func(ctx context.Context, in any) (any, error) { return a.Run(s, ctx, in) }
			all[name] = BoundAction{run, a.input, a.idempotent}
		}
	}
	return all
}

// Join returns the actions of several servers.
func Join(parts ...Actions) Actions {
	all := Actions{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return all
}

// Handle makes an Action of a method that needs no transaction, or opens its own. A nil output is an empty one.
func Handle[S, In, Out any](do func(S, context.Context, In) (Out, error)) Action[S] {
	return Action[S]{input: reflect.TypeFor[In](),
		Run: func(s S, ctx context.Context, in any) (any, error) { return do(s, ctx, in.(In)) }}
}

// Read makes an Action of a method that reads the cloud, in one transaction.
func Read[S Server, In, Out any](do func(S, context.Context, store.Rx, In) (Out, error)) Action[S] {
	run := func(s S, ctx context.Context, in any) (out any, err error) {
		err = s.Store().Read(ctx, func(rx store.Rx) (err error) {
			if callOf(ctx).turnedOutLarge() {
				return errLarge
			}
			out, err = do(s, ctx, rx, in.(In))
			return err
		})
		return out, err
	}
	return Action[S]{run, reflect.TypeFor[In](), true}
}

// Write makes an Action of a method that changes the cloud, in one transaction. The call is in the audit trail if,
// and only if, it is done. One with a client token is done once: its output is stored, and returned again.
//
// The transaction is the only one that writes, so the method must be quick. It checks the request first, so that an
// invalid one costs no reads.
func Write[S Server, In, Out any](do func(S, context.Context, store.Tx, In) (Out, error)) Action[S] {
	return Prepare(func(_ S, _ context.Context, in In) (In, error) { return in, nil }, do)
}

// Prepare is Write for an action with slow work that needs no transaction, such as parsing a large request or
// generating a key. The method gets what prepare returns.
func Prepare[S Server, In, P, Out any](
	prepare func(S, context.Context, In) (P, error), do func(S, context.Context, store.Tx, P) (Out, error),
) Action[S] {
	return Repeat(prepare, do, func(out Out) (string, error) { return storeOutput(out) },
		func(s S, ctx context.Context, tx store.Tx, _ P, stored string) (out Out, err error) {
			err = loadOutput(ctx, tx.Rx, s, stored, &out)
			return out, err
		})
}

// Repeat is Prepare for an action whose output differs when the request is sent again: keep returns what a client
// token stores of an output, and again makes one of that.
func Repeat[S Server, In, P, Out any](
	prepare func(S, context.Context, In) (P, error), do func(S, context.Context, store.Tx, P) (Out, error),
	keep func(Out) (string, error), again func(S, context.Context, store.Tx, P, string) (Out, error),
) Action[S] {
	run := func(s S, ctx context.Context, in any) (any, error) {
		p, err := prepare(s, ctx, in.(In))
		if err != nil {
			return nil, err
		}
		return write(ctx, s.Store(), change{
			request: p,
			do:      func(tx store.Tx) (any, error) { return do(s, ctx, tx, p) },
			keep:    func(out any) (string, error) { return keep(out.(Out)) },
			again:   func(tx store.Tx, stored string) (any, error) { return again(s, ctx, tx, p, stored) },
		})
	}
	return Action[S]{run, reflect.TypeFor[In](), true}
}

// Then is a Write whose response waits for what has to follow it. then is called once the write is durable.
func Then[S, Out any](a Action[S], then func(S, context.Context, Out) error) Action[S] {
	first := a.Run
	a.Run = func(s S, ctx context.Context, in any) (any, error) {
		out, err := first(s, ctx, in)
		if err != nil {
			return nil, err
		}
		out = orEmpty(out)
		return out, then(s, ctx, out.(Out))
	}
	return a
}

func orEmpty(out any) any {
	if v := reflect.ValueOf(out); v.IsNil() {
		return reflect.New(v.Type().Elem()).Interface()
	}
	return out
}
