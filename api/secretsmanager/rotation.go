package secretsmanager

import (
	"cmp"
	"context"
	"time"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/messaging"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

// openRotation returns a secret with the function and the rules that a request gives it.
func (s *server) openRotation(ctx context.Context, rx store.Rx, in *wire.RotateSecretInput) (*sm.Secret, error) {
	secret, err := s.open(ctx, rx, "RotateSecret", *in.SecretId, condition("RotationLambdaARN", in.RotationLambdaARN),
		condition("ModifyRotationRules", new(in.RotationRules != nil)),
		condition("RotateImmediately", cmp.Or(in.RotateImmediately, new(true))))
	if err != nil {
		return nil, err
	}
	r := &secret.Rotation
	r.Function = cmp.Or(query.Val(in.RotationLambdaARN), r.Function)
	if given := in.RotationRules; given != nil {
		r.Rules = sm.Rules{Days: query.Val(given.AutomaticallyAfterDays), Expression: query.Val(given.ScheduleExpression),
			Duration: query.Val(given.Duration)}
	}
	switch err := r.Rules.Check(rx.Now()); {
	case err != nil:
		return nil, cloud.Faultf(invalidParameter, "The RotationRules are not valid: %v.", err)
	case secret.Owner.Service != "" && r.Function != "":
		return nil, cloud.Faultf(invalidRequest, "%s rotates this secret, so it takes no function.", secret.Owner.Service)
	case secret.Owner.Service != "":
		return secret, nil
	case r.Function == "":
		return nil, cloud.Faultf(invalidRequest, "No Lambda rotation function ARN is associated with this secret.")
	case !delivery.IsFunction(r.Function, s.Site.Region):
		return nil, cloud.Faultf(invalidRequest, "Invalid rotation Lambda ARN. Ensure the ARN matches format "+
			"arn:aws:lambda:%s:<account>:function:<functionName>.", s.Site.Region)
	}
	return secret, authz.Check(ctx, authz.Permission{Action: "lambda:InvokeFunction", Resource: r.Function})
}

// prepareRotation asks Lambda whether the function takes calls for this secret.
func (s *server) prepareRotation(ctx context.Context, in *wire.RotateSecretInput) (*wire.RotateSecretInput, error) {
	var secret *sm.Secret
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		secret, err = s.openRotation(ctx, rx, in)
		return err
	})
	if err != nil || secret.Owner.Service != "" {
		return in, err
	}
	err = s.deliveries.Send(ctx, delivery.Delivery{Account: secret.AccountID, Service: sm.Principal,
		SourceARN: secret.ARN, Target: secret.Rotation.Function, DryRun: true})
	if err != nil && !delivery.Temporary(err) { // Terraform's provider waits for IAM after this code
		err = &cloud.Fault{Code: cloud.AccessDeniedJSON, Detail: err.Error(), Msg: "Secrets Manager cannot invoke the " +
			"specified Lambda function. Ensure that the function policy grants access to the principal " + sm.Principal + "."}
	}
	return in, err
}

var errUnfinished = cloud.Faultf(invalidRequest,
	"A previous rotation isn't complete. That rotation will be reattempted.")

func (s *server) rotateSecret(
	ctx context.Context, tx store.Tx, in *wire.RotateSecretInput,
) (*wire.RotateSecretOutput, error) {
	secret, err := s.openRotation(ctx, tx.Rx, in)
	if err == nil && secret.Rotation.Run.Test {
		err = secret.EndRun(ctx, tx)
	}
	if err != nil {
		return nil, err
	}
	r, unfinished := &secret.Rotation, secret.Unfinished()
	token, now := cmp.Or(query.Val(in.ClientRequestToken), protocol.NewID()), *cmp.Or(in.RotateImmediately, new(true))
	if r.Enabled && unfinished != "" && unfinished != token {
		return nil, cmp.Or(reattempt(ctx, tx, secret.ARN), service.Partial(errUnfinished))
	}
	if !r.Enabled || in.RotationRules != nil {
		r.Enabled, r.Next = true, r.Rules.Next(tx.Now())
	}
	out := &wire.RotateSecretOutput{ARN: &secret.ARN, Name: &secret.Name, VersionId: new(cmp.Or(unfinished, token))}
	switch {
	case unfinished == "" && secret.Version(token) != nil: // the request is a repetition
	case secret.Owner.Service != "" && now:
		err = s.rotateOwned(ctx, tx, secret, token)
	case secret.Owner.Service != "":
		out.VersionId = nil
	case now:
		err = secret.Rotate(ctx, tx, *out.VersionId, false, traceOf(ctx))
	case unfinished == "":
		err = cmp.Or(s.copyCurrent(ctx, tx, secret, token), secret.Rotate(ctx, tx, token, true, traceOf(ctx)))
	}
	if err != nil {
		return nil, err
	}
	return out, secret.Grow(ctx, tx)
}

func traceOf(ctx context.Context) string { return messaging.TraceHeader(service.TraceHeader(ctx)) }

// reattempt repeats a rotation with its stored settings.
func reattempt(ctx context.Context, tx store.Tx, arn string) error {
	secret, _, err := sm.Find(ctx, tx, arn)
	if err != nil {
		return err
	}
	return cmp.Or(secret.Rotate(ctx, tx, secret.Unfinished(), false, traceOf(ctx)), secret.Save(ctx, tx))
}

// copyCurrent gives the version of a test a value that should pass it. It gets none if KMS refuses the caller.
func (s *server) copyCurrent(ctx context.Context, tx store.Tx, secret *sm.Secret, id string) error {
	current := secret.Version(secret.Stages[sm.Current])
	if current == nil {
		return nil
	}
	v := &sm.Version{ID: id, Binary: current.Binary}
	plain, err := s.decrypt(ctx, tx.Rx, secret, current)
	if err == nil {
		err = s.encrypt(ctx, tx, secret, v, "GenerateDataKey", plain)
	}
	switch {
	case err == nil:
		return secret.AddVersion(ctx, tx, v, []string{sm.Pending})
	case cloud.FaultCode(err) != "":
		return nil
	}
	return err
}

// cancelRotateSecret leaves the label of an unfinished version, as AWS does. The next rotation continues with it.
func (s *server) cancelRotateSecret(
	ctx context.Context, tx store.Tx, in *wire.CancelRotateSecretInput,
) (*wire.CancelRotateSecretOutput, error) {
	secret, err := s.open(ctx, tx.Rx, "CancelRotateSecret", *in.SecretId)
	if err != nil {
		return nil, err
	}
	secret.Rotation.Enabled, secret.Rotation.Next = false, time.Time{}
	err = cmp.Or(secret.EndRun(ctx, tx), secret.Save(ctx, tx))
	return &wire.CancelRotateSecretOutput{ARN: &secret.ARN, Name: &secret.Name,
		VersionId: service.Optional(secret.Unfinished())}, err
}

func describeRotation(e *wire.SecretListEntry, r *sm.Rotation) {
	if r.Function == "" && e.OwningService == nil {
		return
	}
	e.RotationEnabled, e.LastRotatedDate = &r.Enabled, service.Optional(r.Last)
	e.RotationLambdaARN = service.Optional(r.Function)
	e.RotationRules = service.Optional(wire.RotationRulesType{AutomaticallyAfterDays: service.Optional(r.Rules.Days),
		ScheduleExpression: service.Optional(r.Rules.Expression), Duration: service.Optional(r.Rules.Duration)})
	if !r.Next.IsZero() { // AWS gives the last second of the window
		e.NextRotationDate = new(r.Rules.WindowEnd(r.Next).Add(-time.Second))
	}
}

// listWork is a service.WorkLister.
func listWork(ctx context.Context, rx store.Rx, account string) ([]service.Work, error) {
	all, err := sm.Rotating(ctx, rx, account)
	return service.Convert(all, func(s *sm.Secret) service.Work {
		return service.Work{Kind: "secret rotation", Name: s.Name,
			Targets: []string{cmp.Or(s.Rotation.Function, s.Owner.ID)}}
	}), err
}
