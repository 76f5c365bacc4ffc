package lambda

import (
	"cmp"
	"context"
	"net/http"

	"eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

const maxName = 64

// A creation is a prepared CreateFunction.
type creation struct {
	in       *wire.CreateFunctionInput
	settings settings
	function lambda.Function
	code     lambda.Code
}

// latest returns the new function's version, before its settings.
func (c *creation) latest() *lambda.Version {
	f := &c.function
	v := &lambda.Version{ARN: f.ARN + ":" + lambda.Latest, AccountID: f.AccountID, Name: f.Name,
		Config: lambda.Config{Code: c.code, Architecture: "x86_64", MemoryMiB: 128, StorageMiB: 512, TimeoutSeconds: 3,
			LogGroup: defaultLogGroup(f.Name), Tracing: "PassThrough"}}
	setArchitecture(v, c.in.Architectures)
	return v
}

func setArchitecture(v *lambda.Version, list []string) {
	if len(list) > 0 {
		v.Architecture = list[0]
	}
}

func (s *server) prepareFunction(ctx context.Context, in *wire.CreateFunctionInput) (*creation, error) {
	r, err := s.parseName(ctx, *in.FunctionName, "")
	switch {
	case err != nil:
		return nil, err
	case r.qualifier != "":
		return nil, service.Violation(ctx, "functionName", "not have a qualifier")
	case len(r.name) > maxName:
		return nil, invalid("%s", (&protocol.Violation{Path: "functionName", Value: "'" + r.name + "' ",
			Rule: "have length less than or equal to 64"}).Message())
	case in.Runtime == nil || in.Handler == nil:
		return nil, invalid("Runtime and Handler are mandatory parameters for functions created with deployment packages.")
	}
	c := &creation{in: in, function: lambda.Function{ARN: r.functionARN, AccountID: r.account, Name: r.name}}
	c.settings.UpdateFunctionConfigurationInput = &wire.UpdateFunctionConfigurationInput{Role: in.Role,
		Runtime: in.Runtime, Handler: in.Handler, Description: in.Description, MemorySize: in.MemorySize,
		Timeout: in.Timeout, EphemeralStorage: in.EphemeralStorage, Environment: in.Environment, Layers: in.Layers,
		VpcConfig: in.VpcConfig, DeadLetterConfig: in.DeadLetterConfig, LoggingConfig: in.LoggingConfig,
		TracingConfig: in.TracingConfig}
	err = s.prepareSettings(ctx, &c.settings, func(rx store.Rx) (*lambda.Version, error) {
		return c.latest(), c.authorize(ctx, rx)
	})
	if err != nil {
		return nil, err
	}
	c.code, err = s.upload(ctx, r.account,
		source{in.Code.ZipFile, in.Code.S3Bucket, in.Code.S3Key, in.Code.S3ObjectVersion})
	return c, err
}

// authorize also gives the function its tags.
func (c *creation) authorize(ctx context.Context, rx store.Rx) error {
	f, list := &c.function, tags.FromMap(c.in.Tags)
	r := resource{f.ARN, f.AccountID, c.in.Tags}
	err := cmp.Or(checkOwn(ctx, f.AccountID, "create its functions"),
		r.authorize(ctx, rx, "CreateFunction", c.settings.keys(), list.Keys()))
	if err != nil || len(list) == 0 {
		return err
	}
	return cmp.Or(r.authorize(ctx, rx, "TagResource", list.Keys()), addTags(ctx, &f.Tags, list))
}

func (s *server) createFunction(ctx context.Context, tx store.Tx, c *creation) (*wire.CreateFunctionOutput, error) {
	f, v := &c.function, c.latest()
	if _, exists, err := lambda.Functions.Find(ctx, tx, f.ARN); exists || err != nil {
		return nil, cmp.Or(err, cloud.Faultf(conflict, "Function already exist: %s", f.Name))
	}
	err := cmp.Or(tx.Allow(ctx, f.AccountID, lambda.QuotaFunctions, 1), s.configure(ctx, tx.Rx, v, &c.settings))
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(lambda.Functions.Add(ctx, tx, *f), s.save(ctx, tx, v)); err != nil {
		return nil, err
	}
	if query.Val(c.in.Publish) {
		if v, err = publish(ctx, tx, v, nil); err != nil {
			return nil, err
		}
	}
	out, err := s.describe(v, f.ARN)
	return (*wire.CreateFunctionOutput)(out), err
}

func (s *server) deleteFunction(
	ctx context.Context, tx store.Tx, in *wire.DeleteFunctionInput,
) (*wire.DeleteFunctionOutput, error) {
	r, err := s.parseName(ctx, *in.FunctionName, query.Val(in.Qualifier))
	if err != nil {
		return nil, err
	}
	t, err := open(ctx, tx.Rx, "DeleteFunction", r)
	switch {
	case err != nil && (!isMissing(err) || t.qualifier == ""):
	case t.qualifier == "":
		err = t.function.Delete(ctx, tx)
	case t.qualifier == lambda.Latest:
		err = invalid("$LATEST version cannot be deleted without deleting the function.")
	case t.function.ARN == "":
		err = noFunction(t.functionARN)
	case !isVersion(t.qualifier):
		err = invalid("Deletion of aliases is not currently supported.")
	case err == nil:
		err = deleteVersion(ctx, tx, t)
	default: // the version is gone already
		err = nil
	}
	if err == nil {
		s.retire(t.arn())
	}
	return &wire.DeleteFunctionOutput{StatusCode: new(int64(http.StatusNoContent))}, err
}

func (s *server) getRecursion(
	ctx context.Context, rx store.Rx, in *wire.GetFunctionRecursionConfigInput,
) (*wire.GetFunctionRecursionConfigOutput, error) {
	t, err := s.useFunction(ctx, rx, "GetFunctionRecursionConfig", in.FunctionName)
	mode := "Terminate"
	if t.function.AllowRecursion {
		mode = "Allow"
	}
	return &wire.GetFunctionRecursionConfigOutput{RecursiveLoop: &mode}, err
}

func (s *server) putRecursion(
	ctx context.Context, tx store.Tx, in *wire.PutFunctionRecursionConfigInput,
) (*wire.PutFunctionRecursionConfigOutput, error) {
	t, err := s.useFunction(ctx, tx.Rx, "PutFunctionRecursionConfig", in.FunctionName)
	if err != nil {
		return nil, err
	}
	t.function.AllowRecursion = *in.RecursiveLoop == "Allow"
	return &wire.PutFunctionRecursionConfigOutput{RecursiveLoop: in.RecursiveLoop},
		lambda.Functions.Put(ctx, tx, t.function)
}
