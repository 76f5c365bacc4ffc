package lambda

import (
	"cmp"
	"context"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

const mappingPrefix = "event-source-mapping:"

// describeMapping shows a mapping in a state. Changes take effect at once, but AWS's clients expect their responses to
// have the transitional state.
func describeMapping(m *lambda.Mapping, state string) *wire.EventSourceMappingConfiguration {
	c := &wire.EventSourceMappingConfiguration{UUID: &m.UUID, EventSourceMappingArn: &m.ARN, FunctionArn: &m.FunctionARN,
		EventSourceArn: &m.SourceARN, State: &state, StateTransitionReason: new("USER_INITIATED"),
		LastModified: &m.Modified, BatchSize: &m.BatchSize, MaximumBatchingWindowInSeconds: &m.WindowSeconds,
		FunctionResponseTypes: []string{}}
	if m.ReportFailures {
		c.FunctionResponseTypes = []string{"ReportBatchItemFailures"}
	}
	if m.MaxConcurrency > 0 {
		c.ScalingConfig = &wire.ScalingConfig{MaximumConcurrency: &m.MaxConcurrency}
	}
	if len(m.Filters) > 0 {
		c.FilterCriteria = &wire.FilterCriteria{
			Filters: service.Convert(m.Filters, func(text *string) wire.Filter { return wire.Filter{Pattern: text} })}
	}
	return c
}

func settledMapping(m *lambda.Mapping) wire.EventSourceMappingConfiguration {
	if m.Enabled {
		return *describeMapping(m, "Enabled")
	}
	return *describeMapping(m, "Disabled")
}

// openMapping returns a mapping, if the caller may perform an action on it.
func openMapping(
	ctx context.Context, rx store.Rx, action, mappingARN string, keys ...authz.Keys,
) (*lambda.Mapping, error) {
	m, ok, err := lambda.Mappings.Find(ctx, rx, mappingARN)
	if err != nil {
		return nil, err
	}
	r := resource{mappingARN, arn.Parse(mappingARN).Account, m.Tags}
	if err = r.authorize(ctx, rx, action, append(keys, condition("FunctionArn", m.FunctionARN))...); !ok {
		err = cmp.Or(err, errNoResource)
	}
	return &m, err
}

func (s *server) mappingARN(ctx context.Context, uuid string) string {
	return s.arn(service.Account(ctx), mappingPrefix+uuid)
}

// ownFunction reads the name of a function for a mapping.
func (s *server) ownFunction(ctx context.Context, name string) (ref, error) {
	r, err := s.parseName(ctx, name, "")
	return r, cmp.Or(err, checkOwn(ctx, r.account, "map events to its functions"))
}

func (s *server) prepareNewMapping(
	ctx context.Context, in *wire.CreateEventSourceMappingInput,
) (*lambda.Mapping, error) {
	r, err := s.ownFunction(ctx, *in.FunctionName)
	if err != nil {
		return nil, err
	}
	m := &lambda.Mapping{AccountID: r.account, UUID: protocol.NewID(), FunctionARN: r.arn(),
		SourceARN: query.Val(in.EventSourceArn), Enabled: true, BatchSize: defaultBatch}
	m.ARN = s.mappingARN(ctx, m.UUID)
	list := tags.FromMap(in.Tags)
	needed := []authz.Permission{{Action: "lambda:CreateEventSourceMapping", Resource: "*",
		Keys: append(condition("FunctionArn", m.FunctionARN), list.Keys()...)}}
	if len(list) > 0 {
		needed = append(needed, authz.Permission{Action: "lambda:TagResource", Resource: m.ARN, Keys: list.Keys()})
	}
	err = cmp.Or(authz.Check(ctx, needed...), addTags(ctx, &m.Tags, list),
		configureMapping(m, &wire.UpdateEventSourceMappingInput{Enabled: in.Enabled, BatchSize: in.BatchSize,
			MaximumBatchingWindowInSeconds: in.MaximumBatchingWindowInSeconds, FilterCriteria: in.FilterCriteria,
			FunctionResponseTypes: in.FunctionResponseTypes, ScalingConfig: in.ScalingConfig}))
	if err != nil {
		return nil, err
	}
	return m, s.checkQueue(ctx, m)
}

func (s *server) createMapping(
	ctx context.Context, tx store.Tx, m *lambda.Mapping,
) (*wire.CreateEventSourceMappingOutput, error) {
	if err := tx.Allow(ctx, m.AccountID, lambda.QuotaMappings, 1); err != nil {
		return nil, err
	}
	err := s.saveMapping(ctx, tx, m)
	return (*wire.CreateEventSourceMappingOutput)(describeMapping(m, "Creating")), err
}

func (s *server) saveMapping(ctx context.Context, tx store.Tx, m *lambda.Mapping) error {
	same := lambda.SelectMappings(m.AccountID, m.FunctionARN, m.SourceARN)
	same.Keep(func(other *lambda.Mapping) bool { return other.UUID != m.UUID })
	other, err := same.First(ctx, tx)
	if err != nil {
		return err
	}
	if other != nil {
		r, _ := s.parseName(ctx, m.FunctionARN, "") // it has been parsed before
		return cloud.Faultf(conflict, `An event source mapping with SQS arn (" %s ") and function (" %s ") already `+
			"exists. Please update or delete the existing mapping with UUID %s", m.SourceARN, r.name, other.UUID)
	}
	m.Modified, m.Origin = tx.Now(), authz.CredentialsOf(ctx)
	return lambda.Mappings.Put(ctx, tx, *m)
}

// updatedMapping returns a mapping as a request would leave it, and the state that its response has.
func (s *server) updatedMapping(
	ctx context.Context, rx store.Rx, in *wire.UpdateEventSourceMappingInput,
) (_ *lambda.Mapping, state string, _ error) {
	const action = "UpdateEventSourceMapping"
	m, err := openMapping(ctx, rx, action, s.mappingARN(ctx, *in.UUID))
	if err != nil {
		return nil, "", err
	}
	if in.FunctionName != nil {
		r, err := s.ownFunction(ctx, *in.FunctionName)
		m.FunctionARN = r.arn()
		allowed := resource{m.ARN, m.AccountID, m.Tags}.authorize(ctx, rx, action, condition("FunctionArn", r.arn()))
		if err := cmp.Or(err, allowed); err != nil {
			return nil, "", err
		}
	}
	switch {
	case in.Enabled == nil || *in.Enabled == m.Enabled:
		state = "Updating"
	case m.Enabled:
		state = "Disabling"
	default:
		state = "Enabling"
	}
	return m, state, configureMapping(m, in)
}

func (s *server) prepareMapping(
	ctx context.Context, in *wire.UpdateEventSourceMappingInput,
) (*wire.UpdateEventSourceMappingInput, error) {
	var m *lambda.Mapping
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		m, _, err = s.updatedMapping(ctx, rx, in)
		return err
	})
	if err != nil || !m.Enabled { // a broken mapping can still be disabled
		return in, err
	}
	return in, s.checkQueue(ctx, m)
}

func (s *server) updateMapping(
	ctx context.Context, tx store.Tx, in *wire.UpdateEventSourceMappingInput,
) (*wire.UpdateEventSourceMappingOutput, error) {
	m, state, err := s.updatedMapping(ctx, tx.Rx, in)
	if err != nil {
		return nil, err
	}
	err = s.saveMapping(ctx, tx, m)
	return (*wire.UpdateEventSourceMappingOutput)(describeMapping(m, state)), err
}

func (s *server) getMapping(
	ctx context.Context, rx store.Rx, in *wire.GetEventSourceMappingInput,
) (*wire.GetEventSourceMappingOutput, error) {
	m, err := openMapping(ctx, rx, "GetEventSourceMapping", s.mappingARN(ctx, *in.UUID))
	if err != nil {
		return nil, err
	}
	return new(wire.GetEventSourceMappingOutput(settledMapping(m))), nil
}

func (s *server) deleteMapping(
	ctx context.Context, tx store.Tx, in *wire.DeleteEventSourceMappingInput,
) (*wire.DeleteEventSourceMappingOutput, error) {
	m, err := openMapping(ctx, tx.Rx, "DeleteEventSourceMapping", s.mappingARN(ctx, *in.UUID))
	if err != nil {
		return nil, err
	}
	return (*wire.DeleteEventSourceMappingOutput)(describeMapping(m, "Deleting")), lambda.Mappings.Delete(ctx, tx, *m)
}

func (s *server) listMappings(
	ctx context.Context, rx store.Rx, in *wire.ListEventSourceMappingsInput,
) (*wire.ListEventSourceMappingsOutput, error) {
	var function ref
	if in.FunctionName != nil {
		var err error
		if function, err = s.parseName(ctx, *in.FunctionName, ""); err != nil {
			return nil, err
		}
	}
	page, err := service.PageFrom(ctx, rx,
		lambda.SelectMappings(service.Account(ctx), function.arn(), query.Val(in.EventSourceArn)))
	return &wire.ListEventSourceMappingsOutput{EventSourceMappings: service.Convert(page, settledMapping)}, err
}
