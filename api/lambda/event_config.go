package lambda

import (
	"cmp"
	"context"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/module/lambda"
)

var errNoFunction = missing("The function doesn't exist.")

func describeEventConfig(c *lambda.EventConfig) wire.FunctionEventInvokeConfig {
	return wire.FunctionEventInvokeConfig{FunctionArn: &c.ARN, LastModified: &c.Modified,
		MaximumRetryAttempts: c.Retries, MaximumEventAgeInSeconds: c.MaxAgeSeconds,
		DestinationConfig: &wire.DestinationConfig{
			OnSuccess: &wire.OnSuccess{Destination: service.Optional(c.OnSuccess)},
			OnFailure: &wire.OnFailure{Destination: service.Optional(c.OnFailure)}}}
}

// eventConfig returns that of a target. err is the result of opening the target.
func (t *target) eventConfig(ctx context.Context, rx store.Rx, err error) (*lambda.EventConfig, error) {
	if err != nil && !isMissing(err) {
		return nil, err
	}
	none := missing("The function %s doesn't have an EventInvokeConfig", t.qualifiedARN())
	if err != nil {
		return nil, none
	}
	c, ok, err := lambda.EventConfigs.Find(ctx, rx, t.qualifiedARN())
	if !ok {
		return nil, cmp.Or(err, none)
	}
	return &c, nil
}

// saveEventConfig applies a request to c, and stores it.
func (s *server) saveEventConfig(
	ctx context.Context, tx store.Tx, t *target, c *lambda.EventConfig, in *wire.PutFunctionEventInvokeConfigInput,
) error {
	if in.DestinationConfig == nil && in.MaximumRetryAttempts == nil && in.MaximumEventAgeInSeconds == nil {
		return invalid("You must specify at least one of error handling or destination setting.")
	}
	c.Retries = cmp.Or(in.MaximumRetryAttempts, c.Retries)
	c.MaxAgeSeconds = cmp.Or(in.MaximumEventAgeInSeconds, c.MaxAgeSeconds)
	given := query.Val(in.DestinationConfig)
	success := query.Val(query.Val(given.OnSuccess).Destination)
	failure := query.Val(query.Val(given.OnFailure).Destination)
	err := cmp.Or(s.checkResultTarget(ctx, tx.Rx, t, success), s.checkResultTarget(ctx, tx.Rx, t, failure))
	if err != nil {
		return err
	}
	if given.OnSuccess != nil {
		c.OnSuccess = success
	}
	if given.OnFailure != nil {
		c.OnFailure = failure
	}
	c.Modified, c.Origin = tx.Now(), authz.CredentialsOf(ctx)
	return lambda.EventConfigs.Put(ctx, tx, *c)
}

// checkResultTarget checks a destination for the results of t's calls, which may be "".
func (s *server) checkResultTarget(ctx context.Context, rx store.Rx, t *target, destination string) error {
	if destination == "" {
		return nil
	}
	if arn.Parse(destination).Service == "lambda" {
		r, err := s.parseName(ctx, destination, "")
		if err == nil && r.account == t.account {
			_, err = load(ctx, rx, r)
		}
		if err != nil {
			return ifMissing(err, invalid("The destination ARN %s is invalid.", destination))
		}
		if r.qualifiedARN() == t.qualifiedARN() {
			return invalid("You can't specify the function as a destination for itself.")
		}
	}
	return s.checkDestination(ctx, rx, &t.version, destination)
}

func (s *server) putEventConfig(
	ctx context.Context, tx store.Tx, in *wire.PutFunctionEventInvokeConfigInput,
) (*wire.PutFunctionEventInvokeConfigOutput, error) {
	t, err := s.use(ctx, tx.Rx, "PutFunctionEventInvokeConfig", in.FunctionName, in.Qualifier)
	if err != nil {
		return nil, ifMissing(err, errNoFunction)
	}
	c := &lambda.EventConfig{ARN: t.qualifiedARN(), AccountID: t.account}
	err = s.saveEventConfig(ctx, tx, t, c, in)
	return new(wire.PutFunctionEventInvokeConfigOutput(describeEventConfig(c))), err
}

func (s *server) updateEventConfig(
	ctx context.Context, tx store.Tx, in *wire.UpdateFunctionEventInvokeConfigInput,
) (*wire.UpdateFunctionEventInvokeConfigOutput, error) {
	t, err := s.use(ctx, tx.Rx, "UpdateFunctionEventInvokeConfig", in.FunctionName, in.Qualifier)
	if err != nil {
		return nil, ifMissing(err, errNoFunction)
	}
	c, err := t.eventConfig(ctx, tx.Rx, nil)
	if err != nil {
		return nil, err
	}
	err = s.saveEventConfig(ctx, tx, t, c, &wire.PutFunctionEventInvokeConfigInput{
		DestinationConfig: in.DestinationConfig, MaximumRetryAttempts: in.MaximumRetryAttempts,
		MaximumEventAgeInSeconds: in.MaximumEventAgeInSeconds})
	return new(wire.UpdateFunctionEventInvokeConfigOutput(describeEventConfig(c))), err
}

func (s *server) getEventConfig(
	ctx context.Context, rx store.Rx, in *wire.GetFunctionEventInvokeConfigInput,
) (*wire.GetFunctionEventInvokeConfigOutput, error) {
	t, err := s.use(ctx, rx, "GetFunctionEventInvokeConfig", in.FunctionName, in.Qualifier)
	c, err := t.eventConfig(ctx, rx, err)
	if err != nil {
		return nil, err
	}
	return new(wire.GetFunctionEventInvokeConfigOutput(describeEventConfig(c))), nil
}

func (s *server) deleteEventConfig(
	ctx context.Context, tx store.Tx, in *wire.DeleteFunctionEventInvokeConfigInput,
) (*wire.DeleteFunctionEventInvokeConfigOutput, error) {
	t, err := s.use(ctx, tx.Rx, "DeleteFunctionEventInvokeConfig", in.FunctionName, in.Qualifier)
	c, err := t.eventConfig(ctx, tx.Rx, err)
	if err != nil {
		return nil, err
	}
	return nil, lambda.EventConfigs.Delete(ctx, tx, *c)
}

func (s *server) listEventConfigs(
	ctx context.Context, rx store.Rx, in *wire.ListFunctionEventInvokeConfigsInput,
) (*wire.ListFunctionEventInvokeConfigsOutput, error) {
	t, err := s.useFunction(ctx, rx, "ListFunctionEventInvokeConfigs", in.FunctionName)
	if err != nil {
		return nil, ifMissing(err, errNoFunction)
	}
	page, err := service.PageFrom(ctx, rx, lambda.Parts(lambda.EventConfigs, &t.function))
	return &wire.ListFunctionEventInvokeConfigsOutput{
		FunctionEventInvokeConfigs: service.Convert(page, describeEventConfig)}, err
}
