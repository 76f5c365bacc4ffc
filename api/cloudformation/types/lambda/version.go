package lambda

import (
	"context"

	"eucad/api/cloudformation/resource"
)

const versionProperties = "CodeSha256 Description FunctionName"

func versionType() *resource.Type {
	return &resource.Type{
		Create: operation{Coded: versionProperties, Do: publishVersion},
		Delete: operation{Action: api + "DeleteFunction", ID: functionName},
		Read:   operation{Action: api + "GetFunctionConfiguration", ID: functionName},
		Actual: forget(functionName),
		Refused: "FunctionScalingConfig ProvisionedConcurrencyConfig RuntimePolicy.RuntimeVersionArn " +
			"RuntimePolicy.UpdateRuntimeOn=Auto",
		NoEffect:   "RuntimePolicy", // with the one value that is left
		Attributes: map[string]string{"FunctionArn": "ID", "Version": ""},
	}
}

// publishVersion fails if the function is unchanged, because Lambda then returns a version that exists already.
func publishVersion(ctx context.Context, s *step) error {
	newest, err := resource.Remember(s, "newest", func() (int, error) { return newestVersion(ctx, s) })
	if err != nil {
		return err
	}
	out, err := s.Write(ctx, api+"PublishVersion", pick(s, versionProperties))
	switch {
	case err != nil:
		return err
	case out.Int("Version", 0) <= newest:
		return resource.Failf("A version for this Lambda function exists ( %s ). Modify the function to create a new "+
			"version.", out.String("Version"))
	}
	s.ID, s.Attributes["Version"] = out.String("FunctionArn"), out["Version"]
	return nil
}

func newestVersion(ctx context.Context, s *step) (newest int, _ error) {
	for in := pick(s, functionName); ; {
		out, err := s.Read(ctx, api+"ListVersionsByFunction", in)
		for _, version := range out.Maps("Versions") {
			newest = max(newest, version.Int("Version", 0))
		}
		if in["Marker"] = out["NextMarker"]; !in.Has("Marker") {
			return newest, err
		}
	}
}

func aliasType() *resource.Type {
	const (
		keys    = "FunctionName Name"
		weights = "RoutingConfig.AdditionalVersionWeights"
		routing = weights + ".FunctionVersion " + weights + ".FunctionWeight"
	)
	addWeights := func(_ context.Context, s *step, in values) error {
		byVersion := values{}
		for _, w := range s.New.Maps(weights) {
			byVersion[w.String("FunctionVersion")] = w["FunctionWeight"]
		}
		in.Set(weights, byVersion)
		return nil
	}
	return &resource.Type{
		Create: operation{Action: api + "CreateAlias", Coded: routing, Prepare: addWeights}, ID: "AliasArn",
		Setters: []operation{{Action: api + "UpdateAlias", Keys: keys, Properties: "Description FunctionVersion",
			Coded: routing, Defaults: values{"Description": ""}, Prepare: addWeights}},
		Delete: keyed("DeleteAlias", keys), Read: keyed("GetAlias", keys),
		Attributes: map[string]string{"AliasArn": "ID"},
		Actual: func(_ context.Context, _ *step, item values) error {
			list := []any{}
			for version, weight := range item.Map(weights) {
				list = append(list, values{"FunctionVersion": version, "FunctionWeight": weight})
			}
			item.Set(weights, list)
			return nil
		},
		Refused: "ProvisionedConcurrencyConfig",
	}
}
