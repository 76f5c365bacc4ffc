package lambda

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

var runtimes = []string{"nodejs18.x", "nodejs20.x", "nodejs22.x", "nodejs24.x", "nodejs26.x", "provided.al2",
	"provided.al2023", "python3.8", "python3.9", "python3.10", "python3.11", "python3.12", "python3.13", "python3.14"}

// settings are the changes that a request makes to a configuration, with what had to be found outside its transaction.
type settings struct {
	*wire.UpdateFunctionConfigurationInput
	vpc    *lambda.VPC
	layers []lambda.LayerUse
}

func (c *settings) keys() authz.Keys {
	keys := condition("Layer", c.Layers...)
	if c.vpc != nil {
		keys = slices.Concat(keys, condition("VpcIds", c.vpc.ID), condition("SubnetIds", c.vpc.Subnets...),
			condition("SecurityGroupIds", c.vpc.Groups...))
	}
	return keys
}

// prepareSettings completes c, and tries it on the version that current authorizes and returns. So a request that will
// fail stores no code.
func (s *server) prepareSettings(
	ctx context.Context, c *settings, current func(store.Rx) (*lambda.Version, error),
) (err error) {
	if c.vpc, err = s.findVPC(ctx, c.VpcConfig); err != nil {
		return err
	}
	var v *lambda.Version
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if v, err = current(rx); err != nil {
			return err
		}
		if c.layers, err = s.findLayers(ctx, rx, c.Layers, v.Layers); err != nil {
			return err
		}
		return s.configure(ctx, rx, v, c)
	})
	if err != nil {
		return err
	}
	return s.copyForeignLayers(ctx, v.AccountID, c.layers)
}

// configure applies settings to a version, and writes nothing.
func (s *server) configure(ctx context.Context, rx store.Rx, v *lambda.Version, c *settings) error {
	update(&v.Description, c.Description)
	update(&v.Handler, c.Handler)
	update(&v.MemoryMiB, c.MemorySize)
	update(&v.TimeoutSeconds, c.Timeout)
	update(&v.StorageMiB, query.Val(c.EphemeralStorage).Size)
	update(&v.Tracing, query.Val(c.TracingConfig).Mode)
	update(&v.DeadLetter, query.Val(c.DeadLetterConfig).TargetArn)
	if c.Layers != nil {
		v.Layers = c.layers
	}
	if c.VpcConfig != nil {
		v.VPC = c.vpc
	}
	if c.LoggingConfig != nil {
		if err := setLogging(v, c.LoggingConfig); err != nil {
			return err
		}
	}
	if c.Environment != nil {
		if err := setVariables(rx, v, c.Environment.Variables); err != nil {
			return err
		}
	}
	if c.Runtime != nil && *c.Runtime != v.Runtime {
		if err := s.setRuntime(ctx, rx, v, *c.Runtime); err != nil {
			return err
		}
	}
	return cmp.Or(checkSizes(v), s.configureRole(ctx, rx, v, c))
}

func defaultLogGroup(function string) string { return "/aws/lambda/" + function }

// The model has the larger limits of functions that run on a capacity provider.
const maxMemoryMiB, maxTimeoutSeconds = 10_240, 900

func checkSizes(v *lambda.Version) error {
	switch {
	case v.MemoryMiB > maxMemoryMiB:
		return invalid("'MemorySize' value failed to satisfy constraint: Member must have value less than or equal to %d",
			maxMemoryMiB)
	case v.TimeoutSeconds > maxTimeoutSeconds:
		return invalid("'Timeout' value failed to satisfy constraint: Member must have value less than or equal to %d",
			maxTimeoutSeconds)
	}
	return checkArchives(&v.Config)
}

// setVariables follows AWS, which shows an empty environment only if the function was created with one.
func setVariables(rx store.Rx, v *lambda.Version, variables map[string]string) error {
	if err := checkVariables(variables); err != nil {
		return err
	}
	if isNew := v.Revision == ""; len(variables) > 0 || isNew && variables != nil {
		v.SetVariables(rx, variables)
	} else {
		v.Environment = nil
	}
	return nil
}

func (s *server) setRuntime(ctx context.Context, rx store.Rx, v *lambda.Version, runtime string) error {
	if !slices.Contains(runtimes, runtime) {
		return invalid("Value %s at 'runtime' failed to satisfy constraint: Member must satisfy enum value set: [%s]. "+
			"This cloud has no other runtimes.", cloud.Clip(runtime), strings.Join(runtimes, ", "))
	}
	v.Runtime = runtime
	err := s.Guests.CheckPack(ctx, rx, lambda.PackOf(runtime))
	if f, ok := errors.AsType[*cloud.Fault](err); ok && f.Code == serviceguest.NoPack {
		return invalid("The runtime %s is not available. %s", runtime, f.Msg)
	}
	return err
}

// configureRole passes a new role, and checks that the role may do what the request needs of it.
func (s *server) configureRole(ctx context.Context, rx store.Rx, v *lambda.Version, c *settings) error {
	if c.Role != nil {
		if err := s.passRole(ctx, rx, v, *c.Role); err != nil {
			return err
		}
	}
	if v.VPC != nil && (c.Role != nil || c.VpcConfig != nil) {
		if err := s.checkInterfaces(ctx, rx, v); err != nil {
			return err
		}
	}
	if v.DeadLetter == "" || c.Role == nil && c.DeadLetterConfig == nil {
		return nil
	}
	if kind := arn.Parse(v.DeadLetter).Service; kind != "sqs" && kind != "sns" {
		return invalid("Invalid dead letter queue ARN: The service specified by the TargetArn is not supported for " +
			"dead letter configuration.")
	}
	return s.checkDestination(ctx, rx, v, v.DeadLetter)
}

func (s *server) prepareConfiguration(
	ctx context.Context, in *wire.UpdateFunctionConfigurationInput,
) (*settings, error) {
	c := &settings{UpdateFunctionConfigurationInput: in}
	return c, s.prepareSettings(ctx, c, func(rx store.Rx) (*lambda.Version, error) {
		return s.openToConfigure(ctx, rx, c)
	})
}

func (s *server) openToConfigure(ctx context.Context, rx store.Rx, c *settings) (*lambda.Version, error) {
	t, err := s.useFunction(ctx, rx, "UpdateFunctionConfiguration", c.FunctionName, c.keys())
	if err == nil && c.vpc != nil {
		err = checkOwn(ctx, t.account, "connect its functions to a VPC")
	}
	return &t.version, cmp.Or(err, checkRevision(c.RevisionId, t.version.RevisionID, functionGetters))
}

func (s *server) updateConfiguration(
	ctx context.Context, tx store.Tx, c *settings,
) (*wire.UpdateFunctionConfigurationOutput, error) {
	v, err := s.openToConfigure(ctx, tx.Rx, c)
	if err != nil {
		return nil, err
	}
	if err := s.configure(ctx, tx.Rx, v, c); err != nil {
		return nil, err
	}
	if err := s.save(ctx, tx, v); err != nil {
		return nil, err
	}
	out, err := s.describe(v, v.FunctionARN())
	return (*wire.UpdateFunctionConfigurationOutput)(out), err
}

// save stores a version that is new or has been updated.
func (s *server) save(ctx context.Context, tx store.Tx, v *lambda.Version) error {
	v.Modified, v.RevisionID = tx.Now(), protocol.NewID()
	if err := v.Save(ctx, tx); err != nil {
		return err
	}
	s.follow(v) // harmless if tx is rolled back
	return nil
}
