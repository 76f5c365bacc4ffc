package ssm

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/ssm/wire"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

// Options of filters.
const (
	equals     = "Equals"
	beginsWith = "BeginsWith"
	contains   = "Contains"
	oneLevel   = "OneLevel"
	recursive  = "Recursive"
)

// tagKey stands for every key of the form tag:NAME.
const tagKey = "tag:"

// The keys that each operation accepts, with their options. The first option is the default.
var (
	usualOptions = []string{equals, beginsWith}

	describeKeys = map[string][]string{"Name": {equals, beginsWith, contains}, "Path": {oneLevel, recursive},
		"Type": usualOptions, "KeyId": usualOptions, "Tier": usualOptions, "DataType": usualOptions,
		tagKey: usualOptions}
	pathKeys = map[string][]string{"Type": usualOptions, "KeyId": usualOptions, "Label": {equals}}
)

// enumValues are the values that Equals accepts for some keys.
var enumValues = map[string][]string{"Type": {ssm.SecureString, ssm.StringList, ssm.String},
	"Tier": {tierStandard, tierAdvanced, tierIntelligent}}

// A filter is the API's ParameterStringFilter. A parameter must match one value of every filter.
type filter struct {
	Key, Option string
	Values      []string
}

// readFilters checks the filters of a request against the keys of its operation, and sets their default options.
func readFilters(ctx context.Context, list []wire.ParameterStringFilter, keys map[string][]string) ([]filter, error) {
	const maxFilters = 64 // all keys and all tags of a parameter
	if len(list) > maxFilters {
		return nil, service.Violation(ctx, "parameterFilters", "have length less than or equal to %d", maxFilters)
	}
	var filters []filter
	for _, given := range list {
		f := filter{*given.Key, query.Val(given.Option), given.Values}
		kind := f.Key
		if strings.HasPrefix(kind, tagKey) {
			kind = tagKey
		}
		options := keys[kind]
		if options == nil {
			return nil, cloud.Faultf("InvalidFilterKey", "The following filter key is not valid: %s.", cloud.Clip(f.Key))
		}
		if slices.ContainsFunc(filters, func(o filter) bool { return o.Key == f.Key }) {
			return nil, cloud.Faultf("InvalidFilterKey", "The following filter is duplicated in the request: %s. "+
				"A request can contain only one occurrence of a specific filter.", cloud.Clip(f.Key))
		}
		if f.Option = cmp.Or(f.Option, options[0]); !slices.Contains(options, f.Option) {
			return nil, cloud.Faultf("InvalidFilterOption", "The following filter option is not valid: %s. "+
				"Valid options include: [%s].", cloud.Clip(f.Option), strings.Join(options, ", "))
		}
		if err := f.checkValues(); err != nil {
			return nil, err
		}
		filters = append(filters, f)
	}
	return filters, nil
}

func (f *filter) checkValues() error {
	if len(f.Values) == 0 && !strings.HasPrefix(f.Key, tagKey) {
		return cloud.Faultf("InvalidFilterValue", "The filter key %s needs a value.", f.Key)
	}
	for _, v := range f.Values {
		if valid := enumValues[f.Key]; valid != nil && f.Option == equals && !slices.Contains(valid, v) {
			return cloud.Faultf("InvalidFilterValue", "The following filter value is not valid: %s. Valid values "+
				"include: [%s].", cloud.Clip(v), strings.Join(valid, ", "))
		}
		if f.Key == "Path" && !isPath(v) {
			return cloud.Faultf("InvalidFilterValue", "%s", badPath)
		}
	}
	return nil
}

const badPath = `The parameter doesn't meet the parameter name requirements. The parameter name must begin with a ` +
	`forward slash "/". It must use only letters, numbers, or the following symbols: . (period), - (hyphen), ` +
	`_ (underscore). All sub-paths, if specified, must use the forward slash symbol "/".`

// isPath reports whether text is a level of the hierarchy, with or without a slash at its end.
func isPath(text string) bool {
	return text == "/" || strings.HasPrefix(text, "/") && ssm.CheckName(strings.TrimSuffix(text, "/")) == nil
}

// below returns how the paths of all parameters below a level begin.
func below(level string) string { return strings.TrimSuffix(level, "/") + "/" }

// matches reports whether version v of p passes the filter. The caller has applied a Label filter by choosing v.
func (f *filter) matches(p *ssm.Parameter, v ssm.Version) bool {
	var have string
	switch f.Key {
	case "Label":
		return true
	case "Name", "Path":
		have = ssm.Path(p.Name)
	case "Type":
		have = v.Type
	case "KeyId":
		have = v.KeyID
	case "Tier":
		have = tierOf(v)
	case "DataType":
		have = v.DataType
	default:
		var tagged bool
		if have, tagged = p.Tags[f.Key[len(tagKey):]]; !tagged || len(f.Values) == 0 {
			return tagged
		}
	}
	return slices.ContainsFunc(f.Values, func(want string) bool {
		if f.Key == "Name" && f.Option != contains {
			want = ssm.Path(want)
		}
		switch f.Option {
		case beginsWith:
			return strings.HasPrefix(have, want)
		case contains:
			return strings.Contains(have, want)
		case oneLevel, recursive:
			rest, ok := strings.CutPrefix(have, below(want))
			return ok && (f.Option == recursive || !strings.Contains(rest, "/"))
		}
		return have == want
	})
}

// commonPrefix returns how the path of every parameter that passes the filters begins.
func commonPrefix(filters []filter) string {
	longest := "/"
	for _, f := range filters {
		if f.Key != "Path" && (f.Key != "Name" || f.Option == contains) {
			continue
		}
		common := ssm.Path(f.Values[0])
		for _, v := range f.Values[1:] {
			for !strings.HasPrefix(ssm.Path(v), common) {
				common = common[:len(common)-1]
			}
		}
		if len(common) > len(longest) {
			longest = common
		}
	}
	return longest
}
