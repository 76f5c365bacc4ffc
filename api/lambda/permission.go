package lambda

import (
	"cmp"
	"context"
	"strconv"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/messaging"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/module/lambda"
)

// checkPolicyRevision accepts the RevisionId of a policy, or that of its version or alias.
func checkPolicyRevision(given *string, t *target, p *lambda.Policy) error {
	if len(p.Statements) > 0 && query.Val(given) == p.RevisionID {
		return nil
	}
	return checkRevision(given, t.revisionID(), "GetPolicy")
}

// ifNoAlias words the error for an alias that an existing function lacks.
func (t *target) ifNoAlias(err error) error {
	if t.alias != nil {
		return ifMissing(err, noAlias(t.arn()))
	}
	return err
}

func (s *server) addPermission(
	ctx context.Context, tx store.Tx, in *wire.AddPermissionInput,
) (*wire.AddPermissionOutput, error) {
	t, err := s.use(ctx, tx.Rx, "AddPermission", in.FunctionName, in.Qualifier, condition("Principal", *in.Principal),
		condition("FunctionUrlAuthType", query.Val(in.FunctionUrlAuthType)))
	switch {
	case err != nil:
		return nil, t.ifNoAlias(err)
	case t.qualifier == lambda.Latest:
		return nil, invalid("We currently do not support adding policies for $LATEST.")
	case in.FunctionUrlAuthType != nil && *in.Action != "lambda:InvokeFunctionUrl":
		return nil, invalid("FunctionUrlAuthType is only supported for lambda:InvokeFunctionUrl action")
	}
	p, err := findPolicy(ctx, tx, t.account, t.arn())
	if err := cmp.Or(err, checkPolicyRevision(in.RevisionId, t, p)); err != nil {
		return nil, err
	}
	st := statement{Sid: *in.StatementId, Action: *in.Action}
	st.when("ArnLike", "AWS:SourceArn", in.SourceArn)
	st.when("StringEquals", "AWS:SourceAccount", in.SourceAccount)
	st.when("StringEquals", "aws:PrincipalOrgID", in.PrincipalOrgID) // no caller has one
	st.when("StringEquals", "lambda:EventSourceToken", in.EventSourceToken)
	st.when("StringEquals", "lambda:FunctionUrlAuthType", in.FunctionUrlAuthType)
	if via := in.InvokedViaFunctionUrl; via != nil {
		st.when("Bool", "lambda:InvokedViaFunctionUrl", new(strconv.FormatBool(*via)))
	}
	text, err := s.allow(ctx, tx, p, st, *in.Principal)
	if err != nil {
		return nil, err
	}
	return &wire.AddPermissionOutput{Statement: &text}, t.revise(ctx, tx, p.RevisionID)
}

func (s *server) removePermission(
	ctx context.Context, tx store.Tx, in *wire.RemovePermissionInput,
) (*wire.RemovePermissionOutput, error) {
	r, err := s.parseName(ctx, *in.FunctionName, query.Val(in.Qualifier))
	if err != nil {
		return nil, err
	}
	p, err := findPolicy(ctx, tx, r.account, r.arn())
	if err != nil {
		return nil, err
	}
	var keys authz.Keys
	for _, st := range p.Statements {
		if st.ID == *in.StatementId {
			keys = condition("Principal", st.Principal)
		}
	}
	t, err := open(ctx, tx.Rx, "RemovePermission", r, keys)
	if err != nil {
		return nil, t.ifNoAlias(ifMissing(err, missing("No policy found for: %s", r.arn())))
	}
	if err := checkPolicyRevision(in.RevisionId, t, p); err != nil {
		return nil, err
	}
	if err := disallow(ctx, tx, p, *in.StatementId); err != nil {
		return nil, err
	}
	return nil, t.revise(ctx, tx, p.RevisionID)
}

func (s *server) getPolicy(ctx context.Context, rx store.Rx, in *wire.GetPolicyInput) (*wire.GetPolicyOutput, error) {
	t, err := s.use(ctx, rx, "GetPolicy", in.FunctionName, in.Qualifier)
	if err != nil {
		return nil, ifMissing(err, errNoResource)
	}
	p, ok, err := lambda.Policies.Find(ctx, rx, t.arn())
	if !ok {
		return nil, cmp.Or(err, errNoResource)
	}
	text, err := messaging.ShowPolicy(ctx, rx, s.Directory, p.Document(), p.Bindings)
	return &wire.GetPolicyOutput{Policy: &text, RevisionId: &p.RevisionID}, err
}

// layerPolicy returns the policy of a layer's version, if the caller may perform the action and has its revision.
func (s *server) layerPolicy(
	ctx context.Context, rx store.Rx, action string, name *string, number *int64, revision *string,
) (*lambda.Policy, error) {
	l, err := s.useLayer(ctx, rx, action, name, number)
	if err != nil {
		return nil, err
	}
	p, err := findPolicy(ctx, rx, l.AccountID, l.ARN)
	return p, cmp.Or(err, checkRevision(revision, p.RevisionID, "GetLayerPolicy"))
}

func (s *server) addLayerPermission(
	ctx context.Context, tx store.Tx, in *wire.AddLayerVersionPermissionInput,
) (*wire.AddLayerVersionPermissionOutput, error) {
	p, err := s.layerPolicy(ctx, tx.Rx, "AddLayerVersionPermission", in.LayerName, in.VersionNumber, in.RevisionId)
	if err != nil {
		return nil, err
	}
	st := statement{Sid: *in.StatementId, Action: *in.Action}
	st.when("StringEquals", "aws:PrincipalOrgID", in.OrganizationId)
	text, err := s.allow(ctx, tx, p, st, *in.Principal)
	return &wire.AddLayerVersionPermissionOutput{Statement: &text, RevisionId: &p.RevisionID}, err
}

func (s *server) removeLayerPermission(
	ctx context.Context, tx store.Tx, in *wire.RemoveLayerVersionPermissionInput,
) (*wire.RemoveLayerVersionPermissionOutput, error) {
	p, err := s.layerPolicy(ctx, tx.Rx, "RemoveLayerVersionPermission", in.LayerName, in.VersionNumber, in.RevisionId)
	if err != nil {
		return nil, err
	}
	return nil, disallow(ctx, tx, p, *in.StatementId)
}

func (s *server) getLayerPolicy(
	ctx context.Context, rx store.Rx, in *wire.GetLayerVersionPolicyInput,
) (*wire.GetLayerVersionPolicyOutput, error) {
	p, err := s.layerPolicy(ctx, rx, "GetLayerVersionPolicy", in.LayerName, in.VersionNumber, nil)
	switch {
	case err != nil:
		return nil, err
	case len(p.Statements) == 0:
		return nil, errNoPolicy
	}
	return &wire.GetLayerVersionPolicyOutput{Policy: new(p.Document()), RevisionId: &p.RevisionID}, nil
}
