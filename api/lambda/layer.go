package lambda

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"eucad/api/lambda/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/module/lambda"
)

// layerARN returns the ARN of the layer with a name or an ARN.
func (s *server) layerARN(ctx context.Context, name string) string {
	if strings.HasPrefix(name, "arn:") {
		return name
	}
	return s.arn(service.Account(ctx), "layer:"+name)
}

func noLayer(versionARN string) string { return "Layer version " + versionARN + " does not exist." }

// openLayer returns a version of a layer, if the caller may perform an action on it.
func openLayer(ctx context.Context, rx store.Rx, action, versionARN string) (*lambda.Layer, error) {
	if err := (resource{arn: versionARN, owner: arn.Parse(versionARN).Account}).authorize(ctx, rx, action); err != nil {
		return nil, err
	}
	l, ok, err := lambda.Layers.Find(ctx, rx, versionARN)
	if !ok {
		return nil, cmp.Or(err, missing("%s", noLayer(versionARN)))
	}
	return &l, nil
}

// useLayer is openLayer for the members of a request.
func (s *server) useLayer(
	ctx context.Context, rx store.Rx, action string, name *string, number *int64,
) (*lambda.Layer, error) {
	if *number < 1 {
		return nil, invalid("Layer Version Cannot be less than 1")
	}
	return openLayer(ctx, rx, action, s.layerARN(ctx, *name)+":"+strconv.FormatInt(*number, 10))
}

// A newLayer is a prepared PublishLayerVersion.
type newLayer struct {
	layerARN string
	version  lambda.Layer
}

func (s *server) prepareLayer(ctx context.Context, in *wire.PublishLayerVersionInput) (*newLayer, error) {
	a := arn.Parse(s.layerARN(ctx, *in.LayerName))
	if a.Region != s.Site.Region {
		return nil, s.foreignRegion()
	}
	l := &newLayer{s.arn(a.Account, a.Resource), lambda.Layer{AccountID: a.Account,
		Name: strings.TrimPrefix(a.Resource, "layer:"), Description: query.Val(in.Description),
		License: query.Val(in.LicenseInfo), Runtimes: in.CompatibleRuntimes, Architectures: in.CompatibleArchitectures}}
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		return resource{arn: l.layerARN, owner: a.Account}.authorize(ctx, rx, "PublishLayerVersion")
	})
	if err != nil {
		return nil, err
	}
	c := in.Content
	l.version.Code, err = s.upload(ctx, a.Account, source{c.ZipFile, c.S3Bucket, c.S3Key, c.S3ObjectVersion})
	return l, err
}

func (s *server) foreignRegion() error {
	return invalid("Layers are not in the same region as the function. Layers are expected to be in region %s.",
		s.Site.Region)
}

func (s *server) publishLayer(ctx context.Context, tx store.Tx, l *newLayer) (*wire.PublishLayerVersionOutput, error) {
	err := l.version.Publish(ctx, tx, l.layerARN)
	return (*wire.PublishLayerVersionOutput)(s.describeLayer(&l.version)), err
}

func (s *server) describeLayer(l *lambda.Layer) *wire.GetLayerVersionOutput {
	return &wire.GetLayerVersionOutput{LayerArn: new(l.LayerARN()), LayerVersionArn: &l.ARN, Version: &l.Number,
		CreatedDate: timestamp(l.Created), Description: &l.Description, LicenseInfo: service.Optional(l.License),
		CompatibleRuntimes: l.Runtimes, CompatibleArchitectures: l.Architectures,
		Content: &wire.LayerVersionContentOutput{CodeSha256: &l.Code.SHA256, CodeSize: &l.Code.Size,
			Location: s.downloadURL(l.Code)}}
}

func (s *server) getLayer(
	ctx context.Context, rx store.Rx, in *wire.GetLayerVersionInput,
) (*wire.GetLayerVersionOutput, error) {
	l, err := s.useLayer(ctx, rx, "GetLayerVersion", in.LayerName, in.VersionNumber)
	if err != nil {
		return nil, ifMissing(err, errNoResource)
	}
	return s.describeLayer(l), nil
}

func (s *server) getLayerByARN(
	ctx context.Context, rx store.Rx, in *wire.GetLayerVersionByArnInput,
) (*wire.GetLayerVersionByArnOutput, error) {
	l, err := openLayer(ctx, rx, "GetLayerVersion", *in.Arn)
	if err != nil {
		return nil, ifMissing(err, errNoResource)
	}
	return (*wire.GetLayerVersionByArnOutput)(s.describeLayer(l)), nil
}

func (s *server) deleteLayer(
	ctx context.Context, tx store.Tx, in *wire.DeleteLayerVersionInput,
) (*wire.DeleteLayerVersionOutput, error) {
	l, err := s.useLayer(ctx, tx.Rx, "DeleteLayerVersion", in.LayerName, in.VersionNumber)
	if err != nil {
		return nil, ifMissing(err, nil)
	}
	return nil, l.Delete(ctx, tx)
}

func summarizeLayer(l *lambda.Layer) wire.LayerVersionsListItem {
	return wire.LayerVersionsListItem{LayerVersionArn: &l.ARN, Version: &l.Number, CreatedDate: timestamp(l.Created),
		Description: service.Optional(l.Description), LicenseInfo: service.Optional(l.License),
		CompatibleRuntimes: l.Runtimes, CompatibleArchitectures: l.Architectures}
}

func (s *server) listLayerVersions(
	ctx context.Context, rx store.Rx, in *wire.ListLayerVersionsInput,
) (*wire.ListLayerVersionsOutput, error) {
	a := arn.Parse(s.layerARN(ctx, *in.LayerName))
	if err := checkOwn(ctx, a.Account, "list its layers"); err != nil {
		return nil, err
	}
	page, err := service.PageFrom(ctx, rx, lambda.SelectLayers(a.Account, strings.TrimPrefix(a.Resource, "layer:"),
		query.Val(in.CompatibleRuntime), query.Val(in.CompatibleArchitecture)))
	return &wire.ListLayerVersionsOutput{LayerVersions: service.Convert(page, summarizeLayer)}, err
}

func (s *server) listLayers(
	ctx context.Context, rx store.Rx, in *wire.ListLayersInput,
) (*wire.ListLayersOutput, error) {
	layers := lambda.SelectLayers(service.Account(ctx), "", query.Val(in.CompatibleRuntime),
		query.Val(in.CompatibleArchitecture))
	page, err := service.Page(ctx, (*lambda.Layer).EndKey, func(after string, limit int) (all []lambda.Layer, _ error) {
		for len(all) < limit {
			newest, _, err := layers.Read(ctx, rx, after, 1)
			if len(newest) == 0 {
				return all, err
			}
			all, after = append(all, newest[0]), newest[0].EndKey()
		}
		return all, nil
	})
	return &wire.ListLayersOutput{Layers: service.Convert(page, func(l *lambda.Layer) wire.LayersListItem {
		return wire.LayersListItem{LayerArn: new(l.LayerARN()), LayerName: &l.Name,
			LatestMatchingVersion: new(summarizeLayer(l))}
	})}, err
}
