package lambda

import (
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

const maxLayers = 5

// findLayers returns the layers that a request gives a function. Those that it has already may have been deleted.
func (s *server) findLayers(
	ctx context.Context, rx store.Rx, arns []string, current []lambda.LayerUse,
) (all []lambda.LayerUse, _ error) {
	if len(arns) > maxLayers {
		return nil, invalid("Cannot reference more than %d layers.", maxLayers)
	}
	versions := map[string]string{} // by layer
	for _, version := range arns {
		layer, _, _ := strings.CutLast(version, ":")
		if other := versions[layer]; other != "" {
			return nil, invalid("Two different versions of the same layer are not allowed to be referenced in the same "+
				"function. %s and %s are versions of the same layer.", other, version)
		}
		versions[layer] = version
		if i := slices.IndexFunc(current, func(l lambda.LayerUse) bool { return l.ARN == version }); i >= 0 {
			all = append(all, current[i])
			continue
		}
		l, err := s.findLayer(ctx, rx, version)
		if err != nil {
			return nil, err
		}
		all = append(all, lambda.LayerUse{ARN: l.ARN, Code: l.Code})
	}
	return all, nil
}

func (s *server) findLayer(ctx context.Context, rx store.Rx, versionARN string) (*lambda.Layer, error) {
	const noPublic = "This cloud does not have AWS's public layers; publish your own."
	a := arn.Parse(versionARN)
	switch {
	case a.Account == "":
		return nil, invalid(noPublic)
	case a.Region != s.Site.Region:
		return nil, s.foreignRegion()
	}
	l, err := openLayer(ctx, rx, "GetLayerVersion", versionARN)
	if f, ok := errors.AsType[*cloud.Fault](err); ok && a.Account != service.Account(ctx) {
		f.Msg += ". " + noPublic
	}
	return l, ifMissing(err, invalid("%s", noLayer(versionARN)))
}

// copyForeignLayers gives an account its own file of each layer, so that its functions outlive the layer's account.
func (s *server) copyForeignLayers(ctx context.Context, account string, layers []lambda.LayerUse) (err error) {
	for i := range layers {
		code := &layers[i].Code
		original := code.File
		if lambda.OwnerOf(original) == account {
			continue
		}
		if code.File, err = s.newFile(ctx, account, code.Size); err != nil {
			return err
		}
		if err := s.code.Copy(ctx, code.File, s.code, original); err != nil {
			return err
		}
	}
	return nil
}
