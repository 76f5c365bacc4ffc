package iam

import (
	"cmp"
	"context"
	"errors"

	"eucad/api/authz"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/iam"
)

// read makes an action of a handler that only reads. The handler starts by calling authorize, directly or
// through a function such as target, so that a denied caller learns nothing from other errors.
func read[In, Out any](do func(*server, context.Context, store.Rx, In) (Out, error)) service.Action[*server] {
	return service.Read(guarded(do))
}

// write is read for a handler that changes the store.
func write[In, Out any](do func(*server, context.Context, store.Tx, In) (Out, error)) service.Action[*server] {
	return service.Write(guarded(do))
}

// Context keys of lists of ARNs: those that a handler has authorized, and those that a request has changed.
type (
	authorizedKey struct{}
	changedKey    struct{}
)

// guarded makes a handler fail, and its transaction roll back, if it has not called authorize.
func guarded[T, In, Out any](
	do func(*server, context.Context, T, In) (Out, error),
) func(*server, context.Context, T, In) (Out, error) {
	return func(s *server, ctx context.Context, tx T, in In) (Out, error) {
		var authorized []string
		out, err := do(s, context.WithValue(ctx, authorizedKey{}, &authorized), tx, in)
		if err == nil && len(authorized) == 0 {
			return out, errors.New("the handler checked no permission")
		}
		if _, writes := any(tx).(store.Tx); writes {
			*ctx.Value(changedKey{}).(*[]string) = authorized
		}
		return out, err
	}
}

// audited gives the audit trail the ARNs on which a committed write was authorized. The trail could not find
// them by the rows' IDs, because a row may be deleted or renamed by then.
func audited(action service.Action[*server]) service.Action[*server] {
	run := action.Run
	action.Run = func(s *server, ctx context.Context, in any) (any, error) {
		var arns []string
		out, err := run(s, context.WithValue(ctx, changedKey{}, &arns), in)
		if r := query.FromContext(ctx); err == nil {
			r.Changed = append(r.Changed, arns...)
		}
		return out, err
	}
	return action
}

// A resource is what an action is authorized on.
type resource struct {
	arn   string
	shown string // replaces arn in a denial, if the stored path or spelling would show that the resource exists
	tags  []iam.Tag
	keys  authz.Keys // the action's other condition keys
}

// authorize checks the request's own action on a resource.
func authorize(ctx context.Context, r resource) error {
	return authorizeAs(ctx, query.FromContext(ctx).Action, r)
}

// authorizeAccount checks an action that has no resource-level permissions.
func authorizeAccount(ctx context.Context) error { return authorize(ctx, resource{arn: "*"}) }

// authorizeCreate checks the creation of a resource. With tags, it also needs tagAction, such as "TagUser".
// As on AWS, the request's tags also count as the resource's.
func authorizeCreate(ctx context.Context, r resource, tagAction string, added []wire.Tag) error {
	r.keys = append(tags.From(added).Keys(), r.keys...)
	for _, t := range added {
		r.tags = append(r.tags, iam.Tag{Key: *t.Key, Value: *t.Value})
	}
	if err := authorize(ctx, r); err != nil || len(added) == 0 {
		return err
	}
	return authorizeAs(ctx, tagAction, r)
}

// authorizeAs checks one of IAM's actions, such as "PassRole".
func authorizeAs(ctx context.Context, action string, r resource) error {
	if authorized, ok := ctx.Value(authorizedKey{}).(*[]string); ok {
		*authorized = append(*authorized, r.arn)
	}
	if !authz.Restricted(ctx) {
		return nil
	}
	p := authz.Permission{Action: "iam:" + action, Resource: r.arn, Keys: append(authz.Keys(nil), r.keys...)}
	_, resourceType, _, _ := iam.ParseARN(r.arn)
	for _, t := range r.tags {
		p.Keys.Add("aws:ResourceTag/"+t.Key, t.Value)
		if resourceType == string(iam.User) || resourceType == string(iam.Role) {
			p.Keys.Add("iam:ResourceTag/"+t.Key, t.Value)
		}
	}
	caller := authz.From(ctx)
	d := caller.Decide(&p)
	if d.Allowed {
		return nil
	}
	return caller.Refuse(&authz.Permission{Action: p.Action, Resource: cmp.Or(r.shown, r.arn), Keys: r.keys}, d)
}

// conditionKey returns one condition key, or none if the value is empty.
func conditionKey(name, value string) (keys authz.Keys) {
	keys.AddIfSet(name, value)
	return keys
}
