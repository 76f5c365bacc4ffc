package lambda

import (
	"context"
	"crypto/sha256"
	"fmt"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// summarize returns a version as listings show it, under the ARN by which it was asked for.
func (s *server) summarize(v *lambda.Version, arn string) (*wire.FunctionConfiguration, error) {
	c := &wire.FunctionConfiguration{FunctionArn: &arn, FunctionName: &v.Name, Version: new(v.Qualifier()),
		Description: &v.Description, RevisionId: &v.RevisionID, LastModified: timestamp(v.Modified),
		PackageType: new("Zip"), CodeSha256: &v.Code.SHA256, CodeSize: &v.Code.Size,
		Runtime: &v.Runtime, Handler: &v.Handler, Architectures: []string{v.Architecture}, Role: &v.Role,
		MemorySize: &v.MemoryMiB, Timeout: &v.TimeoutSeconds, EphemeralStorage: &wire.EphemeralStorage{Size: &v.StorageMiB},
		LoggingConfig: describeLogging(v),
		TracingConfig: &wire.TracingConfigResponse{Mode: &v.Tracing},
		SnapStart:     &wire.SnapStartResponse{ApplyOn: new("None"), OptimizationStatus: new("Off")}}
	for _, l := range v.Layers {
		c.Layers = append(c.Layers, wire.Layer{Arn: &l.ARN, CodeSize: &l.Code.Size})
	}
	if v.DeadLetter != "" {
		c.DeadLetterConfig = &wire.DeadLetterConfig{TargetArn: &v.DeadLetter}
	}
	if v.VPC != nil {
		c.VpcConfig = &wire.VpcConfigResponse{VpcId: &v.VPC.ID, SubnetIds: v.VPC.Subnets, SecurityGroupIds: v.VPC.Groups,
			Ipv6AllowedForDualStack: new(false)}
	}
	variables, err := v.Variables(s.DB)
	if variables != nil {
		c.Environment = &wire.EnvironmentResponse{Variables: variables}
	}
	return c, err
}

// describe is summarize with the state. A function needs no preparation here, so it is always ready.
func (s *server) describe(v *lambda.Version, arn string) (*wire.FunctionConfiguration, error) {
	c, err := s.summarize(v, arn)
	c.State, c.LastUpdateStatus = new("Active"), new("Successful")
	c.RuntimeVersionConfig = &wire.RuntimeVersionConfig{
		RuntimeVersionArn: new(s.arn("", fmt.Sprintf("runtime:%x", sha256.Sum256([]byte(v.Runtime)))))}
	return c, err
}

func (s *server) getConfiguration(
	ctx context.Context, rx store.Rx, in *wire.GetFunctionConfigurationInput,
) (*wire.GetFunctionConfigurationOutput, error) {
	t, err := s.use(ctx, rx, "GetFunctionConfiguration", in.FunctionName, in.Qualifier)
	if err != nil {
		return nil, err
	}
	out, err := s.describe(&t.version, t.arn())
	return (*wire.GetFunctionConfigurationOutput)(out), err
}

func (s *server) getFunction(
	ctx context.Context, rx store.Rx, in *wire.GetFunctionInput,
) (*wire.GetFunctionOutput, error) {
	t, err := s.use(ctx, rx, "GetFunction", in.FunctionName, in.Qualifier)
	if err != nil {
		return nil, err
	}
	out := &wire.GetFunctionOutput{
		Code: &wire.FunctionCodeLocation{RepositoryType: new("S3"), Location: s.downloadURL(t.version.Code)}}
	if t.function.Reserved != nil {
		out.Concurrency = &wire.Concurrency{ReservedConcurrentExecutions: t.function.Reserved}
	}
	if tags := t.function.Tags; len(tags) > 0 {
		switch err := (resource{t.functionARN, t.account, tags}).authorize(ctx, rx, "ListTags"); {
		case err == nil:
			out.Tags = tags
		case cloud.FaultCode(err) != "":
			out.TagsError = &wire.TagsError{ErrorCode: new(authz.From(ctx).DeniedCode()),
				Message: new("The caller is not authorized to perform lambda:ListTags on " + t.functionARN)}
		default:
			return nil, err
		}
	}
	out.Configuration, err = s.describe(&t.version, t.arn())
	return out, err
}

func (s *server) listFunctions(
	ctx context.Context, rx store.Rx, in *wire.ListFunctionsInput,
) (*wire.ListFunctionsOutput, error) {
	if in.FunctionVersion != nil {
		list, err := s.pageOfVersions(ctx, rx, service.Account(ctx), "")
		return &wire.ListFunctionsOutput{Functions: list}, err
	}
	page, err := service.PageFrom(ctx, rx, store.Select(lambda.Functions, service.Account(ctx), "id"))
	if err != nil {
		return nil, err
	}
	arns := service.Convert(page, func(f *lambda.Function) string { return f.ARN + ":" + lambda.Latest })
	versions, err := lambda.Versions.Among(ctx, rx, arns)
	out := &wire.ListFunctionsOutput{Functions: []wire.FunctionConfiguration{}}
	for _, arn := range arns {
		if v := versions[arn]; v != nil && err == nil {
			var c *wire.FunctionConfiguration
			c, err = s.summarize(v, v.FunctionARN())
			out.Functions = append(out.Functions, *c)
		}
	}
	return out, err
}

func (s *server) pageOfVersions(
	ctx context.Context, rx store.Rx, account, function string,
) ([]wire.FunctionConfiguration, error) {
	page, err := service.PageFrom(ctx, rx, lambda.SelectVersions(account, function))
	list := make([]wire.FunctionConfiguration, len(page))
	for i := 0; i < len(page) && err == nil; i++ {
		var c *wire.FunctionConfiguration
		c, err = s.summarize(&page[i], page[i].ARN)
		list[i] = *c
	}
	return list, err
}

// Clients read the following settings of each function. None of them can be changed here.

func (s *server) getCodeSigningConfig(
	ctx context.Context, rx store.Rx, in *wire.GetFunctionCodeSigningConfigInput,
) (*wire.GetFunctionCodeSigningConfigOutput, error) {
	_, err := s.useFunction(ctx, rx, "GetFunctionCodeSigningConfig", in.FunctionName)
	return &wire.GetFunctionCodeSigningConfigOutput{}, err
}

func (s *server) getRuntimeManagement(
	ctx context.Context, rx store.Rx, in *wire.GetRuntimeManagementConfigInput,
) (*wire.GetRuntimeManagementConfigOutput, error) {
	t, err := s.use(ctx, rx, "GetRuntimeManagementConfig", in.FunctionName, in.Qualifier)
	return &wire.GetRuntimeManagementConfigOutput{FunctionArn: new(t.arn()), UpdateRuntimeOn: new("Auto")}, err
}

func (s *server) listProvisionedConcurrency(
	ctx context.Context, rx store.Rx, in *wire.ListProvisionedConcurrencyConfigsInput,
) (*wire.ListProvisionedConcurrencyConfigsOutput, error) {
	_, err := s.useFunction(ctx, rx, "ListProvisionedConcurrencyConfigs", in.FunctionName)
	return &wire.ListProvisionedConcurrencyConfigsOutput{
		ProvisionedConcurrencyConfigs: []wire.ProvisionedConcurrencyConfigListItem{}}, err
}
