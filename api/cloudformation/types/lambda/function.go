package lambda

import (
	"archive/zip"
	"cmp"
	"context"
	"io"
	"maps"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
)

const (
	functionName = "FunctionName"
	codePaths    = "Code Code.S3Bucket Code.S3Key Code.S3ObjectVersion Code.ZipFile"
)

func functionType() *resource.Type {
	return &resource.Type{
		Name: functionName, ID: functionName,
		Create: operation{Action: api + "CreateFunction", Coded: codePaths,
			Prepare: func(_ context.Context, s *step, in values) (err error) {
				in["Code"], err = code(s.New)
				return err
			}},
		Setters: []operation{
			{Action: api + "UpdateFunctionConfiguration", ID: functionName, Properties: "*", Prepare: resetNested,
				Defaults: values{"Description": "", "Layers": []any{}, "MemorySize": 128, "Timeout": 3,
					"EphemeralStorage": values{"Size": 512}, "Environment": values{}, "LoggingConfig": values{},
					"VpcConfig": values{}}},
			{Coded: codePaths + " Architectures Runtime", Do: setCode},
			{Coded: "ReservedConcurrentExecutions", Do: setConcurrency},
			{Action: api + "PutFunctionRecursionConfig", ID: functionName, Properties: "RecursiveLoop",
				Defaults: values{"RecursiveLoop": "Terminate"}},
		},
		Delete: operation{Action: api + "DeleteFunction", ID: functionName},
		Read:   operation{Action: api + "GetFunction", ID: functionName},
		Attributes: map[string]string{"Arn": "Configuration.FunctionArn", "SnapStartResponse": "Configuration.SnapStart",
			"SnapStartResponse.ApplyOn":            "Configuration.SnapStart.ApplyOn",
			"SnapStartResponse.OptimizationStatus": "Configuration.SnapStart.OptimizationStatus"},
		Actual: actualFunction,
		Tags:   tagging("function"),
		Refused: "CapacityProviderConfig Code.ImageUri Code.SourceKMSKeyArn CodeSigningConfigArn DurableConfig " +
			"FileSystemConfigs FunctionScalingConfig ImageConfig KmsKeyArn PackageType=Zip PublishToLatestPublished " +
			"RuntimeManagementConfig.RuntimeVersionArn RuntimeManagementConfig.UpdateRuntimeOn=Auto SnapStart.ApplyOn=None " +
			"TenancyConfig VpcConfig.Ipv6AllowedForDualStack",
		NoEffect: "RuntimeManagementConfig SnapStart", // with the values that are left
		Check:    checkFunction,
	}
}

// resetNested adds the defaults of the members that Lambda keeps if a request omits them.
func resetNested(_ context.Context, s *step, in values) error {
	in.Set("DeadLetterConfig.TargetArn", s.New.String("DeadLetterConfig.TargetArn"))
	in.Set("TracingConfig.Mode", cmp.Or(s.New.String("TracingConfig.Mode"), "PassThrough"))
	return nil
}

// inlineFile returns the name that a runtime's inline code gets, or "" if it can have none.
func inlineFile(runtime string) string {
	switch {
	case strings.HasPrefix(runtime, "python"):
		return "index.py"
	case strings.HasPrefix(runtime, "nodejs"):
		return "index.js"
	}
	return ""
}

// code returns the members that give a function its code. Equal inline code always has the same CodeSha256.
func code(p values) (values, error) {
	in := values{}
	if maps.Copy(in, p.Map("Code")); !in.Has("ZipFile") {
		return in, nil
	}
	header := &zip.FileHeader{Name: inlineFile(p.String("Runtime")),
		Modified: time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC)}
	header.SetMode(0o644)
	var archive strings.Builder
	w := zip.NewWriter(&archive)
	file, err := w.CreateHeader(header)
	if err == nil {
		_, err = io.WriteString(file, in.String("ZipFile"))
	}
	err = cmp.Or(err, w.Close())
	in["ZipFile"] = archive.String()
	return in, err
}

func setCode(ctx context.Context, s *step) error {
	if !s.Changed("Code") && !s.Changed("Architectures") && !s.New.Has("Code.ZipFile") {
		return nil // only the name of inline code follows the runtime, and the object in S3 may be gone
	}
	in, err := code(s.New)
	if err != nil {
		return err
	}
	in[functionName], in["Architectures"] = s.ID, cmp.Or(s.New.String("Architectures.0"), "x86_64")
	return s.Do(ctx, api+"UpdateFunctionCode", in)
}

func setConcurrency(ctx context.Context, s *step) error {
	if !s.New.Has("ReservedConcurrentExecutions") {
		return s.Do(ctx, api+"DeleteFunctionConcurrency", pick(s, functionName))
	}
	return s.Do(ctx, api+"PutFunctionConcurrency", pick(s, functionName+" ReservedConcurrentExecutions"))
}

// actualFunction leaves out the code, as AWS does.
func actualFunction(ctx context.Context, s *step, item values) error {
	delete(item, "Code")
	maps.Copy(item, item.Map("Configuration"))
	maps.Copy(item, item.Map("Concurrency"))
	item.Unset("DeadLetterConfig Environment ReservedConcurrentExecutions VpcConfig")
	layers := []any{}
	for _, layer := range item.Maps("Layers") {
		layers = append(layers, layer["Arn"])
	}
	if item["Layers"] = layers; !s.New.Has("RecursiveLoop") {
		return nil
	}
	out, err := s.Read(ctx, api+"GetFunctionRecursionConfig", pick(s, functionName))
	maps.Copy(item, out)
	return err
}

func checkFunction(p values) []resource.Problem {
	found := resource.Require(p, "Handler Runtime")
	report := func(path, message string) { found = append(found, resource.Problem{Path: path, Message: message}) }
	switch inline, runtime := p.Has("Code.ZipFile"), p.Known("Runtime"); {
	case p.Map("Code") == nil: // it is not known yet
	case inline && (p.Has("Code.S3Bucket") || p.Has("Code.S3Key")), !inline && !p.Has("Code.S3Key"):
		report("Code", "needs either ZipFile, or S3Bucket and S3Key")
	case inline && runtime != "" && inlineFile(runtime) == "":
		report("Code.ZipFile", "needs a Python or Node.js runtime")
	}
	return found
}
