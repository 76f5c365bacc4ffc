package ssm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/ssm/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

func (s *server) metadataOf(p *ssm.Parameter, v ssm.Version) wire.ParameterMetadata {
	m := wire.ParameterMetadata{Name: &p.Name, ARN: new(ssm.ARN(s.Site.Region, p.AccountID, p.Name)), Type: &v.Type,
		Tier: new(tierOf(v)), DataType: &v.DataType, Version: &v.Number, LastModifiedDate: &v.Modified,
		KeyId: service.Optional(v.KeyID), Description: service.Optional(v.Description),
		AllowedPattern: service.Optional(v.AllowedPattern), Policies: []wire.ParameterInlinePolicy{}}
	if p.AccountID != "" {
		m.LastModifiedUser = new(cmp.Or(v.ModifiedBy, cloud.RootARN(p.AccountID)))
	}
	return m
}

func (s *server) valueOf(
	ctx context.Context, rx store.Rx, p *ssm.Parameter, v ssm.Version, decrypt *bool,
) (_ *wire.Parameter, err error) {
	if query.Val(decrypt) && v.Type == ssm.SecureString {
		v.Value, err = s.decrypt(ctx, rx, p, v)
	}
	return &wire.Parameter{Name: &p.Name, ARN: new(ssm.ARN(s.Site.Region, p.AccountID, p.Name)), Type: &v.Type,
		Value: &v.Value, DataType: &v.DataType, Version: &v.Number, LastModifiedDate: &v.Modified}, err
}

// get returns the version that a reference names.
func (s *server) get(ctx context.Context, rx store.Rx, text string, decrypt *bool) (*wire.Parameter, error) {
	ref, err := s.parse(ctx, text)
	if err != nil {
		return nil, err
	}
	p, ok, err := find(ctx, rx, ref)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, notFound(ref.name)
	}
	v, ok, err := p.Select(ctx, rx, ref.selector)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, p.VersionNotFound(ref.selector)
	}
	out, err := s.valueOf(ctx, rx, &p, v, decrypt)
	if ref.selector != "" {
		out.Selector = new(":" + ref.selector)
	}
	if strings.HasPrefix(text, "/") { // AWS repeats the slash, even if the parameter was created without one
		out.Name = &ref.name
	}
	return out, err
}

func (s *server) getParameter(ctx context.Context, in *wire.GetParameterInput) (_ *wire.GetParameterOutput, err error) {
	out := new(wire.GetParameterOutput)
	if strings.HasPrefix(*in.Name, secretsPath) {
		out.Parameter, err = s.getSecret(ctx, *in.Name, in.WithDecryption)
		return out, err
	}
	return out, s.DB.Read(ctx, func(rx store.Rx) (err error) {
		out.Parameter, err = s.get(ctx, rx, *in.Name, in.WithDecryption)
		return err
	})
}

// distinct audits the names of a request, and returns them in alphabetical order, each once.
func distinct(ctx context.Context, names []string) []string {
	query.FromContext(ctx).Note("Name", names...)
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (s *server) getParameters(ctx context.Context, in *wire.GetParametersInput) (*wire.GetParametersOutput, error) {
	out := &wire.GetParametersOutput{Parameters: []wire.Parameter{}, InvalidParameters: []string{}}
	var names []string
	for _, name := range distinct(ctx, in.Names) {
		if !strings.HasPrefix(name, secretsPath) {
			names = append(names, name)
		} else if v, err := s.getSecret(ctx, name, in.WithDecryption); err == nil {
			out.Parameters = append(out.Parameters, *v)
		} else if cloud.FaultCode(err) == parameterNotFound {
			out.InvalidParameters = append(out.InvalidParameters, name)
		} else {
			return nil, err
		}
	}
	return out, s.DB.Read(ctx, func(rx store.Rx) error {
		for _, name := range names {
			switch v, err := s.get(ctx, rx, name, in.WithDecryption); {
			case cloud.FaultCode(err) != "" && !isKeyFault(err):
				out.InvalidParameters = append(out.InvalidParameters, name)
			case err != nil:
				return err
			default:
				out.Parameters = append(out.Parameters, *v)
			}
		}
		return nil
	})
}

func (s *server) getParameterHistory(
	ctx context.Context, rx store.Rx, in *wire.GetParameterHistoryInput,
) (*wire.GetParameterHistoryOutput, error) {
	ref, err := s.parse(ctx, *in.Name)
	if err != nil {
		return nil, err
	}
	p, ok, err := find(ctx, rx, ref)
	if err != nil {
		return nil, err
	}
	if !ok || ref.selector != "" {
		return nil, notFound(cloud.Clip(*in.Name))
	}
	all, err := p.History(ctx, rx)
	if err != nil {
		return nil, err
	}
	page, err := service.PageOf(ctx, all, func(v *ssm.Version) string { return fmt.Sprintf("%019d", v.Number) })
	out := &wire.GetParameterHistoryOutput{Parameters: []wire.ParameterHistory{}}
	for _, v := range page {
		shown, err := s.valueOf(ctx, rx, &p, v, in.WithDecryption)
		if err != nil {
			return nil, err
		}
		m := s.metadataOf(&p, v)
		out.Parameters = append(out.Parameters, wire.ParameterHistory{Name: m.Name, Type: m.Type, Tier: m.Tier,
			DataType: m.DataType, Version: m.Version, KeyId: m.KeyId, Description: m.Description, Policies: m.Policies,
			LastModifiedDate: m.LastModifiedDate, LastModifiedUser: m.LastModifiedUser,
			AllowedPattern: m.AllowedPattern, Value: shown.Value, Labels: p.LabelsOf(v.Number)})
	}
	return out, err
}
