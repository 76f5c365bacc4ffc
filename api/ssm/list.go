package ssm

import (
	"context"
	"slices"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/ssm"
)

// One call examines at most maxScanned parameters. As on AWS, a page can then be short or empty and
// still have a token.
const (
	scanBatch  = 100
	maxScanned = 10_000
)

// A match is a version that passes all filters of a request.
type match struct {
	parameter *ssm.Parameter
	version   ssm.Version
}

// search returns a page of the parameters that pass checked filters, and the token of the next page.
func search(ctx context.Context, rx store.Rx, filters []filter, size int, token *string) ([]match, *string, error) {
	after, err := query.PageStart(ctx, token)
	if err != nil {
		return nil, nil, err
	}
	var page []match
	prefix := commonPrefix(filters)
	for range maxScanned / scanBatch {
		batch, err := ssm.List(ctx, rx, caller(ctx), prefix, after, scanBatch)
		if err != nil {
			return nil, nil, err
		}
		for i := range batch {
			p := &batch[i]
			v, ok, err := labelled(ctx, rx, p, filters)
			if err != nil {
				return nil, nil, err
			}
			if ok && !slices.ContainsFunc(filters, func(f filter) bool { return !f.matches(p, v) }) {
				if len(page) == size {
					return page, query.PageToken(ctx, after), nil
				}
				page = append(page, match{p, v})
			}
			after = ssm.Path(p.Name)
		}
		if len(batch) < scanBatch {
			return page, nil, nil
		}
	}
	return page, query.PageToken(ctx, after), nil
}

// labelled returns the version of p that a Label filter selects, or the latest one without such a filter.
func labelled(ctx context.Context, rx store.Rx, p *ssm.Parameter, filters []filter) (ssm.Version, bool, error) {
	i := slices.IndexFunc(filters, func(f filter) bool { return f.Key == "Label" })
	if i < 0 {
		return p.Latest, true, nil
	}
	for _, label := range filters[i].Values {
		if p.Labels[label] != 0 {
			return p.Select(ctx, rx, label)
		}
	}
	return ssm.Version{}, false, nil
}

type (
	byPathInput struct {
		Path                      string
		Recursive, WithDecryption bool
		ParameterFilters          []filter
		MaxResults                *int
		NextToken                 *string
	}
	byPathOutput struct {
		Parameters []value
		NextToken  *string `json:",omitempty"`
	}
)

func (s *server) getParametersByPath(ctx context.Context, rx store.Rx, in *byPathInput) (*byPathOutput, error) {
	noteNames(ctx, in.Path)
	size, err := pageSize(in.MaxResults, 10)
	if err != nil {
		return nil, err
	}
	if !isPath(in.Path) {
		return nil, ssm.Invalid("%s", badPath)
	}
	if err := checkFilters(in.ParameterFilters, pathKeys); err != nil {
		return nil, err
	}
	path := filter{"Path", oneLevel, []string{below(in.Path)}}
	if in.Recursive {
		path.Option = recursive
	}
	page, next, err := search(ctx, rx, append(in.ParameterFilters, path), size, in.NextToken)
	if err != nil {
		return nil, err
	}
	out := &byPathOutput{Parameters: make([]value, len(page)), NextToken: next}
	for i, m := range page {
		if out.Parameters[i], err = s.valueOf(ctx, rx, m.parameter, m.version, in.WithDecryption); err != nil {
			return nil, err
		}
	}
	return out, nil
}

type (
	describeInput struct {
		Filters, ParameterFilters []filter
		MaxResults                *int
		NextToken                 *string
		Shared                    bool
	}
	metadata struct {
		details
		ARN string
	}
	describeOutput struct {
		Parameters []metadata
		NextToken  *string `json:",omitempty"`
	}
)

// filters returns the checked filters of a request, whichever of the two forms it uses.
func (in *describeInput) filters() ([]filter, error) {
	if len(in.Filters) == 0 {
		return in.ParameterFilters, checkFilters(in.ParameterFilters, describeKeys)
	}
	if len(in.ParameterFilters) > 0 {
		return nil, ssm.Invalid("You can use either Filters or ParameterFilters in a single request.")
	}
	return in.Filters, checkFilters(in.Filters,
		map[string][]string{"Name": {beginsWith}, "Type": {equals}, "KeyId": {equals}})
}

func (s *server) describeParameters(ctx context.Context, rx store.Rx, in *describeInput) (*describeOutput, error) {
	size, err := pageSize(in.MaxResults, 50)
	if err != nil {
		return nil, err
	}
	out := &describeOutput{Parameters: []metadata{}}
	filters, err := in.filters()
	if err != nil || in.Shared { // accounts cannot share parameters here
		return out, err
	}
	page, next, err := search(ctx, rx, filters, size, in.NextToken)
	out.NextToken = next
	for _, m := range page {
		p := m.parameter
		out.Parameters = append(out.Parameters,
			metadata{detailsOf(p, m.version), ssm.ARN(s.Site.Region, p.AccountID, p.Name)})
	}
	return out, err
}
