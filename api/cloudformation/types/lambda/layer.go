package lambda

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
)

func layerType() *resource.Type {
	return &resource.Type{
		Create: operation{Action: api + "PublishLayerVersion", Prepare: func(_ context.Context, s *step, in values) error {
			in["LayerName"] = cmp.Or(s.New.String("LayerName"), s.LogicalID)
			return nil
		}},
		ID: "LayerVersionArn",
		Delete: operation{Do: func(ctx context.Context, s *step) error {
			return s.Do(ctx, api+"DeleteLayerVersion", onLayer(s.ID, values{}))
		}},
		Read:       operation{Action: api + "GetLayerVersionByArn", ID: "Arn"},
		Attributes: map[string]string{"LayerVersionArn": "ID"},
		Actual:     forget("Content LayerName"),
	}
}

// onLayer adds the members that name a layer's version to an input.
func onLayer(versionARN string, in values) values {
	in["LayerName"], in["VersionNumber"], _ = strings.CutLast(versionARN, ":")
	return in
}
