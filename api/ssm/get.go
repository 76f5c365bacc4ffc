package ssm

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/ssm"
)

const maxNames = 10 // in one GetParameters or DeleteParameters call

// A value is the API's Parameter.
type value struct {
	Name, Type, Value, ARN, DataType string
	Version                          int64
	Selector                         string `json:",omitempty"`
	LastModifiedDate                 float64
}

// details are the members that the API's ParameterMetadata and ParameterHistory share.
type details struct {
	Name, Type, Tier, DataType string
	Version                    int64
	LastModifiedDate           float64
	LastModifiedUser           string `json:",omitempty"`
	KeyID                      string `json:"KeyId,omitempty"`
	Description                string `json:",omitempty"`
	AllowedPattern             string `json:",omitempty"`
	Policies                   [0]empty
}

func detailsOf(p *ssm.Parameter, v ssm.Version) details {
	d := details{Name: p.Name, Type: v.Type, Tier: tierOf(v), DataType: v.DataType, Version: v.Number,
		LastModifiedDate: epoch(v.Modified), KeyID: v.KeyID, Description: v.Description, AllowedPattern: v.AllowedPattern}
	if p.AccountID != "" {
		d.LastModifiedUser = cmp.Or(v.ModifiedBy, cloud.RootARN(p.AccountID))
	}
	return d
}

func (s *server) valueOf(
	ctx context.Context, rx store.Rx, p *ssm.Parameter, v ssm.Version, decrypt bool,
) (out value, err error) {
	out = value{Name: p.Name, Type: v.Type, Value: v.Value, ARN: ssm.ARN(s.Site.Region, p.AccountID, p.Name),
		DataType: v.DataType, Version: v.Number, LastModifiedDate: epoch(v.Modified)}
	if decrypt && v.Type == ssm.SecureString {
		out.Value, err = s.decrypt(ctx, rx, p, v)
	}
	return out, err
}

// get returns the version that a reference names.
func (s *server) get(ctx context.Context, rx store.Rx, text string, decrypt bool) (value, error) {
	ref, err := s.parse(ctx, text)
	if err != nil {
		return value{}, err
	}
	p, ok, err := find(ctx, rx, ref)
	if err != nil {
		return value{}, err
	}
	if !ok {
		return value{}, notFound(ref.name)
	}
	v, ok, err := p.Select(ctx, rx, ref.selector)
	if err != nil {
		return value{}, err
	}
	if !ok {
		return value{}, p.VersionNotFound(ref.selector)
	}
	out, err := s.valueOf(ctx, rx, &p, v, decrypt)
	if ref.selector != "" {
		out.Selector = ":" + ref.selector
	}
	return out, err
}

type (
	getInput struct {
		Name           string
		WithDecryption bool
	}
	getOutput struct{ Parameter value }
)

func (s *server) getParameter(ctx context.Context, rx store.Rx, in *getInput) (*getOutput, error) {
	noteNames(ctx, in.Name)
	v, err := s.get(ctx, rx, in.Name, in.WithDecryption)
	return &getOutput{v}, err
}

type (
	namesInput struct {
		Names          []string
		WithDecryption bool
	}
	getManyOutput struct {
		Parameters        []value
		InvalidParameters []string
	}
)

// distinct returns the names of a request in alphabetical order, each once.
func (in *namesInput) distinct(ctx context.Context) ([]string, error) {
	if err := checkLength("names", len(in.Names), 1, maxNames); err != nil {
		return nil, err
	}
	noteNames(ctx, in.Names...)
	return slices.Compact(slices.Sorted(slices.Values(in.Names))), nil
}

func (s *server) getParameters(ctx context.Context, rx store.Rx, in *namesInput) (*getManyOutput, error) {
	names, err := in.distinct(ctx)
	if err != nil {
		return nil, err
	}
	out := &getManyOutput{Parameters: []value{}, InvalidParameters: []string{}}
	for _, name := range names {
		switch v, err := s.get(ctx, rx, name, in.WithDecryption); {
		case cloud.FaultCode(err) != "" && !isKeyFault(err):
			out.InvalidParameters = append(out.InvalidParameters, name)
		case err != nil:
			return nil, err
		default:
			out.Parameters = append(out.Parameters, v)
		}
	}
	return out, nil
}

type (
	historyInput struct {
		Name           string
		WithDecryption bool
		MaxResults     *int
		NextToken      *string
	}
	historyItem struct {
		details
		Value  string
		Labels []string
	}
	historyOutput struct {
		Parameters []historyItem
		NextToken  *string `json:",omitempty"`
	}
)

func (s *server) getParameterHistory(ctx context.Context, rx store.Rx, in *historyInput) (*historyOutput, error) {
	noteNames(ctx, in.Name)
	const maxPage = 50
	if _, err := pageSize(in.MaxResults, maxPage); err != nil {
		return nil, err
	}
	ref, err := s.parse(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	p, ok, err := find(ctx, rx, ref)
	if err != nil {
		return nil, err
	}
	if !ok || ref.selector != "" {
		return nil, notFound(cloud.Clip(in.Name))
	}
	all, err := p.History(ctx, rx)
	if err != nil {
		return nil, err
	}
	size := int64(maxPage)
	if in.MaxResults != nil {
		size = int64(*in.MaxResults)
	}
	page, next, err := query.Page(ctx, all, func(v ssm.Version) string { return fmt.Sprintf("%019d", v.Number) },
		&size, in.NextToken, query.Limit{Max: maxPage})
	if err != nil {
		return nil, err
	}
	out := &historyOutput{Parameters: []historyItem{}, NextToken: next}
	for _, v := range page {
		shown, err := s.valueOf(ctx, rx, &p, v, in.WithDecryption)
		if err != nil {
			return nil, err
		}
		out.Parameters = append(out.Parameters, historyItem{detailsOf(&p, v), shown.Value, p.LabelsOf(v.Number)})
	}
	return out, nil
}
