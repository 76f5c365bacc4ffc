package lambda

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// permissions leave the actions on a resource to their handlers, which call authorize in their transaction.
func permissions() authz.Declarations {
	all := authz.Declarations{}
	for name := range actions {
		all[name] = authz.Public
	}
	for _, name := range []string{
		"GetAccountSettings", "ListEventSourceMappings", "ListFunctions", "ListLayerVersions", "ListLayers",
	} {
		all[name] = authz.OnAny("lambda:" + name)
	}
	return all
}

// condition returns one of Lambda's condition keys, unless it has no value.
func condition(name string, values ...string) authz.Keys {
	if len(values) == 0 || values[0] == "" {
		return nil
	}
	return authz.Keys{{Name: "lambda:" + name, Values: values}}
}

// A resource is what an action is authorized on. It need not exist.
type resource struct {
	arn, owner string
	tags       map[string]string
}

func (r resource) authorize(ctx context.Context, rx store.Rx, action string, keys ...authz.Keys) (err error) {
	p := authz.Permission{Action: "lambda:" + action, Resource: r.arn, Owner: r.owner, Keys: slices.Concat(keys...)}
	for key, value := range r.tags {
		p.Keys.Add("aws:ResourceTag/"+key, value)
	}
	// A resource's policy only allows, so most calls need not read it.
	if c := authz.From(ctx); c != nil && !c.Decide(&p).Allowed {
		if p.Policy, err = loadPolicy(ctx, rx, r.arn); err != nil {
			return err
		}
	}
	if err := authz.Check(ctx, p); err != nil {
		return err
	}
	return cmp.Or(service.CheckOwner(ctx, rx, r.owner), service.CheckNotHeld(ctx, rx, r.owner))
}

func loadPolicy(ctx context.Context, rx store.Rx, arn string) (*policy.Policy, error) {
	stored, ok, err := lambda.Policies.Find(ctx, rx, arn)
	if !ok {
		return nil, err
	}
	p, err := policy.Load(stored.Document())
	if err != nil {
		return nil, fmt.Errorf("load the policy of %s: %w", arn, err)
	}
	p.Bindings = stored.Bindings
	return p, nil
}

// checkOwn refuses what only the owner of a resource can do, whatever its policy says.
func checkOwn(ctx context.Context, owner, what string) error {
	if owner == service.Account(ctx) {
		return nil
	}
	return cloud.Faultf(cloud.AccessDeniedJSON, "Only the account %s can %s.", owner, what)
}

// A target has the rows that a ref names.
type target struct {
	ref
	function lambda.Function
	alias    *lambda.Alias  // nil unless the qualifier is one
	version  lambda.Version // of an alias: its main one
}

func (t *target) resource() resource { return resource{t.arn(), t.account, t.function.Tags} }

// load checks no permission. If something is missing, it returns what it has found along with the error.
func load(ctx context.Context, rx store.Rx, r ref) (t *target, err error) {
	t = &target{ref: r}
	var ok bool
	t.function, ok, err = lambda.Functions.Find(ctx, rx, r.functionARN)
	version := cmp.Or(r.qualifier, lambda.Latest)
	if ok && !isVersion(version) {
		t.alias = new(lambda.Alias)
		*t.alias, ok, err = lambda.Aliases.Find(ctx, rx, r.arn())
		version = t.alias.Version
	}
	if ok {
		t.version, ok, err = lambda.Versions.Find(ctx, rx, r.functionARN+":"+version)
	}
	if !ok && err == nil {
		err = noFunction(r.arn())
	}
	return t, err
}

func noFunction(arn string) error { return missing("Function not found: %s", arn) }

// open is load for a caller who may perform an action. Others do not learn what is missing.
func open(ctx context.Context, rx store.Rx, action string, r ref, keys ...authz.Keys) (*target, error) {
	t, err := load(ctx, rx, r)
	ownService := authz.From(ctx).ServicePrincipal != "" && r.account == service.Account(ctx)
	if err != nil && (!isMissing(err) || ownService) {
		return t, err
	}
	return t, cmp.Or(t.resource().authorize(ctx, rx, action, keys...), err)
}

// use is open for the members of a request. Its target is never nil.
func (s *server) use(
	ctx context.Context, rx store.Rx, action string, name, qualifier *string, keys ...authz.Keys,
) (*target, error) {
	r, err := s.parseName(ctx, *name, query.Val(qualifier))
	if err != nil {
		return &target{ref: r}, err
	}
	return open(ctx, rx, action, r, keys...)
}

// useFunction is use for an action on a function as a whole. The target's version is $LATEST.
func (s *server) useFunction(
	ctx context.Context, rx store.Rx, action string, name *string, keys ...authz.Keys,
) (*target, error) {
	r, err := s.parseName(ctx, *name, "")
	if err == nil && r.qualifier != "" && r.qualifier != lambda.Latest {
		err = errQualified
	}
	if r.qualifier = ""; err != nil {
		return &target{ref: r}, err
	}
	return open(ctx, rx, action, r, keys...)
}

var errQualified = invalid("This operation is permitted on Lambda functions only. Aliases and versions do not " +
	"support this operation. Please specify either a function name or an unqualified function ARN.")

// revise gives a target's alias, or else its version, a new RevisionId.
func (t *target) revise(ctx context.Context, tx store.Tx, id string) error {
	if t.alias != nil {
		t.alias.RevisionID = id
		return lambda.Aliases.Put(ctx, tx, *t.alias)
	}
	t.version.RevisionID = id
	return t.version.Save(ctx, tx)
}

func (t *target) revisionID() string {
	if t.alias != nil {
		return t.alias.RevisionID
	}
	return t.version.RevisionID
}
