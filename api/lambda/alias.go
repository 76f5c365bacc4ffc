package lambda

import (
	"cmp"
	"context"

	"eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

func describeAlias(a *lambda.Alias) wire.AliasConfiguration {
	c := wire.AliasConfiguration{AliasArn: &a.ARN, Name: &a.Name, Description: &a.Description,
		FunctionVersion: &a.Version, RevisionId: &a.RevisionID}
	if a.Other != "" {
		c.RoutingConfig = &wire.AliasRoutingConfiguration{AdditionalVersionWeights: map[string]float64{a.Other: a.Weight}}
	}
	return c
}

func noAlias(arn string) error { return missing("Cannot find alias arn: %s", arn) }

// openAlias returns an alias of a function that exists. One that does not exist itself has no Version.
func (s *server) openAlias(
	ctx context.Context, rx store.Rx, action string, function, name *string,
) (*lambda.Alias, error) {
	t, err := s.useFunction(ctx, rx, action, function)
	if err != nil {
		return nil, err
	}
	a, _, err := lambda.Aliases.Find(ctx, rx, t.functionARN+":"+*name)
	a.ARN, a.AccountID, a.Name = t.functionARN+":"+*name, t.account, *name
	return &a, err
}

// saveAlias applies a request to an alias, and stores it.
func saveAlias(ctx context.Context, tx store.Tx, a *lambda.Alias, in *wire.UpdateAliasInput) error {
	update(&a.Version, in.FunctionVersion)
	update(&a.Description, in.Description)
	if routing := in.RoutingConfig; routing != nil {
		if len(routing.AdditionalVersionWeights) > 1 {
			return invalid("Number of items in AdditionalVersionWeights cannot be greater than 1")
		}
		a.Other, a.Weight = "", 0
		for version, weight := range routing.AdditionalVersionWeights {
			a.Other, a.Weight = version, weight
		}
	}
	switch {
	case a.Other == a.Version:
		return invalid("Invalid function version %s. Function version %[1]s is already included in routing "+
			"configuration.", a.Version)
	case a.Other != "" && a.Version == lambda.Latest:
		return invalid("$LATEST is not supported for an alias pointing to more than 1 version")
	}
	for _, version := range []string{a.Version, cmp.Or(a.Other, a.Version)} {
		arn := a.VersionARN(version)
		if _, ok, err := lambda.Versions.Find(ctx, tx, arn); !ok {
			return cmp.Or(err, noFunction(arn))
		}
	}
	a.RevisionID = protocol.NewID()
	return lambda.Aliases.Put(ctx, tx, *a)
}

func (s *server) createAlias(
	ctx context.Context, tx store.Tx, in *wire.CreateAliasInput,
) (*wire.CreateAliasOutput, error) {
	a, err := s.openAlias(ctx, tx.Rx, "CreateAlias", in.FunctionName, in.Name)
	switch {
	case err != nil:
		return nil, err
	case a.Version != "":
		return nil, cloud.Faultf(conflict, "Alias already exists: %s", a.ARN)
	}
	err = saveAlias(ctx, tx, a, &wire.UpdateAliasInput{FunctionVersion: in.FunctionVersion, Description: in.Description,
		RoutingConfig: in.RoutingConfig})
	return new(wire.CreateAliasOutput(describeAlias(a))), err
}

func (s *server) updateAlias(
	ctx context.Context, tx store.Tx, in *wire.UpdateAliasInput,
) (*wire.UpdateAliasOutput, error) {
	a, err := s.openAlias(ctx, tx.Rx, "UpdateAlias", in.FunctionName, in.Name)
	switch {
	case err != nil:
		return nil, err
	case a.Version == "":
		return nil, missing("Alias not found: %s", a.ARN)
	}
	if err := checkRevision(in.RevisionId, a.RevisionID, functionGetters); err != nil {
		return nil, err
	}
	err = saveAlias(ctx, tx, a, in)
	return new(wire.UpdateAliasOutput(describeAlias(a))), err
}

func (s *server) getAlias(ctx context.Context, rx store.Rx, in *wire.GetAliasInput) (*wire.GetAliasOutput, error) {
	a, err := s.openAlias(ctx, rx, "GetAlias", in.FunctionName, in.Name)
	switch {
	case err != nil:
		return nil, err
	case a.Version == "":
		return nil, noAlias(a.ARN)
	}
	return new(wire.GetAliasOutput(describeAlias(a))), nil
}

func (s *server) deleteAlias(
	ctx context.Context, tx store.Tx, in *wire.DeleteAliasInput,
) (*wire.DeleteAliasOutput, error) {
	a, err := s.openAlias(ctx, tx.Rx, "DeleteAlias", in.FunctionName, in.Name)
	if err != nil {
		return nil, err
	}
	return nil, a.Delete(ctx, tx)
}

func (s *server) listAliases(
	ctx context.Context, rx store.Rx, in *wire.ListAliasesInput,
) (*wire.ListAliasesOutput, error) {
	t, err := s.useFunction(ctx, rx, "ListAliases", in.FunctionName)
	if err != nil {
		return nil, err
	}
	aliases := lambda.Parts(lambda.Aliases, &t.function)
	if in.FunctionVersion != nil {
		aliases = lambda.AliasesOf(&t.function, *in.FunctionVersion)
	}
	page, err := service.PageFrom(ctx, rx, aliases)
	return &wire.ListAliasesOutput{Aliases: service.Convert(page, describeAlias)}, err
}
