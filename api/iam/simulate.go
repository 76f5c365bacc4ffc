package iam

import (
	"cmp"
	"context"
	"strconv"

	"eucad/api/authz"
	"eucad/api/iam/directory"
	"eucad/api/iam/simulator"
	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// These parse and evaluate outside transactions, which other calls wait for.
var simulationActions = actions{
	"GetContextKeysForCustomPolicy":    service.Handle((*server).getContextKeysForCustomPolicy),
	"GetContextKeysForPrincipalPolicy": service.Handle((*server).getContextKeysForPrincipalPolicy),
	"SimulateCustomPolicy":             service.Handle((*server).simulateCustomPolicy),
	"SimulatePrincipalPolicy":          service.Handle((*server).simulatePrincipalPolicy),
}

func (*server) getContextKeysForCustomPolicy(
	ctx context.Context, in *wire.GetContextKeysForCustomPolicyInput,
) (*wire.GetContextKeysForCustomPolicyOutput, error) {
	if err := authorizeAccount(ctx); err != nil {
		return nil, err
	}
	given, err := simulator.Parse("PolicyInputList", in.PolicyInputList)
	return &wire.GetContextKeysForCustomPolicyOutput{ContextKeyNames: simulator.ContextKeys(given)}, err
}

func (s *server) getContextKeysForPrincipalPolicy(
	ctx context.Context, in *wire.GetContextKeysForPrincipalPolicyInput,
) (*wire.GetContextKeysForPrincipalPolicyOutput, error) {
	sim, err := s.loadSimulation(ctx, *in.PolicySourceArn)
	if err != nil {
		return nil, err
	}
	given, err := simulator.Parse("PolicyInputList", in.PolicyInputList)
	if sim.Boundary != nil {
		given = append(given, *sim.Boundary)
	}
	keys := simulator.ContextKeys(append(sim.Policies, given...))
	return &wire.GetContextKeysForPrincipalPolicyOutput{ContextKeyNames: keys}, err
}

func (*server) simulateCustomPolicy(
	ctx context.Context, in *wire.SimulateCustomPolicyInput,
) (*wire.SimulateCustomPolicyOutput, error) {
	if err := authorizeAccount(ctx); err != nil {
		return nil, err
	}
	return simulate(ctx, &simulator.Simulation{Account: service.Account(ctx)}, in)
}

func (s *server) simulatePrincipalPolicy(
	ctx context.Context, in *wire.SimulatePrincipalPolicyInput,
) (*wire.SimulatePrincipalPolicyOutput, error) {
	sim, err := s.loadSimulation(ctx, *in.PolicySourceArn)
	if err != nil {
		return nil, err
	}
	out, err := simulate(ctx, sim, &wire.SimulateCustomPolicyInput{ActionNames: in.ActionNames,
		PolicyInputList: in.PolicyInputList, PermissionsBoundaryPolicyInputList: in.PermissionsBoundaryPolicyInputList,
		CallerArn: in.CallerArn, ContextEntries: in.ContextEntries, ResourceArns: in.ResourceArns,
		ResourceHandlingOption: in.ResourceHandlingOption, ResourceOwner: in.ResourceOwner,
		ResourcePolicy: in.ResourcePolicy})
	return (*wire.SimulatePrincipalPolicyOutput)(out), err
}

// simulate returns the results of a page of the request's actions.
func simulate(
	ctx context.Context, sim *simulator.Simulation, in *wire.SimulateCustomPolicyInput,
) (*wire.SimulateCustomPolicyOutput, error) {
	after, size, err := service.PageStart(ctx)
	if err := cmp.Or(err, sim.Apply(in)); err != nil {
		return nil, err
	}
	done, _ := strconv.Atoi(after) // 0 on the first page
	done = min(max(done, 0), len(in.ActionNames))
	rest := in.ActionNames[done:]
	results, err := sim.Run(rest[:min(size, len(rest))])
	if len(results) < len(rest) {
		service.PageEnd(ctx, strconv.Itoa(done+len(results)))
	}
	return &wire.SimulateCustomPolicyOutput{EvaluationResults: results}, err
}

// loadSimulation authorizes the request's action on a user, group or role, and returns a simulation of it.
func (s *server) loadSimulation(ctx context.Context, arn string) (sim *simulator.Simulation, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		e, ok, err := iam.FindEntityByARN(ctx, rx, arn)
		if ok = ok && e.AccountID == service.Account(ctx); !ok {
			e = iam.Entity{}
		}
		_, t, _, _ := iam.ParseARN(arn)
		switch err := cmp.Or(err, authorize(ctx, resource{arn: arn, tags: e.Tags})); {
		case err != nil:
			return err
		case t != string(iam.User) && t != string(iam.Group) && t != string(iam.Role):
			return cloud.Faultf("InvalidInput", "PolicySourceArn must be the ARN of a user, group or role.")
		case !ok:
			return cloud.Faultf("NoSuchEntity", "The %s %.700s cannot be found.", t, arn)
		}
		sim, err = s.simulationOf(ctx, rx, &e)
		return err
	})
	return sim, err
}

func (s *server) simulationOf(ctx context.Context, rx store.Rx, e *iam.Entity) (*simulator.Simulation, error) {
	p := &cloud.Principal{Type: cloud.IAMUser, Account: e.AccountID, ID: e.ID, ARN: e.ARN(), Name: e.Name}
	if e.Type == iam.Role {
		p.Type, p.Session = cloud.AssumedRole, &cloud.Session{Name: "simulation", Issued: s.DB.Now()}
	}
	d := directory.New(s.DB)
	id, err := d.Load(ctx, rx, e.AccountID, p)
	if err != nil {
		return nil, err
	}
	sim := &simulator.Simulation{Account: e.AccountID, Caller: id.Names, Keys: id.Keys}
	if e.Type == iam.Group { // it has no user name or tags for conditions
		sim.Keys = conditionKey("aws:PrincipalAccount", e.AccountID)
	}
	if sim.Policies, err = documentsOf(ctx, rx, d, *e); err != nil {
		return nil, err
	}
	if id.Boundary != nil {
		boundary, err := managedDocument(ctx, rx, *id.Boundary)
		if err != nil {
			return nil, err
		}
		sim.Boundary = &boundary
	}
	limit, ok, err := iam.AccountPolicies.Find(ctx, rx, e.AccountID)
	if ok {
		sim.Limits = [][]simulator.Document{{{Policy: id.Limit.Policy, Text: limit.Document}}}
	}
	return sim, err
}

// documentsOf returns the identity policies of an entity and its groups, each with its text and its origin.
func documentsOf(
	ctx context.Context, rx store.Rx, d *directory.Directory, e iam.Entity,
) (all []simulator.Document, err error) {
	groups := e.Groups
	e.Groups = nil
	sources, err := d.PoliciesOf(ctx, rx, &e)
	if err != nil {
		return nil, err
	}
	for _, source := range sources {
		document := simulator.Document{Policy: source.Policy, Text: e.Inline[source.Name],
			ID: string(e.Type) + "_" + e.Name + "_" + source.Name}
		if document.Text == "" {
			if document, err = managedDocument(ctx, rx, source); err != nil {
				return nil, err
			}
		}
		all = append(all, document)
	}
	for _, id := range groups {
		group, _, err := iam.Entities.Find(ctx, rx, id)
		if err != nil {
			return nil, err
		}
		more, err := documentsOf(ctx, rx, d, group)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return all, nil
}

func managedDocument(ctx context.Context, rx store.Rx, source authz.Source) (simulator.Document, error) {
	p, _, err := iam.FindPolicy(ctx, rx, service.Account(ctx), source.Name)
	return simulator.Document{Policy: source.Policy, Text: p.Document(), ID: p.Name}, err
}
